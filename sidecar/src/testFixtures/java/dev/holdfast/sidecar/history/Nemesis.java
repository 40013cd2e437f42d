package dev.holdfast.sidecar.history;

import dev.holdfast.redlock.internal.redis.FaultProxy;
import dev.holdfast.redlock.internal.redis.RedisCluster;
import dev.holdfast.redlock.internal.redis.RedisProcess;
import dev.holdfast.sidecar.history.History.Disturbance;
import dev.holdfast.sidecar.history.History.Effect;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.stream.IntStream;

/**
 * Injects faults into sidecars and nodes, and at the same time makes the leader hand over. A seed determines the order.
 */
final class Nemesis {

    /** Whether there are faults besides the hand-overs, and how many nodes fail at once. */
    enum Mode {
        HANDOVERS,
        MINORITY,
        MAJORITY
    }

    /** Long, because the history would not contain a hand-over that ends later. */
    private static final Duration HANDOVER_TIMEOUT = Duration.ofSeconds(30);

    private interface Action<T> {
        void on(T target) throws IOException, InterruptedException;
    }

    private interface Condition {
        boolean isMet(Pod pod) throws InterruptedException;
    }

    /** A disturbance that begins, lasts for a while and ends. */
    private record Operation<T>(String what, Effect effect, Action<T> begin, Action<T> end) {}

    private final List<Operation<Pod>> handovers = List.of(
            new Operation<>(
                    "resign by another client",
                    Effect.HANDOVER,
                    pod -> pod.sidecar().resign("1s"),
                    _ -> {}),
            new Operation<>("request by the operator", Effect.HANDOVER, Nemesis::annotate, _ -> {}),
            new Operation<>(
                    "unhealthy application", Effect.UNHEALTHY, pod -> pod.healthy = false, pod -> pod.healthy = true),
            new Operation<>("new maxHold", Effect.HANDOVER, pod -> setMaxHold(pod, "700ms"), this::clearMaxHold));

    private final List<Operation<Pod>> sidecarFaults = List.of(
            new Operation<>(
                    "terminated sidecar", Effect.HANDOVER, pod -> pod.sidecar().terminate(), Pod::restart),
            new Operation<>(
                    "killed sidecar", Effect.VANISHED, pod -> pod.sidecar().kill(), Pod::restart),
            new Operation<>("frozen sidecar", Effect.VANISHED, pod -> signal(pod, "STOP"), pod -> signal(pod, "CONT")),
            new Operation<>(
                    "throttled sidecar",
                    Effect.NONE,
                    pod -> pod.sidecar().throttle(Duration.ofMillis(90)),
                    pod -> pod.sidecar().unthrottle()),
            new Operation<>(
                    "cut links", Effect.VANISHED, pod -> pod.links.forEach(FaultProxy::dropAllData), Nemesis::heal),
            new Operation<>(
                    "one cut link", Effect.NONE, pod -> pod.links.getFirst().dropAllData(), Nemesis::heal),
            new Operation<>("broken connections", Effect.NONE, Nemesis::heal, _ -> {}));

    private final List<Operation<RedisProcess>> nodeFaults = List.of(
            new Operation<>("killed node", Effect.NONE, RedisProcess::kill, RedisProcess::start),
            new Operation<>("frozen node", Effect.NONE, RedisProcess::freeze, RedisProcess::thaw));

    private final History history;
    private final List<Pod> pods;
    private final RedisCluster cluster;
    private final int nodes;
    private final long lease;
    private final Mode mode;

    Nemesis(History history, List<Pod> pods, RedisCluster cluster, Mode mode) {
        this.history = history;
        this.pods = pods;
        this.cluster = cluster;
        this.nodes = cluster.set().nodes().size();
        this.lease = cluster.set().maxLease().toMillis();
        this.mode = mode;
    }

    /** Runs each operation at least once, and continues for {@code atLeast}. All faults have ended when it returns. */
    void run(long seed, Duration atLeast) throws Exception {
        allNodesVote();
        long end = history.now() + atLeast.toNanos();
        try (ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
            List<Future<?>> running = new ArrayList<>();
            running.add(threads.submit(() -> runAll(handovers, seed, end, (operation, _, _) -> handOver(operation))));
            if (mode != Mode.HANDOVERS) {
                running.add(threads.submit(() -> runAll(sidecarFaults, seed + 1, end, this::breakSidecar)));
                running.add(threads.submit(() -> runAll(nodeFaults, seed + 2, end, this::breakNodes)));
            }
            for (Future<?> each : running) {
                each.get();
            }
        }
        allNodesVote(); // A sidecar that was restarted may still be starting.
    }

    /**
     * Kills the holder of the long lease and restarts it at once, because the other restarts may all meet pods that hold
     * nothing. Tries again if the application has just resigned.
     *
     * @return false if the sidecar was back within half that lease each time, but resumed nothing
     */
    boolean restartAHolder(Duration longLease) throws IOException, InterruptedException {
        for (int tries = 0; tries < 3; tries++) {
            Pod pod = await(Pod::leadsLongLeaseLock).orElse(pods.getFirst());
            long at = history.now();
            pod.sidecar().kill();
            pod.restart();
            await(_ -> pod.sidecar().state().isPresent());
            boolean hasResumed = pod.hasResumed();
            String what = hasResumed ? "restarted sidecar, which resumed" : "restarted sidecar";
            history.add(new Disturbance(Effect.NONE, what, pod.name, "", at, history.now()));
            if (hasResumed || history.now() - at > longLease.toNanos() / 2) {
                return true;
            }
        }
        return false;
    }

    private interface OperationRunner<T> {
        /** @param which the index of the pod or of the node */
        void take(Operation<T> operation, int which, long millis) throws IOException, InterruptedException;
    }

    private <T> boolean runAll(List<Operation<T>> operations, long seed, long end, OperationRunner<T> operationRunner)
            throws IOException, InterruptedException {
        Random random = new Random(seed);
        List<Operation<T>> shuffled = new ArrayList<>(operations);
        do {
            Collections.shuffle(shuffled, random);
            for (Operation<T> operation : shuffled) {
                // Either much shorter than a lease or longer.
                long millis = random.nextBoolean() ? random.nextLong(lease / 2) : lease + random.nextLong(lease / 2);
                operationRunner.take(operation, random.nextInt(nodes), millis);
                // No pod holds a lock without a majority of nodes, so this pause is longer.
                Thread.sleep(random.nextLong(mode == Mode.MAJORITY ? 6 * lease : lease / 3));
            }
        } while (history.now() < end);
        return true;
    }

    /** Lasts until the leader's lease has ended. */
    private void handOver(Operation<Pod> operation) throws IOException, InterruptedException {
        Optional<Pod> leader = await(Pod::isLeader);
        if (leader.isPresent()) {
            Pod pod = leader.get();
            long token = pod.token();
            long at = history.now();
            try {
                operation.begin.on(pod);
            } catch (IOException _) {
                // Its sidecar has just ended. It may have begun to hand over.
            }
            boolean ended = await(_ -> pod.hasEnded(token)).isPresent();
            operation.end.on(pod);
            recordDisturbance(ended ? operation.effect : Effect.NONE, operation, pod.name, Pod.HANDOVER_LOCK, at);
        }
    }

    /** Breaks the leader's sidecar more often than others. Its leases end if the fault lasts as long as they do. */
    private void breakSidecar(Operation<Pod> operation, int which, long millis)
            throws IOException, InterruptedException {
        Pod any = pods.get(which % pods.size());
        Pod pod = millis % 2 == 0 ? await(Pod::isLeader).orElse(any) : any;
        long at = history.now();
        operation.begin.on(pod);
        Thread.sleep(millis);
        operation.end.on(pod);
        boolean tooShort = operation.effect == Effect.VANISHED && millis < lease;
        recordDisturbance(tooShort ? Effect.NONE : operation.effect, operation, pod.name, "", at);
    }

    /** Waits until all nodes vote. Otherwise more nodes than intended would be without their memory. */
    private void breakNodes(Operation<RedisProcess> operation, int which, long millis)
            throws IOException, InterruptedException {
        if (!allNodesVote()) {
            return;
        }
        List<RedisProcess> broken = IntStream.range(which, which + nodes / 2 + (mode == Mode.MAJORITY ? 1 : 0))
                .mapToObj(slot -> cluster.server(slot % nodes))
                .toList();
        long at = history.now();
        for (RedisProcess node : broken) {
            operation.begin.on(node);
        }
        Thread.sleep(millis);
        for (RedisProcess node : broken) {
            operation.end.on(node);
        }
        recordDisturbance(operation.effect, operation, "", "", at);
    }

    /** Waits until every pod sees that all nodes vote. Returns false if that takes too long. */
    private boolean allNodesVote() throws InterruptedException {
        boolean all = true;
        for (Pod pod : pods) {
            all &= await(_ -> pod.votingNodes() == nodes).isPresent();
        }
        return all;
    }

    private void recordDisturbance(Effect effect, Operation<?> operation, String pod, String lock, long at) {
        history.add(new Disturbance(effect, operation.what, pod, lock, at, history.now()));
    }

    /**
     * Returns the first pod that meets a condition; empty if that takes too long. The checker then reports what is
     * wrong.
     */
    private Optional<Pod> await(Condition condition) throws InterruptedException {
        long latest = history.now() + HANDOVER_TIMEOUT.toNanos();
        while (history.now() < latest) {
            for (Pod pod : pods) {
                if (condition.isMet(pod)) {
                    return Optional.of(pod);
                }
            }
            Thread.sleep(20);
        }
        return Optional.empty();
    }

    private static void signal(Pod pod, String name) throws IOException, InterruptedException {
        pod.sidecar().signal(name);
    }

    private static void heal(Pod pod) {
        pod.links.forEach(FaultProxy::heal);
    }

    private static void annotate(Pod pod) throws IOException, InterruptedException {
        String successor = pod.name.equals("pod-0") ? "pod-1" : "pod-0";
        pod.sidecar().annotate(Pod.HANDOVER_LOCK, pod.token() + " " + successor);
    }

    private static void setMaxHold(Pod pod, String maxHold) throws IOException {
        pod.sidecar().changeSettings(settings -> settings.put("maxHold", maxHold));
    }

    /** The sidecar reads the change up to two seconds later, and may hand over until then. */
    private void clearMaxHold(Pod pod) throws IOException {
        setMaxHold(pod, "10m");
        long late = history.now() + Duration.ofSeconds(3).toNanos();
        history.add(new Disturbance(Effect.HANDOVER, "old maxHold", pod.name, Pod.HANDOVER_LOCK, history.now(), late));
    }
}

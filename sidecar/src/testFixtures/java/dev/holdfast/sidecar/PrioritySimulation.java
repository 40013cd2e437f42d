package dev.holdfast.sidecar;

import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.election.ElectionEvent;
import dev.holdfast.redlock.internal.VirtualNodes;
import dev.holdfast.sidecar.SimulatedPod.Application;
import dev.holdfast.sidecar.SimulatedPod.Sidecar;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.stream.Stream;

/**
 * Simulates one random schedule in which pods with all kinds of sidecars and applications are created and deleted, and
 * compete for a Leader lock. A run is determined by its seed.
 */
final class PrioritySimulation {

    private static final int ROUNDS = 10;
    private static final Duration STEP = Duration.ofMillis(100);

    /** Enough for a lease, a validity, and a caller without an id that must keep asking. */
    private static final Duration SETTLE_TIME = Duration.ofSeconds(35);

    enum Rule {
        /** No more applications rely on a validity than the lock has holders. */
        EXCLUSION,
        /** Each slot gets a holder, whatever the priorities are. */
        SOMEBODY_HOLDS,
        /** No pod that has never asked keeps the lock from a pod that waits. */
        IDLE_HOLDER_YIELDS,
        /** After a release, a pod that waits goes before one that has never asked, and without delay. */
        WAITING_POD_GOES_FIRST,
        /** Only a pod that has never asked yields, only to one that has kept asking, and never with WhenHeld. */
        OTHERS_KEEP_THE_LOCK,
        /** Without an event, no term begins. */
        HOLDER_STABILIZES
    }

    private final VirtualNodes nodes;
    private final Lock lock;
    private final Consumer<SimulatedPod> fault;
    private final List<Sidecar> sidecars;
    private final List<Application> applications;
    private final List<SimulatedPod> pods = new ArrayList<>();
    private final Set<Long> requested = new HashSet<>();
    private final List<String> eventLog = new ArrayList<>();
    private final Map<Rule, String> violations = new EnumMap<>(Rule.class);
    private boolean hasAnyWaited;
    private int created;
    private int terms;

    /** @param fault changes each new pod */
    PrioritySimulation(long seed, int holders, Consumer<SimulatedPod> fault) {
        this.nodes = new VirtualNodes(seed);
        this.fault = fault;
        Duration lease = Duration.ofSeconds(pick(List.of(3, 10)));
        this.lock =
                new Lock("reports", lease, Duration.ofSeconds(pick(List.of(0, 2))), Optional.empty(), holders, true);
        this.sidecars = pick(List.of(
                List.of(Sidecar.CURRENT),
                List.of(Sidecar.CURRENT, Sidecar.STALE_FILE),
                List.of(Sidecar.CURRENT, Sidecar.CURRENT, Sidecar.STALE_FILE, Sidecar.WHEN_HELD)));
        this.applications = pick(List.of(
                List.of(Application.NEVER_ASKS, Application.WORKER),
                List.of(Application.NEVER_ASKS, Application.ASKS_ONCE),
                List.of(Application.values())));
    }

    /** Returns the rules that the schedule breaks, each with the events until then. */
    Map<Rule, String> run() {
        for (int round = 0; round < ROUNDS; round++) {
            do {
                applyRandomChange();
                advance(STEP.multipliedBy(nodes.random.nextInt(30)));
            } while (nodes.random.nextBoolean() || pods.size() <= lock.holders());
            advance(SETTLE_TIME);
            checkStable();
            if (nodes.random.nextBoolean()) {
                holders().findFirst().ifPresent(this::checkFailover);
            }
        }
        return violations;
    }

    private void applyRandomChange() {
        if (pods.size() < lock.holders() + nodes.random.nextInt(4)) {
            create();
            return;
        }
        SimulatedPod pod = pick(pods);
        switch (nodes.random.nextInt(6)) {
            case 0 -> delete(pod);
            case 1 -> {
                log(pod + " is lost");
                pods.remove(pod);
                pod.process.kill();
            }
            case 2 -> {
                log(pod + " lacks CPU");
                pod.priority.setCpuStarved(true);
            }
            case 3 ->
                pod.election.term().ifPresent(term -> {
                    SimulatedPod successor = pick(pods);
                    log("a person moves the lock from " + pod + " to " + successor);
                    requested.add(term.fencingToken());
                    pod.election.handOver(term.fencingToken(), successor.election.holder());
                });
            case 4 -> pod.election.prefer(nodes.random.nextInt(5));
            default -> start(pod);
        }
    }

    private void create() {
        SimulatedPod pod = new SimulatedPod(nodes, "pod-" + ++created, lock, pick(sidecars));
        fault.accept(pod);
        pods.add(pod);
        pod.election.observe(event -> onEvent(pod, event));
        advance(STEP.multipliedBy(nodes.random.nextInt(30)));
        start(pod);
    }

    private void start(SimulatedPod pod) {
        if (pod.application == Application.NEVER_ASKS && pod.sidecar != Sidecar.WHEN_HELD) {
            pod.run(pick(applications));
            hasAnyWaited |= isWaiting(pod);
        }
        log(pod + " runs");
    }

    private void delete(SimulatedPod pod) {
        log(pod + " is deleted");
        pods.remove(pod);
        pod.election.close();
        advance(STEP);
        pod.process.kill();
    }

    private void onEvent(SimulatedPod pod, ElectionEvent event) {
        if (event instanceof ElectionEvent.Acquired) {
            log(pod + " acquires");
            terms++;
        } else if (event instanceof ElectionEvent.HandingOver it && !requested.contains(it.fencingToken())) {
            log(pod + " yields");
            require(isIdle(pod) && hasAnyWaited, Rule.OTHERS_KEEP_THE_LOCK);
        }
    }

    private void checkStable() {
        require(holders().count() == lock.holders(), Rule.SOMEBODY_HOLDS);
        require(
                holders().noneMatch(PrioritySimulation::isIdle) || standbys().noneMatch(PrioritySimulation::isWaiting),
                Rule.IDLE_HOLDER_YIELDS);
        int before = terms;
        advance(lock.leaseDuration());
        require(terms == before, Rule.HOLDER_STABILIZES);
        hasAnyWaited = pods.stream().anyMatch(PrioritySimulation::isWaiting);
    }

    private void checkFailover(SimulatedPod holder) {
        List<SimulatedPod> better = standbys().filter(pod -> !isIdle(pod)).toList();
        delete(holder);
        require(
                better.stream().noneMatch(SimulatedPod::keepsPolling)
                        || better.stream().anyMatch(SimulatedPod::isHolder),
                Rule.WAITING_POD_GOES_FIRST);
    }

    private static boolean isIdle(SimulatedPod pod) {
        return pod.sidecar == Sidecar.CURRENT && pod.application == Application.NEVER_ASKS;
    }

    /** A sidecar with a stale file does not show others that its application waits. */
    private static boolean isWaiting(SimulatedPod pod) {
        return pod.sidecar == Sidecar.CURRENT && pod.keepsPolling();
    }

    private Stream<SimulatedPod> holders() {
        return pods.stream().filter(SimulatedPod::isHolder);
    }

    private Stream<SimulatedPod> standbys() {
        return pods.stream().filter(pod -> !pod.isHolder());
    }

    private void advance(Duration time) {
        for (long step = 0; step < time.dividedBy(STEP); step++) {
            nodes.advance(STEP);
            require(pods.stream().filter(SimulatedPod::isWorking).count() <= lock.holders(), Rule.EXCLUSION);
        }
    }

    private <T> T pick(List<T> choices) {
        return choices.get(nodes.random.nextInt(choices.size()));
    }

    private void require(boolean isKept, Rule rule) {
        if (!isKept) {
            violations.computeIfAbsent(rule, _ -> lock + "\n" + String.join("\n", eventLog) + "\n" + pods);
        }
    }

    private void log(String event) {
        eventLog.add(nodes.now() / 1_000_000 + " " + event);
    }
}

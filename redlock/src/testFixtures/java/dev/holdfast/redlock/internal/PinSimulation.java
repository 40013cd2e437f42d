package dev.holdfast.redlock.internal;

import static dev.holdfast.redlock.internal.Invariant.I19;
import static dev.holdfast.redlock.internal.Invariant.I20;

import dev.holdfast.redlock.Acquisition;
import dev.holdfast.redlock.Acquisition.Acquired;
import dev.holdfast.redlock.Contender;
import dev.holdfast.redlock.Lease.Renewal;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.internal.lease.InternalLease;
import dev.holdfast.redlock.internal.protocol.SafetyRules;
import dev.holdfast.redlock.internal.store.FakeDirectory;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Simulates tasks that pin their lease and cannot be stopped, as ShedLock's do. A run is determined by its seed.
 *
 * <p>One fault follows another. A pod freezes, is cut off, restarts its sidecar or is lost, and one node may lose its
 * data meanwhile. Or most nodes are unreachable, or lose their data. The one combination that pins do not survive is left
 * out: most nodes lack the record while the holder cannot renew. With every second seed, a process also waits for the
 * lock with an ordinary lease, which is how the releases without pins treat a pinned record.
 */
final class PinSimulation {

    private static final Duration LEASE = Duration.ofSeconds(10);
    private static final Lock LOCK = Lock.key("nightly", LEASE);
    private static final long SECOND = Duration.ofSeconds(1).toNanos();
    private static final int FAULTS = 8;

    /** How long the lock may stay unused without a fault. It covers a quarantine and the takeover of a lease. */
    private static final long MAX_IDLE_NANOS = 40 * SECOND;

    private final VirtualNodes nodes;
    private final Random random;
    private final SafetyRules rules;
    private final List<Pod> pods = new ArrayList<>();
    private final InternalRedlock administrator;
    private final List<String> idsThatMustNotClear = new ArrayList<>();
    private @Nullable InternalLease ordinaryLease;
    private @Nullable String violation;
    private boolean isFaulty;
    private long lastUsedAt;
    private int begunTasks;

    PinSimulation(long seed, SafetyRules rules) {
        this.nodes = new VirtualNodes(seed);
        this.random = nodes.random;
        this.rules = rules;
        this.administrator = nodes.engine("administrator", LEASE, new VirtualProcess(nodes), rules)
                .start();
        IntStream.range(0, 3).forEach(pod -> pods.add(new Pod("pod-" + pod)));
        if (seed % 2 == 0) {
            holdOrdinaryLeases(nodes.engine("waiter", LEASE, new VirtualProcess(nodes), rules)
                    .start());
        }
    }

    /** Returns the first violation, or null. */
    @Nullable
    String run() {
        for (int fault = 0; fault < FAULTS && violation == null; fault++) {
            advance(60 + random.nextInt(60));
            isFaulty = true;
            injectFault();
            isFaulty = false;
        }
        advance(1200);
        return violation;
    }

    int begunTasks() {
        return begunTasks;
    }

    private void advance(int seconds) {
        for (int second = 0; second < seconds; second++) {
            nodes.advance(Duration.ofNanos(SECOND - random.nextLong(SECOND / 100)));
            pods.forEach(Pod::act);
            if (!idsThatMustNotClear.isEmpty() && random.nextInt(5) == 0) {
                administrator.clearPinnedLease(LOCK, idsThatMustNotClear.getLast());
            }
            if (isFaulty || isOrdinaryLeaseHeld() || pods.stream().anyMatch(Pod::mayBlockLock)) {
                lastUsedAt = nodes.now();
            }
        }
    }

    private void injectFault() {
        Pod pod = pods.stream().filter(Pod::isTaskProtected).findAny().orElse(pods.getFirst());
        int spared = random.nextInt(6); // No node has an index above 2.
        List<Integer> most =
                IntStream.range(0, 3).filter(node -> node != spared).boxed().toList();
        switch (random.nextInt(7)) {
            case 0 -> impair(pod, pod.process::setFrozen);
            case 1 -> impair(pod, pod.process::setCutOff);
            case 2 -> impair(pod, pod::setSidecarDown);
            case 3 -> pod.lose(random.nextBoolean());
            case 4 -> {
                most.forEach(node -> nodes.server(node).reachable(false));
                advance(1 + random.nextInt(40));
                most.forEach(node -> nodes.server(node).reachable(true));
            }
            default -> {
                most.forEach(node -> nodes.restart(node, Duration.ofSeconds(random.nextInt(30))));
                advance(30);
            }
        }
    }

    private void impair(Pod pod, Consumer<Boolean> setImpaired) {
        setImpaired.accept(true);
        // A node that a competing attempt occupied gets the record only with the holder's next retry.
        if (random.nextBoolean() && nodes.now() - pod.acquiredAt > 2 * SECOND) {
            nodes.restart(random.nextInt(3), Duration.ofSeconds(random.nextInt(5)));
        }
        advance(1 + random.nextInt(60));
        setImpaired.accept(false);
    }

    private void holdOrdinaryLeases(InternalRedlock waiter) {
        Contender.Listener listener = result -> {
            InternalLease lease = (InternalLease) ((Acquired) result).lease();
            checkNoHolder("an ordinary lease");
            ordinaryLease = lease;
            idsThatMustNotClear.add(lease.id());
            nodes.schedule(random.nextLong(20 * SECOND), lease::release);
            nodes.schedule(20 * SECOND + random.nextLong(200 * SECOND), () -> holdOrdinaryLeases(waiter));
        };
        waiter.contend(LOCK, Contender.FOREVER, listener).start();
    }

    private boolean isOrdinaryLeaseHeld() {
        return ordinaryLease != null && ordinaryLease.isHeld();
    }

    private void checkNoHolder(String next) {
        if (isOrdinaryLeaseHeld() || pods.stream().anyMatch(Pod::isTaskProtected)) {
            report(I19.describeViolation(next + " began beside another holder at second " + nodes.now() / SECOND));
        }
    }

    private void report(String found) {
        violation = violation == null ? found : violation;
    }

    /** An application that tries its task each second, and its sidecar. */
    private final class Pod {
        private final String name;
        private FakeDirectory directory = new FakeDirectory();
        private VirtualProcess process = new VirtualProcess(nodes);
        private InternalRedlock redlock;
        private @Nullable InternalLease lease;
        private boolean isCalling;
        private boolean isTaskRunning;
        private boolean owesUnlock;
        private String leaseId = "";
        private long acquiredAt;
        private long taskEndsAt;

        /** Until when the task may rely on its pin. */
        private long protectedUntil;

        /** Until when the nodes may refuse the lock. That includes an extension that they have not confirmed. */
        private long mayBlockUntil;

        Pod(String name) {
            this.name = name;
            this.redlock = newEngine();
        }

        private InternalRedlock newEngine() {
            return nodes.engine(name, LEASE, process, rules)
                    .keepIn(directory.open(), "set")
                    .start();
        }

        void setSidecarDown(boolean isDown) {
            if (isDown) {
                process.kill();
            } else {
                startSidecar();
            }
        }

        private void startSidecar() {
            process = new VirtualProcess(nodes);
            redlock = newEngine();
            isCalling = false;
            lease = null;
            Contender.Listener listener =
                    result -> lease = result instanceof Acquired(InternalLease resumed) ? resumed : null;
            redlock.resume(LOCK, 0, listener).start();
        }

        /** Replaces the pod. Its task ends without an unlock, and an administrator may clear its pin. */
        void lose(boolean isCleared) {
            process.kill();
            advance(1);
            isTaskRunning = false;
            owesUnlock = false;
            directory = new FakeDirectory();
            startSidecar();
            if (isCleared) {
                administrator.clearPinnedLease(LOCK, leaseId);
                mayBlockUntil = 0;
            }
        }

        boolean isTaskProtected() {
            return isTaskRunning && nodes.now() < protectedUntil;
        }

        boolean mayBlockLock() {
            return nodes.now() < mayBlockUntil;
        }

        void act() {
            isTaskRunning &= nodes.now() < taskEndsAt;
            if (isCalling || !process.isAlive()) {
                return;
            }
            InternalLease held = lease;
            if (held != null && (!isTaskRunning || !mayBlockLock())) {
                call(() -> unlock(held)); // The sidecar also releases a key whose pin has ended.
            } else if (owesUnlock && !isTaskRunning) {
                owesUnlock = false;
                mayBlockUntil = 0; // The sidecar knows no such lease, so the pin must be gone.
            } else if (held != null && isTaskProtected() && random.nextInt(60) == 0) {
                call(() -> pin(held, _ -> {}));
            } else if (held == null && !isTaskRunning && random.nextInt(3) == 0) {
                call(() -> redlock.contend(LOCK, Contender.WHILE_OVERDUE, this::onResult)
                        .start());
            }
        }

        /** Runs a request in the sidecar, which a frozen one does when it is thawed. */
        private void call(Runnable request) {
            isCalling = true;
            process.run(request);
        }

        private void onResult(Acquisition result) {
            if (!(result instanceof Acquired(InternalLease acquired))) {
                if (nodes.now() - lastUsedAt > MAX_IDLE_NANOS
                        && pods.stream().noneMatch(Pod::mayBlockLock)
                        && !isOrdinaryLeaseHeld()) {
                    report(I20.describeViolation("the lock is still refused at second " + nodes.now() / SECOND));
                }
                isCalling = false;
                return;
            }
            lease = acquired;
            leaseId = acquired.id();
            acquiredAt = nodes.now();
            acquired.save("");
            pin(acquired, isConfirmed -> {
                if (isConfirmed) {
                    checkNoHolder("the task of " + name);
                    isTaskRunning = true;
                    owesUnlock = true;
                    taskEndsAt = nodes.now() + random.nextLong(150 * SECOND);
                    begunTasks++;
                }
            });
        }

        private void pin(InternalLease held, Consumer<Boolean> onDecided) {
            long nanos = SECOND + random.nextLong((random.nextBoolean() ? 100 : 1000) * SECOND);
            long until = nodes.now() + nanos;
            protectedUntil = Math.min(protectedUntil, until);
            mayBlockUntil = Math.max(mayBlockUntil, until);
            held.pin(Duration.ofNanos(nanos)).thenAccept(outcome -> {
                boolean isConfirmed = outcome instanceof Renewal.Renewed && nodes.now() < until;
                if (isConfirmed) {
                    protectedUntil = until;
                    mayBlockUntil = until;
                }
                onDecided.accept(isConfirmed);
                isCalling = false;
            });
        }

        private void unlock(InternalLease held) {
            held.release();
            idsThatMustNotClear.add(held.id());
            lease = null;
            mayBlockUntil = 0;
            isCalling = false;
        }
    }
}

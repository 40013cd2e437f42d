package dev.holdfast.redlock.internal;

import dev.holdfast.redlock.Acquisition;
import dev.holdfast.redlock.Acquisition.Acquired;
import dev.holdfast.redlock.Contender;
import dev.holdfast.redlock.Lease.Departure;
import dev.holdfast.redlock.LeaseEvent;
import dev.holdfast.redlock.internal.Statistics.Count;
import dev.holdfast.redlock.internal.acquire.InternalContender;
import dev.holdfast.redlock.internal.acquire.WaitMode;
import dev.holdfast.redlock.internal.lease.InternalLease;
import dev.holdfast.redlock.internal.protocol.CandidatePriority;
import java.time.Duration;
import java.util.Objects;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** An application that contends for one lock again and again, and uses every feature of the engine. */
final class SimContender extends SimApp {

    private @Nullable AcquireAttempt current;
    /** The try of the last lease that was saved, also if its process has crashed. */
    private @Nullable AcquireAttempt saved;

    private int waitsForVanished;

    SimContender(Simulation simulation, SimHost host, int lockIndex) {
        super(simulation, host, lockIndex);
    }

    /** Resumes the last lease if the engine has it. Sometimes it does not, as if the lock's settings were gone. */
    @Override
    void start() {
        AcquireAttempt before = saved;
        InternalLease last = before == null ? null : before.lease;
        if (before == null || last == null) {
            pauseThenContend();
            return;
        }
        boolean isLeft = host.engine().saved().stream()
                .anyMatch(entry ->
                        entry.lock().equals(lock.name()) && entry.note().equals(note(last)));
        if (!isLeft && last.isHeld()) {
            throw new Violation("a saved lease is missing");
        }
        if (!isLeft || random.percent(5)) {
            saved = null;
            pauseThenContend();
            return;
        }
        AcquireAttempt next = new AcquireAttempt(false);
        next.resumes = before;
        current = next;
        InternalContender contender = host.engine().resume(lock, last.slot(), next);
        next.contender = contender;
        host.deliver(SimHost.EventKind.TIMER, host.processNumber, contender::start);
        simulation.faultInjector.mayCrashWithin(host, 4 * simulation.settings.baseDelay, 10);
    }

    private static String note(InternalLease lease) {
        return Long.toString(lease.fencingToken());
    }

    /** Ends the pause between two tries. */
    @Override
    void onFaultsEnded() {
        AcquireAttempt now = current;
        if (host.alive && (now == null || now.isOver())) {
            host.deliver(SimHost.EventKind.TIMER, host.processNumber, this::contend);
        }
    }

    @Override
    void onCrashed() {
        current = null;
    }

    @Override
    Duration requestValidity(InternalLease lease, Duration atMost) {
        return lease.promise(atMost);
    }

    @Override
    boolean isStuck() {
        AcquireAttempt now = current;
        return now != null && !now.isOver;
    }

    /** Withdraws, or releases the lock. */
    @Override
    void stop() {
        AcquireAttempt now = current;
        if (now != null) {
            host.deliver(SimHost.EventKind.TIMER, host.processNumber, now::stop);
        }
    }

    private void pauseThenContend() {
        if (simulation.isEnding) {
            return;
        }
        long lease = simulation.settings.lease;
        long pause = random.below(simulation.faultsEnded ? lease / 4 : lease);
        if (!simulation.faultsEnded && simulation.settings.focus == Settings.FaultFocus.EXPIRY && random.percent(30)) {
            pause = random.below(30 * lease);
        }
        AcquireAttempt before = current;
        host.after(pause, () -> {
            if (current == before && !simulation.isEnding) {
                contend();
            }
        });
    }

    private void contend() {
        lock = simulation.operator.configure(lock);
        Duration patience = waitTime();
        AcquireAttempt next = new AcquireAttempt(WaitMode.of(patience) instanceof WaitMode.WhileHolderSeemsCrashed);
        current = next;
        InternalContender contender = host.engine().contend(lock, patience, next);
        next.contender = contender;
        if (simulation.settings.usesPriorities && !simulation.faultsEnded) {
            contender.setPriority(random.oneOf(CandidatePriority.values()));
            host.after(
                    random.below(4 * simulation.settings.lease),
                    () -> contender.setPriority(random.oneOf(CandidatePriority.values())));
        }
        contender.start();
        if (!simulation.faultsEnded && random.percent(10)) {
            host.after(random.below(2 * simulation.settings.lease), next::withdraw);
        }
    }

    private Duration waitTime() {
        long lease = simulation.settings.lease;
        return simulation.faultsEnded
                ? Contender.FOREVER
                : switch ((int) random.below(simulation.settings.usesShortWaits ? 3 : 10)) {
                    case 0 -> Duration.ZERO;
                    case 1 -> random.percent(30) ? whileVanished() : Duration.ofNanos(random.below(3 * lease));
                    default -> Contender.FOREVER;
                };
    }

    /** Alternates without a random number, so that a seed keeps its faults. */
    private Duration whileVanished() {
        return waitsForVanished++ % 3 == 2 ? Contender.WHILE_OVERDUE : Contender.WHILE_VANISHED;
    }

    /** One try to acquire the lock, and the lease that follows. */
    private final class AcquireAttempt implements Contender.Listener {
        private @Nullable InternalContender contender;
        private @Nullable InternalLease lease;
        private final boolean waitsForVanishedHolder;
        private final long startedAt = simulation.now;
        private boolean withdrawn;
        private boolean isOver;
        private boolean ended;
        private Departure departure = Departure.VANISHED;
        /** The try of a crashed process whose lease this one resumes. */
        private @Nullable AcquireAttempt resumes;
        /** How the lease is released, once a hand-over has begun. */
        private @Nullable Departure handsOver;

        AcquireAttempt(boolean watches) {
            this.waitsForVanishedHolder = watches;
        }

        @Override
        public void onResult(Acquisition acquisition) {
            if (isOver) {
                throw new Violation("a contender received two results");
            }
            isOver = true;
            if (waitsForVanishedHolder) {
                simulation.statistics.add(Count.WATCHES);
                simulation.checker.onWatchEnded(SimContender.this, simulation.now - startedAt);
            }
            AcquireAttempt before = resumes;
            if (before != null) {
                resumes = null;
                onResumed(before, acquisition);
            } else if (acquisition instanceof Acquired(InternalLease acquired)) {
                lease = acquired;
                if (withdrawn) {
                    return; // The engine releases it.
                }
                simulation.checker.onAcquired(SimContender.this, acquired);
                if (simulation.settings.resumesLeases && random.percent(95)) {
                    acquired.save(note(acquired));
                    saved = this;
                }
                hold(acquired);
            } else {
                simulation.statistics.add(Count.REFUSALS);
                pauseThenContend();
            }
        }

        private void onResumed(AcquireAttempt before, Acquisition acquisition) {
            InternalLease last = Objects.requireNonNull(before.lease);
            if (!(acquisition instanceof Acquired(InternalLease again))) {
                simulation.checker.onNotResumed(last);
                saved = null;
                pauseThenContend();
                return;
            }
            lease = again;
            saved = this;
            simulation.checker.onResumed(SimContender.this, last, again);
            if (before.handsOver == null) {
                hold(again);
            } else {
                simulation.statistics.add(Count.RESUMED_HANDOVERS);
                handOver(again, before.handsOver);
            }
        }

        @Override
        public void onLease(LeaseEvent event) {
            if (ended) {
                throw new Violation("an event after the end of a lease: " + event);
            }
            if (withdrawn) {
                ended |= event instanceof LeaseEvent.Ended;
                pauseThenContend();
                return;
            }
            if (event instanceof LeaseEvent.Ended(LeaseEvent.Ending ending)) {
                ended = true;
                if (lease == null) {
                    throw new Violation("a lease ended that was never acquired: " + ending);
                }
                if (ending == LeaseEvent.Ending.RELEASED) {
                    simulation.checker.onReleased(lease, departure);
                }
                simulation.statistics.add(
                        switch (ending) {
                            case RELEASED -> Count.RELEASES;
                            case LOST -> Count.LEASES_LOST;
                            case OVERDUE -> Count.OVERDUE;
                        });
                pauseThenContend();
            } else if (event instanceof LeaseEvent.Overdue && lease != null && random.percent(70)) {
                handOver(lease, Departure.IN_ORDER);
            }
        }

        @Override
        public void onRefusal(Acquisition refusal) {
            simulation.statistics.add(Count.REFUSALS);
        }

        private void hold(InternalLease held) {
            long leaseTime = simulation.settings.lease;
            long time = random.percent(70) ? random.below(leaseTime) : random.below(6 * leaseTime);
            if (random.percent(10)) {
                // At most the longest lease that the node set, or else the lock, allows.
                Duration most =
                        simulation.settings.admitsEarly ? lock.leaseDuration() : simulation.settings.maxLeaseDuration;
                long longer = leaseTime + random.below(Math.max(0, most.toNanos() - leaseTime) + 1);
                host.after(random.below(2 * leaseTime), () -> held.renew(Duration.ofMillis(longer / 1_000_000)));
            }
            if (random.percent(5)) {
                Duration bound = Duration.ofNanos(1 + random.below(leaseTime));
                host.after(random.below(time + 1), () -> held.limit(Optional.of(bound)));
            }
            simulation.faultInjector.mayCrashWithin(host, time + leaseTime / 4, 12);
            host.after(time, () -> {
                switch ((int) random.below(6)) {
                    case 0 -> handOver(held, Departure.IN_ORDER);
                    case 1 -> {
                        simulation.statistics.add(Count.VANISHED);
                        simulation.checker.onVanished(held);
                        handOver(held, Departure.VANISHED);
                    }
                    default -> release(held);
                }
            });
        }

        /** Hands over without the knowledge of the application, which may still rely on its promises. */
        private void handOver(InternalLease held, Departure how) {
            String successor = random.percent(50) ? "" : simulation.clusters.anySuccessor();
            long begunAt = simulation.now;
            handsOver = handsOver == Departure.VANISHED ? handsOver : how;
            held.stopPromising().thenRun(() -> {
                if (simulation.now > begunAt && held.isHeld()) {
                    simulation.statistics.add(Count.HANDOVERS_AWAITING_VALIDITY);
                }
                departure = held.isHeld() ? how : departure;
                held.release(successor, how);
            });
        }

        private void release(InternalLease held) {
            simulation.checker.onStopped(SimContender.this, held);
            departure = held.isHeld() ? Departure.IN_ORDER : departure;
            if (random.percent(40)) {
                held.release();
            } else if (random.percent(5)) {
                simulation.statistics.add(Count.RELEASED_AND_KEPT);
                if (saved == this && held.isHeld()) { // The next process finishes it if this one cannot.
                    simulation.checker.onReleased(held, Departure.IN_ORDER);
                    simulation.faultInjector.mayCrashWithin(host, 0, 30);
                }
                held.releaseAndKeep(Duration.ofNanos(1_000_000 + random.below(simulation.settings.lease)));
            } else {
                held.release(simulation.clusters.anySuccessor(), Departure.IN_ORDER);
            }
            if (random.percent(10)) {
                held.renew(lock.leaseDuration());
            }
        }

        boolean isOver() {
            return isOver && (lease == null || ended);
        }

        void withdraw() {
            if (!isOver && contender != null) {
                withdrawn = true;
                contender.withdraw();
            }
        }

        void stop() {
            withdraw();
            if (lease != null && !ended && !withdrawn) {
                release(lease);
            }
        }
    }
}

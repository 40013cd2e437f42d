package dev.holdfast.redlock.internal;

import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.internal.admission.EarlyAdmission;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

/**
 * A model of how the operator records the lease bound, the maximum lease duration in use. Users change the lease
 * duration, pods learn of that with a delay, and the operator may be rolled back.
 */
public final class SimOperator {

    /** A broken rule. */
    public enum Fault {
        NONE,
        PUBLISHES_FIRST,
        LOWERS_THE_BOUND,
        READS_A_CACHE,
        KEEPS_THE_BOUND_IN_A_ROLLBACK
    }

    public Fault fault = Fault.NONE;

    private final Simulation simulation;
    private final Settings settings;
    private final SimRandom random;
    private long published;
    private long bound;
    private boolean isRolledBack;

    SimOperator(Simulation simulation) {
        this.simulation = simulation;
        this.settings = simulation.settings;
        this.random = simulation.random;
        this.published = settings.lease;
        this.bound = settings.mixedLeases ? 2 * settings.lease : settings.lease;
    }

    void start() {
        for (int i = 0; settings.admitsEarly && i < 3; i++) {
            long lease = settings.lease * random.oneOf(1, 1, 2, 4);
            long at = random.below(settings.horizon);
            if (random.percent(10)) {
                simulation.scheduleAt(at - settings.lease, this::rollBack);
                simulation.scheduleAt(at + settings.lease, () -> isRolledBack = false);
            }
            simulation.scheduleAt(at, () -> change(lease));
        }
    }

    /** A released operator erases the bound, and a missing bound is the longest lease. */
    private void rollBack() {
        isRolledBack = true;
        bound = fault == Fault.KEEPS_THE_BOUND_IN_A_ROLLBACK ? bound : settings.maxLeaseDuration.toNanos();
    }

    private void change(long lease) {
        Runnable publish = () -> published = lease;
        Runnable record = () -> bound = fault == Fault.LOWERS_THE_BOUND ? lease : Math.max(bound, lease);
        if (isRolledBack) {
            publish.run();
            return;
        }
        boolean isSwapped = fault == Fault.PUBLISHES_FIRST;
        (isSwapped ? publish : record).run();
        simulation.scheduleAt(simulation.now + random.below(6 * settings.lease), isSwapped ? record : publish);
    }

    /** The settings for the next try. They may stay stale for any time. */
    Lock configure(Lock old) {
        return settings.admitsEarly && random.percent(50)
                ? new Lock(
                        old.name(),
                        Duration.ofNanos(published),
                        old.lockDelay(),
                        old.maxHold(),
                        old.holders(),
                        old.permanent())
                : old;
    }

    /** The first two hosts are also the operator's replicas, with all the faults of hosts. Both act as its leader. */
    void runIn(SimHost host) {
        if (settings.admitsEarly && host.index < 2 && !host.skipsQuarantineShortcuts(host.processNumber)) {
            host.engine().admitEarly(new Replica(host));
        }
    }

    private final class Replica implements EarlyAdmission {
        private final SimHost host;
        private final long cached = bound;

        Replica(SimHost host) {
            this.host = host;
        }

        @Override
        public CompletionStage<Bound> readBound() {
            Duration lease = Duration.ofNanos(fault == Fault.READS_A_CACHE ? cached : bound);
            return respond(new Bound(lease.plus(settings.lockDelay()), settings.seed % 4 != 2));
        }

        @Override
        public CompletionStage<Boolean> mayUseClock(Duration watchedFor) {
            return respond(random.percent(90));
        }

        private <T> CompletionStage<T> respond(T value) {
            CompletableFuture<T> response = new CompletableFuture<>();
            boolean isLost = simulation.isLost();
            host.after(simulation.nextMessageDelay(), () -> {
                if (isLost) {
                    response.completeExceptionally(new IllegalStateException("the API server does not respond"));
                } else {
                    response.complete(value);
                }
            });
            return response;
        }
    }
}

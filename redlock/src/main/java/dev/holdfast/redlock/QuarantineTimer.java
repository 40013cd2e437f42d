package dev.holdfast.redlock;

import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.concurrent.CompletionStage;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Times the quarantine after one data loss of a Redis node. The quarantine lasts for the node set's
 * {@code maxLeaseDuration}, unless {@link EarlyAdmission} allows less. Only engine tasks use it.
 */
final class QuarantineTimer {

    private final Engine engine;
    private final @Nullable EarlyAdmission earlyAdmission;
    private final Runnable onPossiblyOver;
    private final Tick startedAt;
    private final Instant startedAtWallTime;
    private final long maxLeaseNanos;

    /** The lease bound, which is the length of the quarantine. No lease that the node has forgotten is longer. */
    private long leaseBoundNanos;

    private boolean hasReadLeaseBound;
    private boolean isQueryInFlight;
    private WallClockPermission wallClockAdmission = WallClockPermission.REFUSED;

    /** Whether the node may be admitted early with a token floor from the wall clock. */
    private enum WallClockPermission {
        /** The operator may allow it, but has not answered {@link EarlyAdmission#mayUseClock} yet. */
        UNDECIDED,
        ALLOWED,
        REFUSED
    }

    /**
     * Starts the quarantine now.
     *
     * @param onPossiblyOver runs when the quarantine may have ended
     */
    QuarantineTimer(Engine engine, @Nullable EarlyAdmission earlyAdmission, Runnable onPossiblyOver) {
        this.engine = engine;
        this.earlyAdmission = earlyAdmission;
        this.onPossiblyOver = onPossiblyOver;
        this.startedAt = engine.now();
        this.startedAtWallTime = Instant.EPOCH.plus(engine.environment.wallMicros(), ChronoUnit.MICROS);
        this.maxLeaseNanos = engine.maxLeaseDuration.toNanos();
        setLeaseBound(maxLeaseNanos);
    }

    /**
     * Requests the lease bound from the operator, unless it is already known. It is read after the data loss was seen,
     * so it covers every lease that the node has forgotten.
     */
    void readLeaseBound() {
        if (earlyAdmission != null && !hasReadLeaseBound) {
            queryOperator(earlyAdmission::readBound, read -> {
                hasReadLeaseBound = true;
                if (read.duration().compareTo(engine.maxLeaseDuration) < 0) {
                    wallClockAdmission =
                            read.alsoByClock() ? WallClockPermission.UNDECIDED : WallClockPermission.REFUSED;
                    setLeaseBound(read.duration().toNanos());
                }
            });
        }
    }

    private void setLeaseBound(long nanos) {
        leaseBoundNanos = nanos;
        engine.schedule(Math.max(1, addDriftMargin(nanos) - elapsedNanos()), onPossiblyOver);
    }

    private long addDriftMargin(long nanos) {
        return (long) (nanos * (1.001 + engine.environment.drift()));
    }

    private long elapsedNanos() {
        return engine.now().leastSince(startedAt);
    }

    private boolean hasElapsed(long nanos) {
        return engine.rules.isQuarantineOver(startedAt, engine.now(), nanos, engine.environment.drift());
    }

    /** Whether every lease that the node has forgotten has expired. */
    boolean isOver() {
        return hasElapsed(leaseBoundNanos);
    }

    /**
     * Whether to admit the node with a token floor from the wall clock, because too few other nodes can be read.
     *
     * @param periods how many quarantine periods must have passed
     * @param quorumResponds whether a quorum of nodes responds. Otherwise an early admission gains nothing
     */
    boolean mayAdmitByClock(int periods, boolean quorumResponds) {
        if (hasElapsed(periods * maxLeaseNanos)) {
            return true;
        }
        if (earlyAdmission == null || !quorumResponds || !hasElapsed(periods * leaseBoundNanos)) {
            return false;
        }
        if (wallClockAdmission == WallClockPermission.UNDECIDED) {
            Duration watched = Duration.ofNanos(elapsedNanos());
            queryOperator(() -> earlyAdmission.mayUseClock(watched), isAllowed -> {
                wallClockAdmission = isAllowed ? WallClockPermission.ALLOWED : WallClockPermission.REFUSED;
                onPossiblyOver.run();
            });
        }
        return wallClockAdmission == WallClockPermission.ALLOWED;
    }

    /** How far the token floor is set ahead of the wall clock, to make up for a shortened quarantine. */
    long clockLeadMicros() {
        return engine.rules.clockLeadMicros(elapsedNanos(), maxLeaseNanos);
    }

    /** Estimates the wall time at which {@link #mayAdmitByClock} becomes true. For display only. */
    Instant expectedEnd(int periods) {
        return startedAtWallTime.plusNanos(addDriftMargin(
                periods * (wallClockAdmission == WallClockPermission.REFUSED ? maxLeaseNanos : leaseBoundNanos)));
    }

    private <T> void queryOperator(Supplier<CompletionStage<T>> request, Consumer<T> onResponse) {
        if (!isQueryInFlight) {
            isQueryInFlight = true;
            engine.runCallback(() -> request.get()
                    .whenComplete((response, failure) -> engine.run(() -> {
                        isQueryInFlight = false;
                        if (failure == null) {
                            onResponse.accept(response);
                        }
                    })));
        }
    }
}

package dev.holdfast.redlock.internal.admission;

import dev.holdfast.redlock.Tick;
import dev.holdfast.redlock.internal.loop.Engine;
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
    private final @Nullable EarlyAdmission earlyQuarantineEndPolicy;
    private final Runnable onQuarantinePossiblyOver;
    private final Tick startedAt;
    private final Instant startedAtWallTime;
    private final long fullQuarantineNanos;

    /**
     * The length of the quarantine: {@code maxLeaseDuration}, or less if the operator reports that all leases in use
     * are shorter. It covers every lease that the node may have lost.
     */
    private long requiredQuarantineNanos;

    private boolean hasReceivedQuarantineLengthFromOperator;
    private boolean isOperatorQueryInFlight;
    private WallClockTokenFloorPermission permissionToRestartTokensFromClock = WallClockTokenFloorPermission.REFUSED;

    /**
     * Whether the operator lets the quarantine end early even if too few other nodes can be read. The node's fencing
     * tokens then restart from the wall clock.
     */
    private enum WallClockTokenFloorPermission {
        /** The operator may allow it, but has not answered {@link EarlyAdmission#mayUseClock} yet. */
        UNDECIDED,
        ALLOWED,
        REFUSED
    }

    /**
     * Starts the quarantine now.
     *
     * @param onQuarantinePossiblyOver runs when the quarantine may have ended
     */
    QuarantineTimer(
            Engine engine, @Nullable EarlyAdmission earlyQuarantineEndPolicy, Runnable onQuarantinePossiblyOver) {
        this.engine = engine;
        this.earlyQuarantineEndPolicy = earlyQuarantineEndPolicy;
        this.onQuarantinePossiblyOver = onQuarantinePossiblyOver;
        this.startedAt = engine.now();
        this.startedAtWallTime = Instant.EPOCH.plus(engine.environment.wallMicros(), ChronoUnit.MICROS);
        this.fullQuarantineNanos = engine.maxLeaseDuration.toNanos();
        setRequiredQuarantine(fullQuarantineNanos);
    }

    /**
     * Asks the operator for an upper limit of the leases in use, unless it has already answered, and shortens the
     * quarantine to that limit. The request is made after the data loss was seen, so the limit covers every lease that
     * the node may have lost.
     */
    void requestShorterQuarantineFromOperator() {
        if (earlyQuarantineEndPolicy != null && !hasReceivedQuarantineLengthFromOperator) {
            queryOperator(earlyQuarantineEndPolicy::readBound, read -> {
                hasReceivedQuarantineLengthFromOperator = true;
                if (read.duration().compareTo(engine.maxLeaseDuration) < 0) {
                    permissionToRestartTokensFromClock = read.alsoByClock()
                            ? WallClockTokenFloorPermission.UNDECIDED
                            : WallClockTokenFloorPermission.REFUSED;
                    setRequiredQuarantine(read.duration().toNanos());
                }
            });
        }
    }

    private void setRequiredQuarantine(long nanos) {
        requiredQuarantineNanos = nanos;
        engine.schedule(Math.max(1, addDriftMargin(nanos) - elapsedNanos()), onQuarantinePossiblyOver);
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

    /** Whether the quarantine has lasted so long that every lease that the node may have lost has expired. */
    boolean isOver() {
        return hasElapsed(requiredQuarantineNanos);
    }

    /**
     * Whether the quarantine may end although too few other nodes have reported their greatest fencing token. The
     * node's tokens then restart from the wall clock.
     *
     * @param periods how many quarantine periods must have passed
     * @param quorumResponds whether a quorum of nodes responds. Otherwise nothing is gained by ending the quarantine
     *     early
     */
    boolean mayEndByRestartingTokensFromClock(int periods, boolean quorumResponds) {
        if (hasElapsed(periods * fullQuarantineNanos)) {
            return true;
        }
        if (earlyQuarantineEndPolicy == null || !quorumResponds || !hasElapsed(periods * requiredQuarantineNanos)) {
            return false;
        }
        if (permissionToRestartTokensFromClock == WallClockTokenFloorPermission.UNDECIDED) {
            Duration watched = Duration.ofNanos(elapsedNanos());
            queryOperator(() -> earlyQuarantineEndPolicy.mayUseClock(watched), isAllowed -> {
                permissionToRestartTokensFromClock =
                        isAllowed ? WallClockTokenFloorPermission.ALLOWED : WallClockTokenFloorPermission.REFUSED;
                onQuarantinePossiblyOver.run();
            });
        }
        return permissionToRestartTokensFromClock == WallClockTokenFloorPermission.ALLOWED;
    }

    /**
     * Returns the microseconds to add to the wall clock when the node's fencing tokens restart from that clock. The
     * result is the time by which the quarantine was shortened. Tokens thus restart where they would after a full
     * quarantine, and tolerate as much clock skew.
     */
    long tokenFloorLeadOverWallClockMicros() {
        return engine.rules.tokenFloorLeadOverWallClockMicros(elapsedNanos(), fullQuarantineNanos);
    }

    /** Estimates the wall time at which {@link #mayEndByRestartingTokensFromClock} becomes true. For display only. */
    Instant expectedEnd(int periods) {
        return startedAtWallTime.plusNanos(addDriftMargin(periods
                * (permissionToRestartTokensFromClock == WallClockTokenFloorPermission.REFUSED
                        ? fullQuarantineNanos
                        : requiredQuarantineNanos)));
    }

    private <T> void queryOperator(Supplier<CompletionStage<T>> request, Consumer<T> onResponse) {
        if (!isOperatorQueryInFlight) {
            isOperatorQueryInFlight = true;
            engine.runCallback(() -> request.get()
                    .whenComplete((response, failure) -> engine.run(() -> {
                        isOperatorQueryInFlight = false;
                        if (failure == null) {
                            onResponse.accept(response);
                        }
                    })));
        }
    }
}

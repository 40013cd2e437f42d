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
    private final @Nullable EarlyAdmission early;
    private final Runnable check;
    private final Tick since;
    private final Instant sinceWall;
    private final long longest;

    /** The lease bound, which is the length of the quarantine. No lease that the node has forgotten is longer. */
    private long bound;

    private boolean hasBound;
    private boolean isAsking;
    private Clock clock = Clock.REFUSED;

    /** Whether the node may be admitted early with a token floor from the wall clock. */
    private enum Clock {
        /** The operator may allow it, but has not answered {@link EarlyAdmission#mayUseClock} yet. */
        POSSIBLE,
        ALLOWED,
        REFUSED
    }

    /**
     * Starts the quarantine now.
     *
     * @param check runs when the quarantine may have ended
     */
    QuarantineTimer(Engine engine, @Nullable EarlyAdmission early, Runnable check) {
        this.engine = engine;
        this.early = early;
        this.check = check;
        this.since = engine.now();
        this.sinceWall = Instant.EPOCH.plus(engine.environment.wallMicros(), ChronoUnit.MICROS);
        this.longest = engine.longestLease.toNanos();
        limit(longest);
    }

    /**
     * Requests the lease bound from the operator, unless it is already known. It is read after the data loss was seen,
     * so it covers every lease that the node has forgotten.
     */
    void readBound() {
        if (early != null && !hasBound) {
            ask(early::readBound, read -> {
                hasBound = true;
                if (read.duration().compareTo(engine.longestLease) < 0) {
                    clock = read.alsoByClock() ? Clock.POSSIBLE : Clock.REFUSED;
                    limit(read.duration().toNanos());
                }
            });
        }
    }

    private void limit(long nanos) {
        bound = nanos;
        engine.after(Math.max(1, withDrift(nanos) - watchedFor()), check);
    }

    private long withDrift(long nanos) {
        return (long) (nanos * (1.001 + engine.environment.drift()));
    }

    private long watchedFor() {
        return engine.now().leastSince(since);
    }

    private boolean hasLasted(long nanos) {
        return engine.rules.quarantineOver(since, engine.now(), nanos, engine.environment.drift());
    }

    /** Whether every lease that the node has forgotten has expired. */
    boolean isOver() {
        return hasLasted(bound);
    }

    /**
     * Whether to admit the node with a token floor from the wall clock, because too few other nodes can be read.
     *
     * @param times how many quarantine periods must have passed
     * @param givesQuorum whether a quorum of nodes responds. Otherwise an early admission gains nothing
     */
    boolean mayAdmitByClock(int times, boolean givesQuorum) {
        if (hasLasted(times * longest)) {
            return true;
        }
        if (early == null || !givesQuorum || !hasLasted(times * bound)) {
            return false;
        }
        if (clock == Clock.POSSIBLE) {
            Duration watched = Duration.ofNanos(watchedFor());
            ask(() -> early.mayUseClock(watched), isAllowed -> {
                clock = isAllowed ? Clock.ALLOWED : Clock.REFUSED;
                check.run();
            });
        }
        return clock == Clock.ALLOWED;
    }

    /** How far the token floor is set ahead of the wall clock, to make up for a shortened quarantine. */
    long clockLeadMicros() {
        return engine.rules.clockLeadMicros(watchedFor(), longest);
    }

    /** Estimates the wall time at which {@link #mayAdmitByClock} becomes true. For display only. */
    Instant expectedEnd(int times) {
        return sinceWall.plusNanos(withDrift(times * (clock == Clock.REFUSED ? longest : bound)));
    }

    private <T> void ask(Supplier<CompletionStage<T>> request, Consumer<T> onResponse) {
        if (!isAsking) {
            isAsking = true;
            engine.callBack(() -> request.get()
                    .whenComplete((response, failure) -> engine.run(() -> {
                        isAsking = false;
                        if (failure == null) {
                            onResponse.accept(response);
                        }
                    })));
        }
    }
}

package dev.holdfast.redlock.internal.admission;

import dev.holdfast.redlock.Environment;
import java.time.Duration;
import java.util.concurrent.CompletionStage;

/**
 * Lets the operator shorten a Redis node's quarantine to less than {@code maxLeaseDuration}, because it knows which
 * leases are really in use. The engine calls it on the {@link Environment}'s callback executor, so it must not block.
 * After a failure, the engine retries a second later.
 */
public interface EarlyAdmission {

    /**
     * Reads the lease bound: an upper limit for the duration of every lease that was granted before this call. The
     * implementation must bypass caches, because mutual exclusion depends on it.
     */
    CompletionStage<Bound> readBound();

    /**
     * Whether a Redis node may leave its quarantine early although too few other nodes have reported their greatest
     * fencing token. Its tokens then restart from the wall clock, so their order depends on correct clocks.
     *
     * @param watchedFor how long ago, at least, the node lost its data
     */
    CompletionStage<Boolean> mayUseClock(Duration watchedFor);

    /**
     * An upper limit for the duration of all leases in use. A Redis node that has lost its data must not vote for at
     * least this long (its quarantine), so that every lease that it has forgotten expires first.
     *
     * @param duration the limit. It covers every lease so far, including its {@code lockDelay}, and the TTL of every
     *     entry in a {@code Roster} (a presence list in Redis)
     * @param alsoByClock whether the quarantine might also end early when the node's fencing tokens have to restart
     *     from the wall clock. If false, there is no need to call {@link #mayUseClock}
     */
    record Bound(Duration duration, boolean alsoByClock) {}
}

package dev.holdfast.redlock;

import java.time.Duration;
import java.util.concurrent.CompletionStage;

/**
 * Lets the operator shorten a Redis node's quarantine to less than {@code maxLeaseDuration}, because it knows which
 * leases are really in use. The engine calls it on the {@link Environment}'s callback executor, so it must not block.
 * After a failure, the engine retries a second later.
 *
 * @hidden
 */
public interface EarlyAdmission {

    /**
     * Reads the lease bound, which must cover every lease granted before this call. It must bypass caches, because
     * mutual exclusion depends on it.
     */
    CompletionStage<Bound> readBound();

    /**
     * Whether a node may be admitted early although too few other nodes can be read. The order of fencing tokens then
     * depends on wall clocks.
     *
     * @param watchedFor how long ago, at least, the node lost its data
     */
    CompletionStage<Boolean> mayUseClock(Duration watchedFor);

    /**
     * The lease bound, which is the minimum length of the quarantine.
     *
     * @param duration the longest quarantine that any lease, including its {@code lockDelay}, or any roster entry has
     *     needed
     * @param alsoByClock whether {@link #mayUseClock} could return true, so that it is worth calling
     * @hidden
     */
    record Bound(Duration duration, boolean alsoByClock) {}
}

package dev.holdfast.redlock;

import java.time.Duration;
import java.util.concurrent.CompletionStage;

/**
 * What the operator knows beyond the nodes, with which it ends a quarantine before the node set's longest lease. The engine
 * calls it as a callback of its {@link Environment}, so it must not block. After a failure, it calls again in a second.
 *
 * @hidden
 */
public interface EarlyAdmission {

    /** Reads, without a cache, a bound that covers everything up to this call. Exclusion depends on it. */
    CompletionStage<Bound> readBound();

    /**
     * Whether a node may be admitted early although too few other nodes can be read. The order of tokens then depends on
     * wall clocks.
     *
     * @param watchedFor the loss of memory is at least so old
     */
    CompletionStage<Boolean> mayUseClock(Duration watchedFor);

    /**
     * How long the quarantine must last.
     *
     * @param duration no lease, with its {@code lockDelay}, and no roster entry has needed a longer quarantine
     * @param alsoByClock whether it is worth calling {@link #mayUseClock}
     * @hidden
     */
    record Bound(Duration duration, boolean alsoByClock) {}
}

package dev.holdfast.redlock.internal.election;

import java.time.Duration;
import java.util.Optional;

/**
 * Decides how long a hand-over waits for a worker that keeps polling. By default there is no limit, because the next
 * worker would start beside the old one. Thread-safe.
 */
final class HandOverTimeout {

    /** Stands for no limit. It is finite, because clients add it to their clocks. */
    static final Duration NONE = Duration.ofDays(3650);

    /** The limit for a pod that is at fault, whose lock must move even if its work hangs. */
    static final Duration WHEN_AT_FAULT = Duration.ofSeconds(30);

    /** The supervisor kills its program this long before the validity ends. */
    private static final Duration SUPERVISOR_KILL_MARGIN = Duration.ofSeconds(1);

    private volatile Optional<Duration> configured = Optional.empty();
    private volatile Duration gracePeriod = Duration.ofSeconds(30);
    private volatile boolean isAtFault;

    void configure(Optional<Duration> timeout) {
        configured = timeout;
    }

    void setGracePeriod(Duration period) {
        gracePeriod = period;
    }

    void setAtFault(boolean atFault) {
        isAtFault = atFault;
    }

    /**
     * The current limit, counted from the start of the hand-over.
     *
     * @param isSupervised whether a supervisor kills the work before its validity ends, so that a limit is safe
     */
    Duration get(boolean isSupervised) {
        if (isSupervised) {
            return configured.orElse(
                    isAtFault ? Term.DEFAULT_MAX_GRANTED_VALIDITY : gracePeriod.plus(SUPERVISOR_KILL_MARGIN));
        }
        return configured.orElse(isAtFault ? WHEN_AT_FAULT : NONE);
    }
}

package dev.holdfast.operator.lock.handover;

import java.time.Duration;
import java.time.Instant;

/**
 * Whether a Kubernetes node is cordoned, and when that last changed.
 *
 * @param changedAt when the operator observed the last cordon or uncordon; the epoch if it remembers none
 */
public record CordonState(boolean isCordoned, Instant changedAt) {

    static final CordonState NONE = new CordonState(false, Instant.EPOCH);

    /**
     * How long the operator waits after a cordon or uncordon before it moves a lock. One command may change many
     * Kubernetes nodes, one after another. A lock that reacted to the first change could move to a node that is
     * cordoned a moment later.
     */
    static final Duration HANDOVER_DELAY_AFTER_CORDON_CHANGE = Duration.ofSeconds(3);

    Instant handoverAllowedAt() {
        return changedAt.plus(HANDOVER_DELAY_AFTER_CORDON_CHANGE);
    }
}

package dev.holdfast.operator.lock.handover;

import java.time.Duration;
import java.time.Instant;

/**
 * Whether a Kubernetes node is cordoned, and when that last changed.
 *
 * @param changed when the operator observed the last cordon or uncordon; the epoch if it remembers none
 */
public record Cordon(boolean isSet, Instant changed) {

    static final Cordon NONE = new Cordon(false, Instant.EPOCH);

    /**
     * How long the operator waits after a cordon or uncordon before it moves a lock. One command may change many
     * Kubernetes nodes, one after another. A lock that reacted to the first change could move to a node that is
     * cordoned a moment later.
     */
    static final Duration SETTLING = Duration.ofSeconds(3);

    Instant settled() {
        return changed.plus(SETTLING);
    }
}

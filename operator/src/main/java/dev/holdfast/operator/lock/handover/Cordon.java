package dev.holdfast.operator.lock.handover;

import java.time.Duration;
import java.time.Instant;

/**
 * Whether a machine is cordoned.
 *
 * @param changed when the operator observed the last cordon or uncordon; the epoch if it remembers none
 */
public record Cordon(boolean isSet, Instant changed) {

    static final Cordon NONE = new Cordon(false, Instant.EPOCH);

    /**
     * One command cordons or uncordons many machines, one after another. A lock that followed the first change would move
     * to a machine that is next in line.
     */
    static final Duration SETTLING = Duration.ofSeconds(3);

    Instant settled() {
        return changed.plus(SETTLING);
    }
}

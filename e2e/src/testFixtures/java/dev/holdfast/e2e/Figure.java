package dev.holdfast.e2e;

import java.math.BigDecimal;
import java.time.Duration;
import java.util.Locale;

/** A duration that the trials of the fault campaign measure. e2e/README.md explains each one. */
enum Figure {
    /** The longest time between two steps of work, or between two responses of an application that serves. */
    GAP("gap"),
    /** The same without the time that the event itself took. */
    BEYOND("beyond the event"),
    /** The sum of all gaps. */
    TOTAL("all gaps"),
    /** For how long the first holder's application asked its sidecar in vain. */
    UNANSWERED("without answers"),
    /** For how long the last holder worked without being the endpoint of the lock's Service. */
    SERVICE("Service late");

    private final String displayName;

    Figure(String displayName) {
        this.displayName = displayName;
    }

    String column() {
        return name().toLowerCase(Locale.ROOT) + "_ms";
    }

    Limit atMost(double seconds) {
        return new Limit(this, Duration.ofMillis(Math.round(seconds * 1000)));
    }

    /** A bound or an aim. */
    record Limit(Figure figure, Duration max) {

        @Override
        public String toString() {
            return "%s ≤ %s s"
                    .formatted(
                            figure.displayName,
                            BigDecimal.valueOf(max.toMillis(), 3)
                                    .stripTrailingZeros()
                                    .toPlainString());
        }
    }
}

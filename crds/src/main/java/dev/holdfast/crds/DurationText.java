package dev.holdfast.crds;

import java.time.Duration;
import java.util.Optional;

/** A compatibility alias of {@link dev.holdfast.contract.DurationText}, which parses and formats durations. */
public final class DurationText {

    private DurationText() {}

    /** Parses a duration as it is written in a resource. See {@link dev.holdfast.contract.DurationText#ofResource}. */
    public static Optional<Duration> parse(String text) {
        return dev.holdfast.contract.DurationText.ofResource(text);
    }

    /** Formats a duration. See {@link dev.holdfast.contract.DurationText#format}. */
    public static String format(Duration duration) {
        return dev.holdfast.contract.DurationText.format(duration);
    }
}

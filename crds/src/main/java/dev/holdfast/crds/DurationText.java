package dev.holdfast.crds;

import java.time.Duration;
import java.util.Optional;

/** The older name of {@link dev.holdfast.contract.DurationText}. */
public final class DurationText {

    private DurationText() {}

    /** See {@link dev.holdfast.contract.DurationText#ofResource}. */
    public static Optional<Duration> parse(String text) {
        return dev.holdfast.contract.DurationText.ofResource(text);
    }

    /** See {@link dev.holdfast.contract.DurationText#format}. */
    public static String format(Duration duration) {
        return dev.holdfast.contract.DurationText.format(duration);
    }
}

package dev.holdfast.contract;

import java.util.Optional;
import java.util.stream.Stream;

/** When the application's containers start, as in the pod's annotation and in the sidecar's environment. */
public enum Start {
    /** Whether the pod holds its locks or not. The webhook decides whether they wait for the sidecar's first answer. */
    Always,
    /** As {@link #Always}, but never before the sidecar answers. Only the annotation has this value. */
    WhenServing,
    /** When the pod holds all its locks. The sidecar's startup probe does not pass before that. */
    WhenHeld;

    /** Empty unless the text is exactly the name of a value. */
    public static Optional<Start> parse(String text) {
        return Stream.of(values()).filter(start -> start.name().equals(text)).findAny();
    }
}

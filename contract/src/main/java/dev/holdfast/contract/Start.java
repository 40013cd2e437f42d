package dev.holdfast.contract;

import java.util.Optional;
import java.util.stream.Stream;

/** When the application's containers start, as in the pod's annotation and in the sidecar's environment. */
public enum Start {
    /** When the sidecar answers, whether the pod holds its locks or not. This is the default. */
    Always,
    /** Another name for {@link #Always}. */
    WhenServing,
    /** When the pod holds all its locks. The sidecar's startup probe does not pass before that. */
    WhenHeld,
    /**
     * When the sidecar's process runs, so a first call may be refused. {@code kubectl holdfast upgrade} relies on it that
     * a sidecar which accepts this value also knows {@link SidecarVariables#SHARED_MEMORY}.
     */
    Immediately;

    /** Empty unless the text is exactly the name of a value. */
    public static Optional<Start> parse(String text) {
        return Stream.of(values()).filter(start -> start.name().equals(text)).findAny();
    }
}

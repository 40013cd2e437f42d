package dev.holdfast.contract;

import java.util.Optional;
import java.util.stream.Stream;

/**
 * The start policy, which sets when the application's containers start. The constants are spelled as in the pod's
 * annotation and in the sidecar's environment.
 */
public enum Start {
    /** Start once the sidecar serves requests, whether or not the pod holds its locks. This is the default. */
    Always,
    /** A spelling of {@link #Always} that stored workloads have. */
    WhenServing,
    /** Start once the pod holds all its locks. The sidecar's startup probe does not pass until then. */
    WhenHeld,
    /**
     * Start as soon as the sidecar's process is running, so the application's first requests may find its port still
     * closed. {@code kubectl holdfast upgrade} also uses this value as a version check: it assumes that a sidecar that
     * accepts it supports {@link SidecarVariables#SHARED_MEMORY} too.
     */
    Immediately;

    /** Parses a constant's exact name. Returns empty for any other text. */
    public static Optional<Start> parse(String text) {
        return Stream.of(values()).filter(start -> start.name().equals(text)).findAny();
    }
}

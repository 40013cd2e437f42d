package dev.holdfast.sidecar.pod;

import java.util.Optional;

/**
 * Lets another pod have the Leader locks if this pod's application cannot work. The {@link StartPolicy} chooses how. The
 * default methods do nothing. Thread-safe, and never blocks.
 */
public interface PodWatch {

    /** The application has called the API, or has passed its health check. */
    default void onSignOfLife() {}

    /** Why the sidecar's liveness probe fails; empty if it passes. */
    default Optional<String> whyRestart() {
        return Optional.empty();
    }

    /** Why the startup probe fails even if this pod holds its locks; empty if there is no such reason. */
    default Optional<String> whyNotStart() {
        return Optional.empty();
    }

    /** Whether the liveness probe has failed. Then SIGTERM in a pod that stays must not begin a hand-over. */
    default boolean hasAskedForRestart() {
        return false;
    }
}

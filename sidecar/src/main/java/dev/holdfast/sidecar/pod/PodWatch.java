package dev.holdfast.sidecar.pod;

import java.util.Optional;

/**
 * Monitors whether this pod's application can work, and lets another pod have the Leader locks if it cannot. The
 * {@link StartPolicy} chooses the implementation. The default methods do nothing. Thread-safe, and never blocks.
 */
public interface PodWatch {

    /** Records that the application has called the sidecar's API, or has passed its health check. */
    default void onApplicationActivity() {}

    /** Why the sidecar's liveness probe fails; empty if it passes. */
    default Optional<String> livenessFailureReason() {
        return Optional.empty();
    }

    /** Why the startup probe fails even if this pod holds its locks; empty if there is no such reason. */
    default Optional<String> startupBlockReason() {
        return Optional.empty();
    }

    /**
     * Whether the sidecar has failed its liveness probe on purpose, to be restarted. If so, SIGTERM must not start a
     * hand-over unless the pod is terminating.
     */
    default boolean hasRequestedRestart() {
        return false;
    }
}

package dev.holdfast.contract;

import org.jspecify.annotations.Nullable;

/**
 * Marks the message of a pod's condition while the pod holds or campaigns, although all its workers have ended or fallen
 * silent. It is no reason of its own, because released operators must still recognize the holder.
 */
public final class NoWorkerMark {
    private static final String WORDS = "without a worker, ";

    private NoWorkerMark() {}

    /** Add a {@link SupervisorMark} afterwards, because that must come first. */
    public static String addTo(String message) {
        return WORDS + message;
    }

    public static boolean isIn(@Nullable String message) {
        return message != null && message.contains(WORDS);
    }
}

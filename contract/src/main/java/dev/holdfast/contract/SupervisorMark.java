package dev.holdfast.contract;

import org.jspecify.annotations.Nullable;

/** Begins the message of a pod's condition, while the pod holds or campaigns and its program runs under holdfast-run. */
public final class SupervisorMark {
    private static final String PREFIX = "with holdfast-run, ";

    private SupervisorMark() {}

    public static String addTo(String message) {
        return PREFIX + message;
    }

    public static boolean isIn(@Nullable String message) {
        return message != null && message.startsWith(PREFIX);
    }
}

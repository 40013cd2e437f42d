package dev.holdfast.contract;

/** Marks the message of a pod's condition while its sidecar lacks CPU. The plugin and its page read it. */
public final class CpuMark {
    private static final String WORDS = "short of CPU, ";

    private CpuMark() {}

    /** Add all other marks afterwards, because some must come first. */
    public static String addTo(String message) {
        return WORDS + message;
    }
}

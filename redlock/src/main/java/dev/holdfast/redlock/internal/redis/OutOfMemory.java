package dev.holdfast.redlock.internal.redis;

/**
 * Recognizes the reasons of replies and node statuses that say that a Redis node is full.
 */
public final class OutOfMemory {

    /** Every such reason contains these words, including the one in {@code functions.lua}. */
    static final String PHRASE = "it is out of memory";

    private OutOfMemory() {}

    /** Whether the reason why a Redis node has no vote is that it has reached {@code maxmemory}. */
    public static boolean isReason(String reason) {
        return reason.contains(PHRASE);
    }
}

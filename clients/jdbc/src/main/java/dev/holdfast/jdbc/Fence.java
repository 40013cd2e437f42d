package dev.holdfast.jdbc;

import java.nio.charset.StandardCharsets;
import java.util.UUID;

/** The lock and token with which work began. They stay the same if the process gets a newer token meanwhile. */
record Fence(String lock, long token) {

    /** The key of the advisory lock by which the next holder finds the transactions of this one. All versions share it. */
    long mark() {
        UUID hash = UUID.nameUUIDFromBytes(("holdfast " + token + " " + lock).getBytes(StandardCharsets.UTF_8));
        return hash.getMostSignificantBits() ^ hash.getLeastSignificantBits();
    }
}

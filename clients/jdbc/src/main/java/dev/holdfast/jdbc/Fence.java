package dev.holdfast.jdbc;

import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.Comparator;
import java.util.HexFormat;
import java.util.UUID;

/**
 * The lock and token with which work began, and the table that stores the token. They stay the same if the process gets
 * a newer token meanwhile.
 */
record Fence(String lock, long token, Table table) {

    /** All transactions lock their rows in this order, so that they cannot deadlock. All versions share it. */
    static final Comparator<Fence> ORDER = Comparator.comparing(Fence::lock).thenComparingLong(Fence::token);

    /** The key of the advisory lock by which the next holder finds the transactions of this one. All versions share it. */
    long mark() {
        UUID hash = UUID.nameUUIDFromBytes(("holdfast " + token + " " + lock).getBytes(StandardCharsets.UTF_8));
        return hash.getMostSignificantBits() ^ hash.getLeastSignificantBits();
    }

    /**
     * Returns the name of the lock in the table. One that is too long becomes its beginning, a number sign, and its
     * SHA-256. No lock has such a name, because keys escape that sign. All versions share this rule.
     *
     * @param limit in bytes of UTF-8
     */
    String row(int limit) {
        byte[] bytes = lock.getBytes(StandardCharsets.UTF_8);
        if (bytes.length <= limit) {
            return lock;
        }
        String hash = "#" + HexFormat.of().formatHex(sha256(bytes));
        int end = limit - hash.length();
        while ((bytes[end] & 0xC0) == 0x80) { // within a character
            end--;
        }
        return new String(bytes, 0, end, StandardCharsets.UTF_8) + hash;
    }

    private static byte[] sha256(byte[] bytes) {
        try {
            return MessageDigest.getInstance("SHA-256").digest(bytes);
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("every JVM has SHA-256", e);
        }
    }
}

package dev.holdfast.jdbc;

import dev.holdfast.client.Quoting;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.Comparator;
import java.util.HexFormat;
import java.util.UUID;

/**
 * The lock name and fencing token with which guarded work began, and the table that stores the token. A fence does not
 * change if the process gets a newer token meanwhile.
 */
record Fence(String lockName, long token, FenceTable table) {

    /**
     * The order in which transactions lock fence rows, to prevent deadlocks. It must be the same in all library
     * versions.
     */
    static final Comparator<Fence> ROW_LOCKING_ORDER =
            Comparator.comparing(Fence::lockName).thenComparingLong(Fence::token);

    /** Returns the lock name for messages. It may contain a key, which is any text. */
    String quotedName() {
        return Quoting.quote(lockName);
    }

    /**
     * Returns the key of the PostgreSQL advisory lock that this holder's transactions take when their token is checked.
     * The next holder uses it to find and terminate their sessions. The key must be the same in all library versions.
     */
    long advisoryLockKey() {
        UUID hash = UUID.nameUUIDFromBytes(("holdfast " + token + " " + lockName).getBytes(StandardCharsets.UTF_8));
        return hash.getMostSignificantBits() ^ hash.getLeastSignificantBits();
    }

    /**
     * Returns the primary key of the lock's row in the fence table, which is normally the lock name. A name that
     * exceeds the limit is shortened to a prefix, {@code #}, and the name's SHA-256. That cannot collide with an
     * unshortened name, in which {@code #} precedes only a slot number and is escaped in keys. This rule must be the
     * same in all library versions.
     *
     * @param maxBytes the maximum length, in UTF-8 bytes
     */
    String rowKey(int maxBytes) {
        byte[] bytes = lockName.getBytes(StandardCharsets.UTF_8);
        if (bytes.length <= maxBytes) {
            return lockName;
        }
        String hash = "#" + HexFormat.of().formatHex(sha256(bytes));
        int end = maxBytes - hash.length();
        while ((bytes[end] & 0xC0) == 0x80) { // A UTF-8 continuation byte: do not cut a character in half.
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

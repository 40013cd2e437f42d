package dev.holdfast.client;

import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;

/** Turns the text that an application locks into a key that the sidecar accepts. */
final class Keys {

    /** The sidecar's limit, in characters of the form that it stores. */
    private static final int LONGEST = 256;

    private Keys() {}

    /**
     * Returns the text itself, or its hash if it is too long. The result must never change, because pods with different
     * versions of this client have to exclude each other.
     *
     * @throws HoldfastException if the text is empty
     */
    static String of(String text) {
        if (text.isEmpty()) {
            throw new HoldfastException("the key is empty; name what you lock, such as the id of an order", null);
        }
        byte[] bytes = text.getBytes(StandardCharsets.UTF_8);
        return storedLength(bytes) <= LONGEST
                ? new String(bytes, StandardCharsets.UTF_8)
                : "sha256:" + HexFormat.of().formatHex(sha256(bytes));
    }

    /** The sidecar percent-encodes spaces, percent signs, number signs, and every byte outside printable ASCII. */
    private static long storedLength(byte[] bytes) {
        long length = 0;
        for (byte each : bytes) {
            length += each > ' ' && each < 0x7f && each != '%' && each != '#' ? 1 : 3;
        }
        return length;
    }

    private static byte[] sha256(byte[] bytes) {
        try {
            return MessageDigest.getInstance("SHA-256").digest(bytes);
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("every Java must have SHA-256", e);
        }
    }

    /** Escapes the number sign, because {@link Lease#fence} puts one between a name and its slot. */
    static String fence(String lock, String key) {
        return lock + '/' + key.replace("%", "%25").replace("#", "%23");
    }
}

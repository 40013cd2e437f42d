package dev.holdfast.client;

import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;

/** Converts the application's key into the name that is sent to the sidecar, and into the name of its fence. */
final class KeyNames {

    /** The sidecar's limit on the length of a key, after percent-encoding. */
    private static final int MAX_ENCODED_KEY_LENGTH = 256;

    private KeyNames() {}

    /**
     * Returns the text itself, or its hash if it is too long. The result must never change, because pods with different
     * versions of this client have to exclude each other.
     *
     * @throws HoldfastException if the text is empty
     */
    static String hashIfTooLong(String text) {
        if (text.isEmpty()) {
            throw new HoldfastException("the key is empty; name what you lock, such as the id of an order", null);
        }
        byte[] bytes = text.getBytes(StandardCharsets.UTF_8);
        return percentEncodedLength(bytes) <= MAX_ENCODED_KEY_LENGTH
                ? new String(bytes, StandardCharsets.UTF_8)
                : "sha256:" + HexFormat.of().formatHex(sha256(bytes));
    }

    /**
     * Returns the length of a key as the sidecar stores it. The sidecar percent-encodes spaces, percent signs, number
     * signs, and every byte outside printable ASCII.
     */
    private static long percentEncodedLength(byte[] bytes) {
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

    /**
     * Returns the name under which a resource stores the key's fencing tokens. It escapes {@code #} in the key, because
     * {@link Lease#fence} appends {@code #} and the slot number to this name.
     */
    static String fenceName(String lock, String key) {
        return lock + '/' + key.replace("%", "%25").replace("#", "%23");
    }
}

package dev.holdfast.sidecar.http;

import dev.holdfast.sidecar.mutex.Key;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;

/**
 * A 128-bit hash of a lock name, a key, and a request id or Dapr owner name, which together may take kilobytes. It is
 * stored with saved leases, which another sidecar version may resume, so the computation must not change.
 */
record CallerDigest(long highBits, long lowBits) {

    private static final HexFormat HEX = HexFormat.of();

    static CallerDigest of(String lock, Key key, String name) {
        // The length prefix marks where the name ends, because both the name and the key may contain slashes.
        String all = lock + '/' + name.length() + '/' + name + key.text();
        try {
            return parse(
                    HEX.formatHex(MessageDigest.getInstance("SHA-256").digest(all.getBytes(StandardCharsets.UTF_8))));
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("every Java has SHA-256", e);
        }
    }

    /** Parses the hexadecimal form that {@link #toHex} returns. */
    static CallerDigest parse(String text) {
        return new CallerDigest(
                HexFormat.fromHexDigitsToLong(text, 0, 16), HexFormat.fromHexDigitsToLong(text, 16, 32));
    }

    String toHex() {
        return HEX.toHexDigits(highBits) + HEX.toHexDigits(lowBits);
    }
}

package dev.holdfast.sidecar.http.keys;

import dev.holdfast.sidecar.mutex.Key;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;

/**
 * Identifies the caller that acquired a key, as a 128-bit hash of the lock name, the key, and the request id or Dapr
 * owner name. Those values themselves may take kilobytes. The computation must not change, because the hash is saved
 * with the lease, and another sidecar version may resume that lease.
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

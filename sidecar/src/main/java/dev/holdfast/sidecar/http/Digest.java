package dev.holdfast.sidecar.http;

import dev.holdfast.sidecar.mutex.Key;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;

/**
 * 128 bits of a digest of a lock, a key and a name that the caller chose, which together may take kilobytes. Keys are
 * saved with it, and another version of the sidecar may resume them. So the computation must not change.
 */
record Digest(long high, long low) {

    private static final HexFormat HEX = HexFormat.of();

    static Digest of(String lock, Key key, String name) {
        // The key and the name may contain slashes, so the length says where the name ends.
        String all = lock + '/' + name.length() + '/' + name + key.text();
        try {
            return parse(
                    HEX.formatHex(MessageDigest.getInstance("SHA-256").digest(all.getBytes(StandardCharsets.UTF_8))));
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("every Java has SHA-256", e);
        }
    }

    /** Reads the result of {@link #text}. */
    static Digest parse(String text) {
        return new Digest(HexFormat.fromHexDigitsToLong(text, 0, 16), HexFormat.fromHexDigitsToLong(text, 16, 32));
    }

    String text() {
        return HEX.toHexDigits(high) + HEX.toHexDigits(low);
    }
}

package dev.holdfast.sidecar.mutex;

import java.net.URLDecoder;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;

/**
 * A key of a Mutex lock, which can be any non-empty text.
 *
 * @param text the key as the application sent it. A key that is too long is replaced by {@code sha256:} and its hash in
 *     hex, as in the Java client
 */
public record Key(String text) {

    /** The maximum length of a key's percent-encoded form. A longer key is replaced by its hash. */
    private static final int MAX_ENCODED_LENGTH = 256;

    private static final HexFormat HEX = HexFormat.of().withUpperCase();

    /**
     * Validates the key, and replaces it by its hash if it is too long.
     *
     * @throws BadRequestException if the key is empty or not valid Unicode. The message says what is allowed
     */
    public Key {
        requireUnicode("the key", text);
        if (text.isEmpty()) {
            throw new BadRequestException("the key is empty; name what you lock, such as the id of an order");
        }
        if (encoded(text).length() > MAX_ENCODED_LENGTH) {
            text = "sha256:" + sha256(text);
        }
    }

    private static String sha256(String text) {
        try {
            return HexFormat.of()
                    .formatHex(MessageDigest.getInstance("SHA-256").digest(text.getBytes(StandardCharsets.UTF_8)));
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("every Java platform has SHA-256", e);
        }
    }

    /**
     * Rejects text with an unpaired surrogate. UTF-8 cannot encode one, so different texts would get the same name in
     * Redis.
     *
     * @param what describes the text at the start of the error message
     * @throws BadRequestException if the text contains an unpaired surrogate
     */
    public static void requireUnicode(String what, String text) {
        for (int i = 0; i < text.length(); i += Character.charCount(text.codePointAt(i))) {
            if (Character.getType(text.codePointAt(i)) == Character.SURROGATE) {
                throw new BadRequestException(what + " is not UTF-8, because it contains half of a surrogate pair;"
                        + " send whole characters, or encode binary data as hexadecimal digits");
            }
        }
    }

    /** Decodes a key from its percent-encoded form. */
    static Key fromEncoded(String encoded) {
        // Escape plus signs first, because URLDecoder is meant for HTML forms and would turn them into spaces.
        return new Key(URLDecoder.decode(encoded.replace("+", "%2B"), StandardCharsets.UTF_8));
    }

    /**
     * The percent-encoded key, as it appears in names in Redis. All bytes outside printable ASCII are encoded, as are
     * space, {@code %} and {@code #}. In those names, {@code #} separates the key from the slot number.
     */
    String encoded() {
        return encoded(text);
    }

    private static String encoded(String text) {
        StringBuilder encoded = new StringBuilder(text.length());
        for (byte each : text.getBytes(StandardCharsets.UTF_8)) {
            if (each > ' ' && each < 0x7f && each != '%' && each != '#') {
                encoded.append((char) each);
            } else {
                encoded.append('%').append(HEX.toHexDigits(each));
            }
        }
        return encoded.toString();
    }
}

package dev.holdfast.sidecar.mutex;

import dev.holdfast.sidecar.request.BadRequestException;
import java.net.URLDecoder;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;

/**
 * A key of a Mutex lock. It can be any text.
 *
 * @param text as the application wrote it. A long one becomes {@code sha256:} and its hash in hex, as in the Java client
 */
public record Key(String text) {

    /**
     * In characters of the stored form, which is percent-encoded like a URL. It encodes every byte outside printable
     * ASCII, and spaces, percent signs and number signs. In a name on the nodes, a number sign begins the slot.
     */
    private static final int LONGEST = 256;

    private static final HexFormat HEX = HexFormat.of().withUpperCase();

    /**
     * Checks the text.
     *
     * @throws BadRequestException if the key is empty or not Unicode. The message says what is allowed
     */
    public Key {
        requireUnicode("the key", text);
        if (text.isEmpty()) {
            throw new BadRequestException("the key is empty; name what you lock, such as the id of an order");
        }
        if (stored(text).length() > LONGEST) {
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
     * Refuses half of a surrogate pair. UTF-8 has no bytes for it, so different texts would become the same name.
     *
     * @param what begins the message
     * @throws BadRequestException if the text contains one
     */
    public static void requireUnicode(String what, String text) {
        for (int i = 0; i < text.length(); i += Character.charCount(text.codePointAt(i))) {
            if (Character.getType(text.codePointAt(i)) == Character.SURROGATE) {
                throw new BadRequestException(what + " is not UTF-8, because it contains half of a surrogate pair;"
                        + " send whole characters, or encode binary data as hexadecimal digits");
            }
        }
    }

    /** The key whose percent-encoded form this is. */
    static Key ofStored(String stored) {
        // The decoder is meant for forms, in which a plus sign stands for a space.
        return new Key(URLDecoder.decode(stored.replace("+", "%2B"), StandardCharsets.UTF_8));
    }

    /** The percent-encoded key, as names on the nodes contain it. */
    String stored() {
        return stored(text);
    }

    private static String stored(String text) {
        StringBuilder stored = new StringBuilder(text.length());
        for (byte each : text.getBytes(StandardCharsets.UTF_8)) {
            if (each > ' ' && each < 0x7f && each != '%' && each != '#') {
                stored.append((char) each);
            } else {
                stored.append('%').append(HEX.toHexDigits(each));
            }
        }
        return stored.toString();
    }
}

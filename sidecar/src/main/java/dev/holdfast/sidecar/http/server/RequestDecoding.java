package dev.holdfast.sidecar.http.server;

import dev.holdfast.sidecar.mutex.BadRequestException;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.json.DecodeException;
import io.vertx.core.json.JsonObject;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;
import java.util.HexFormat;
import java.util.Optional;

/**
 * Decodes path segments and request bodies strictly. Invalid UTF-8 is rejected, because a lenient decoder would map
 * different keys to the same string. Invalid input causes a {@link BadRequestException} that says what to send.
 */
public final class RequestDecoding {

    /** The maximum number of characters of an invalid body that the error message quotes. */
    private static final int MAX_QUOTED_BODY_CHARS = 60;

    private RequestDecoding() {}

    /**
     * Percent-decodes a path segment as UTF-8. Raw non-ASCII bytes are treated like their percent-encoded form.
     *
     * @param name the name of the path parameter, for the error message
     * @param raw the raw segment with one character per byte, as Netty reads the request line
     */
    static String decodePathSegment(String name, String raw) {
        if (isUnescapedAscii(raw)) {
            return raw;
        }
        ByteBuffer bytes = ByteBuffer.allocate(raw.length());
        int next = 0;
        while (next < raw.length()) {
            boolean isEscape = raw.charAt(next) == '%';
            bytes.put((byte) (isEscape ? parseEscapedByte(name, raw, next + 1) : raw.charAt(next)));
            next += isEscape ? 3 : 1;
        }
        return decodeUtf8(bytes.flip())
                .orElseThrow(() -> new BadRequestException("the " + name
                        + " is not UTF-8; percent-encode its UTF-8 bytes, for example ä as %C3%A4 and not as %E4"));
    }

    private static boolean isUnescapedAscii(String raw) {
        for (int i = 0; i < raw.length(); i++) {
            if (raw.charAt(i) == '%' || raw.charAt(i) > 0x7f) {
                return false;
            }
        }
        return true;
    }

    private static int parseEscapedByte(String name, String raw, int from) {
        if (from + 2 > raw.length()
                || !HexFormat.isHexDigit(raw.charAt(from))
                || !HexFormat.isHexDigit(raw.charAt(from + 1))) {
            throw new BadRequestException("the " + name
                    + " has a percent sign without two hexadecimal digits after it; write a percent sign as %25");
        }
        return HexFormat.fromHexDigits(raw, from, from + 2);
    }

    /**
     * Parses a body as a JSON object. An empty, blank or {@code null} body gives an empty object, because a Go client
     * from OpenAPI Generator sends {@code null} when an optional body is not set.
     *
     * @param example a valid body, for the error message
     */
    public static JsonObject parseJsonObject(Buffer body, String example) {
        if (body.length() == 0) {
            return new JsonObject();
        }
        String text = decodeBody(body).replace("\uFEFF", "").strip();
        try {
            return text.isEmpty() || text.equals("null")
                    ? new JsonObject()
                    : BadRequestException.wrapValidation(body::toJsonObject);
        } catch (DecodeException | ClassCastException e) {
            // Quote the body in the error. A shell may have stripped its quotes, and the user has no other way to see
            // that.
            String shown = text.codePointCount(0, text.length()) > MAX_QUOTED_BODY_CHARS
                    ? text.substring(0, text.offsetByCodePoints(0, MAX_QUOTED_BODY_CHARS)) + "…"
                    : text;
            throw new BadRequestException(
                    "the body is not a JSON object, but " + shown + "; send for example " + example, e);
        }
    }

    /**
     * Decodes a body as UTF-8, or as UTF-16 if it begins with a UTF-16 byte order mark. Windows saves files that way,
     * and the JSON parser accepts them too.
     */
    private static String decodeBody(Buffer body) {
        int mark = body.length() < 2 ? 0 : body.getUnsignedShort(0);
        if (mark == 0xFEFF || mark == 0xFFFE) {
            return body.toString(StandardCharsets.UTF_16);
        }
        return decodeUtf8(ByteBuffer.wrap(body.getBytes()))
                .orElseThrow(() -> new BadRequestException("the body is not UTF-8; encode the JSON as UTF-8"));
    }

    private static Optional<String> decodeUtf8(ByteBuffer bytes) {
        try {
            return Optional.of(StandardCharsets.UTF_8.newDecoder().decode(bytes).toString());
        } catch (CharacterCodingException _) {
            return Optional.empty();
        }
    }
}

package dev.holdfast.sidecar.http.keys;

import dev.holdfast.sidecar.http.server.Call;
import dev.holdfast.sidecar.http.server.RequestDecoding;
import dev.holdfast.sidecar.http.server.RequestParams;
import dev.holdfast.sidecar.mutex.BadRequestException;
import dev.holdfast.sidecar.mutex.Key;
import io.vertx.core.json.JsonObject;
import java.time.Duration;
import java.util.Optional;
import java.util.regex.Pattern;

/**
 * The request body of Dapr's lock API. Dapr parses it as Protobuf JSON, where each field has a camelCase and a
 * snake_case name, and an integer may be quoted or have an exponent or a zero fraction. Invalid input causes a
 * {@link BadRequestException} that says what is allowed.
 */
record DaprBody(JsonObject json) {

    private static final String EXAMPLE_BODY =
            "{\"resourceId\":\"order-7\",\"lockOwner\":\"me\",\"expiryInSeconds\":60}";
    private static final Pattern NUMBER_PATTERN = Pattern.compile("\\d+(\\.\\d+)?([eE][-+]?\\d+)?");

    static DaprBody of(Call call) {
        return new DaprBody(RequestDecoding.parseJsonObject(call.body(), EXAMPLE_BODY));
    }

    Key key() {
        return new Key(requiredString("resourceId", "resource_id"));
    }

    String owner() {
        return requiredString("lockOwner", "lock_owner");
    }

    /**
     * Parses {@code expiryInSeconds}. A value above {@code maxHold} is rejected, because Dapr's response cannot report
     * a shortened expiry.
     */
    Duration expiry(Optional<Duration> maxHold) {
        Object value = requiredValue("expiryInSeconds", "expiry_in_seconds");
        double seconds = switch (value) {
            case Number number -> number.doubleValue();
            case String text when NUMBER_PATTERN.matcher(text).matches() -> Double.parseDouble(text);
            default -> 0;
        };
        if (seconds < 1 || seconds > Integer.MAX_VALUE || seconds != Math.rint(seconds)) {
            throw new BadRequestException("expiryInSeconds is " + RequestParams.describeValue(value)
                    + "; give a whole number from 1 to " + Integer.MAX_VALUE);
        }
        Duration expiry = Duration.ofSeconds((long) seconds);
        if (maxHold.isPresent() && expiry.compareTo(maxHold.get()) > 0) {
            throw new BadRequestException("expiryInSeconds is " + expiry.toSeconds()
                    + ", above the lock's maxHold; give at most "
                    + maxHold.get().toSeconds() + ", or raise maxHold");
        }
        return expiry;
    }

    private String requiredString(String name, String protoName) {
        Object value = requiredValue(name, protoName);
        if (!(value instanceof String text)) {
            throw new BadRequestException(name + " is " + value + "; give a text in quotes");
        }
        if (text.isEmpty()) {
            throw new BadRequestException(name + " is empty; give a text");
        }
        Key.requireUnicode(name, text);
        return text;
    }

    private Object requiredValue(String name, String protoName) {
        Object value = json.getValue(name);
        Object other = json.getValue(protoName);
        if (value != null) {
            return value;
        }
        if (other != null) {
            return other;
        }
        throw new BadRequestException(
                name + " is missing from the fields " + json.fieldNames() + "; send for example " + EXAMPLE_BODY);
    }
}

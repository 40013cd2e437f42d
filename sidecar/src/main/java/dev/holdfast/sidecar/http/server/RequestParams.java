package dev.holdfast.sidecar.http.server;

import dev.holdfast.contract.DurationText;
import dev.holdfast.redlock.internal.protocol.LeaseTiming;
import dev.holdfast.sidecar.mutex.BadRequestException;
import io.vertx.core.MultiMap;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.regex.Pattern;

/**
 * Typed access to the query parameters or the JSON body fields of a request. Invalid input causes a
 * {@link BadRequestException} that says what is allowed. Unknown names are rejected too, because a request with a
 * misspelled field would otherwise run with defaults.
 */
public final class RequestParams {

    public static final Duration MIN_DURATION = Duration.ofMillis(1);
    public static final Duration MAX_WAIT = Duration.ofMinutes(5);
    public static final Duration MAX_STAND_DOWN = Duration.ofDays(1);

    /**
     * Matches a duration in the form {@code H:MM:SS}, as Python prints a {@code timedelta} and .NET a {@code TimeSpan}.
     */
    private static final Pattern HOURS_MINUTES_SECONDS_PATTERN =
            Pattern.compile("^(\\d{1,2}):([0-5]\\d):([0-5]\\d(?:\\.\\d{1,9})?)$");

    private final JsonObject values;

    private RequestParams(JsonObject values, String kind, List<String> allowedNames) {
        this.values = values;
        for (String name : values.fieldNames()) {
            if (!allowedNames.contains(name)) {
                throw new BadRequestException("unknown " + kind + " \"" + name + "\"; known: "
                        + (allowedNames.isEmpty() ? "none" : String.join(", ", allowedNames)));
            }
        }
    }

    /**
     * Parses the query parameters, and rejects unknown or repeated ones.
     *
     * @param allowedNames all parameters that the route accepts
     */
    public static RequestParams parseQuery(Call call, String... allowedNames) {
        JsonObject values = new JsonObject();
        if (call.request().query() != null) {
            MultiMap query = call.query();
            for (String name : query.names()) {
                if (query.getAll(name).size() > 1) {
                    throw new BadRequestException("query parameter " + name + " is given twice; give it once");
                }
                values.put(name, query.get(name));
            }
        }
        return new RequestParams(values, "query parameter", List.of(allowedNames));
    }

    /**
     * Parses the body as a JSON object, and rejects unknown fields. A missing body counts as an empty object.
     *
     * @param example a valid body, for the error message
     * @param allowedNames all fields that the route accepts
     */
    public static RequestParams parseBody(Call call, String example, String... allowedNames) {
        return new RequestParams(RequestDecoding.parseJsonObject(call.body(), example), "field", List.of(allowedNames));
    }

    public Optional<String> optionalString(String name) {
        Object value = values.getValue(name);
        return switch (value) {
            case null -> Optional.empty();
            case String text -> Optional.of(text);
            default -> throw new BadRequestException(name + " is " + value + "; give a text in quotes");
        };
    }

    /** Returns a required field that is a list of strings. */
    public List<String> requiredStrings(String name) {
        if (values.getValue(name) instanceof JsonArray list && list.stream().allMatch(String.class::isInstance)) {
            return list.stream().map(String.class::cast).toList();
        }
        throw new BadRequestException(name + " must be a list of texts, such as [\"a\",\"b\"]");
    }

    /**
     * Returns a required field that is a list of JSON objects.
     *
     * @param allowedNames all fields that each object may have
     */
    public List<RequestParams> requiredObjects(String name, String... allowedNames) {
        if (values.getValue(name) instanceof JsonArray list && list.stream().allMatch(JsonObject.class::isInstance)) {
            List<String> fields = List.of(allowedNames);
            return list.stream()
                    .map(each -> new RequestParams((JsonObject) each, "field", fields))
                    .toList();
        }
        throw new BadRequestException(
                name + " must be a list of objects with the fields " + String.join(", ", allowedNames));
    }

    /**
     * Returns an optional integer. It also accepts {@code 7.0}, from languages without an integer type, and
     * {@code "7"}, from Protobuf and shell scripts.
     */
    public Optional<Long> optionalLong(String name) {
        Object value = values.getValue(name);
        return switch (value) {
            case null -> Optional.empty();
            case Integer number -> Optional.of(number.longValue());
            case Long number -> Optional.of(number);
            case Double number
            when number == Math.rint(number) && Math.abs(number) < 0x1p53 -> Optional.of(number.longValue());
            case String text when text.matches("\\d{1,18}") -> Optional.of(Long.parseLong(text));
            default -> throw new BadRequestException(name + " is " + describeValue(value) + "; give a whole number");
        };
    }

    /**
     * Returns an optional boolean. It ignores case and accepts 1 and 0, because Python and C# write {@code True} in a
     * query, R writes {@code TRUE}, and PHP and Perl write {@code 1}.
     */
    public Optional<Boolean> optionalBoolean(String name) {
        return Optional.ofNullable(values.getValue(name))
                .map(value -> switch (value.toString().toLowerCase(Locale.ROOT)) {
                    case "true", "1" -> true;
                    case "false", "0" -> false;
                    default -> throw new BadRequestException(name + " is \"" + value + "\"; allowed: true, false");
                });
    }

    /** Formats a value for an error message, so that a string can be told apart from a number. */
    public static String describeValue(Object value) {
        return value instanceof String text ? "the text \"" + text + "\"" : value.toString();
    }

    /**
     * Returns the optional field {@code leaseDuration}. If it is too long, the error message explains how to hold a key
     * for longer.
     */
    public Optional<Duration> leaseDuration(Duration max) {
        return optionalDuration(
                "leaseDuration",
                LeaseTiming.MIN_LEASE,
                max,
                ". No lease exceeds the maxLeaseDuration of the lock or its node set. To hold a key for longer, renew its lease in time"
                        + " with POST /v1/leases/{leaseId}/renew, or acquire it with \"autoRenew\":true. Otherwise raise the"
                        + " lock's spec.maxLeaseDuration, which defaults to its leaseDuration");
    }

    public Optional<Duration> optionalDuration(String name, Duration min, Duration max) {
        return optionalDuration(name, min, max, "");
    }

    /**
     * Returns an optional duration, and checks that it is within the range.
     *
     * @param tooLongHint a hint that is appended to the error message if the duration exceeds the maximum
     */
    private Optional<Duration> optionalDuration(String name, Duration min, Duration max, String tooLongHint) {
        Object value = values.getValue(name);
        if (value == null) {
            return Optional.empty();
        }
        Duration duration;
        try {
            duration = DurationText.parse(
                    HOURS_MINUTES_SECONDS_PATTERN.matcher(String.valueOf(value)).replaceFirst("$1h$2m$3s"));
        } catch (IllegalArgumentException e) {
            throw new BadRequestException(name + ": " + e.getMessage(), e);
        }
        boolean isTooLong = duration.compareTo(max) > 0;
        if (isTooLong || duration.compareTo(min) < 0) {
            String maxText = max.toMillisPart() == 0 ? max.toSeconds() + "s" : max.toMillis() + "ms";
            throw new BadRequestException(name + " is " + value + "; allowed: " + min.toMillis() + "ms to " + maxText
                    + (isTooLong ? tooLongHint : ""));
        }
        return Optional.of(duration);
    }
}

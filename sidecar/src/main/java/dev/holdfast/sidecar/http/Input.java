package dev.holdfast.sidecar.http;

import dev.holdfast.contract.DurationText;
import dev.holdfast.redlock.LeaseTiming;
import dev.holdfast.sidecar.request.BadRequestException;
import io.vertx.core.MultiMap;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.regex.Pattern;

/**
 * The query parameters of a call, or the fields of its body. Each mistake causes a {@link BadRequestException}
 * that says what is allowed. An unknown name is a mistake too. Otherwise a call with a misspelt field would run with
 * defaults.
 */
final class Input {

    static final Duration SHORTEST = Duration.ofMillis(1);
    static final Duration LONGEST_WAIT = Duration.ofMinutes(5);

    /** How Python prints a {@code timedelta}, and .NET a {@code TimeSpan}. */
    private static final Pattern CLOCK_TIME = Pattern.compile("^(\\d{1,2}):([0-5]\\d):([0-5]\\d(?:\\.\\d{1,9})?)$");

    private final JsonObject values;

    private Input(JsonObject values, String kind, List<String> known) {
        this.values = values;
        for (String name : values.fieldNames()) {
            if (!known.contains(name)) {
                throw new BadRequestException("unknown " + kind + " \"" + name + "\"; known: "
                        + (known.isEmpty() ? "none" : String.join(", ", known)));
            }
        }
    }

    /** @param known all parameters that the call takes */
    static Input ofQuery(Call call, String... known) {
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
        return new Input(values, "query parameter", List.of(known));
    }

    /**
     * The fields of a JSON object; none if there is no body.
     *
     * @param example a valid body, for the error message
     * @param known all fields that the call takes
     */
    static Input ofBody(Call call, String example, String... known) {
        return new Input(Decoding.object(call.body(), example), "field", List.of(known));
    }

    Optional<String> text(String name) {
        Object value = values.getValue(name);
        return switch (value) {
            case null -> Optional.empty();
            case String text -> Optional.of(text);
            default -> throw new BadRequestException(name + " is " + value + "; give a text in quotes");
        };
    }

    /** A list that the call needs. */
    List<String> texts(String name) {
        if (values.getValue(name) instanceof JsonArray list && list.stream().allMatch(String.class::isInstance)) {
            return list.stream().map(String.class::cast).toList();
        }
        throw new BadRequestException(name + " must be a list of texts, such as [\"a\",\"b\"]");
    }

    /**
     * A list of objects that the call needs.
     *
     * @param known all fields that each object may have
     */
    List<Input> objects(String name, String... known) {
        if (values.getValue(name) instanceof JsonArray list && list.stream().allMatch(JsonObject.class::isInstance)) {
            List<String> fields = List.of(known);
            return list.stream()
                    .map(each -> new Input((JsonObject) each, "field", fields))
                    .toList();
        }
        throw new BadRequestException(name + " must be a list of objects with the fields " + String.join(", ", known));
    }

    /** Also {@code 7.0}, as languages without integers write it, and {@code "7"}, as protobuf and shell scripts do. */
    Optional<Long> number(String name) {
        Object value = values.getValue(name);
        return switch (value) {
            case null -> Optional.empty();
            case Integer number -> Optional.of(number.longValue());
            case Long number -> Optional.of(number);
            case Double number
            when number == Math.rint(number) && Math.abs(number) < 0x1p53 -> Optional.of(number.longValue());
            case String text when text.matches("\\d{1,18}") -> Optional.of(Long.parseLong(text));
            default -> throw new BadRequestException(name + " is " + shown(value) + "; give a whole number");
        };
    }

    /** Python and C# write {@code True} into a query, R writes {@code TRUE}, and PHP and Perl write {@code 1}. */
    Optional<Boolean> truth(String name) {
        return Optional.ofNullable(values.getValue(name))
                .map(value -> switch (value.toString().toLowerCase(Locale.ROOT)) {
                    case "true", "1" -> true;
                    case "false", "0" -> false;
                    default -> throw new BadRequestException(name + " is \"" + value + "\"; allowed: true, false");
                });
    }

    /** Shows whether a value has quotes. */
    static String shown(Object value) {
        return value instanceof String text ? "the text \"" + text + "\"" : value.toString();
    }

    /** The field {@code leaseDuration}. A caller that asks for too much learns how to hold a key for that long. */
    Optional<Duration> leaseDuration(Duration most) {
        return duration(
                "leaseDuration",
                LeaseTiming.SHORTEST,
                most,
                ". No lease exceeds the maxLeaseDuration of the lock or its node set. To hold a key for longer, renew its lease in time"
                        + " with POST /v1/leases/{leaseId}/renew, or acquire it with \"autoRenew\":true");
    }

    Optional<Duration> duration(String name, Duration least, Duration most) {
        return duration(name, least, most, "");
    }

    /** @param ifTooLong ends the message about a duration above {@code most} */
    private Optional<Duration> duration(String name, Duration least, Duration most, String ifTooLong) {
        Object value = values.getValue(name);
        if (value == null) {
            return Optional.empty();
        }
        Duration duration;
        try {
            duration =
                    DurationText.parse(CLOCK_TIME.matcher(String.valueOf(value)).replaceFirst("$1h$2m$3s"));
        } catch (IllegalArgumentException e) {
            throw new BadRequestException(name + ": " + e.getMessage(), e);
        }
        boolean isTooLong = duration.compareTo(most) > 0;
        if (isTooLong || duration.compareTo(least) < 0) {
            String longest = most.toMillisPart() == 0 ? most.toSeconds() + "s" : most.toMillis() + "ms";
            throw new BadRequestException(name + " is " + value + "; allowed: " + least.toMillis() + "ms to " + longest
                    + (isTooLong ? ifTooLong : ""));
        }
        return Optional.of(duration);
    }
}

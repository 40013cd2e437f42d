package dev.holdfast.contract;

import java.math.BigDecimal;
import java.math.BigInteger;
import java.time.Duration;
import java.time.format.DateTimeParseException;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Parses and formats durations in the notation of Go and Kubernetes, such as {@code 250ms}, {@code 1.5s} or
 * {@code 1h0m30s}.
 */
public final class DurationText {

    /**
     * The regular expression for the durations that {@link #ofResource} accepts, for use in the API server's validation
     * rules.
     */
    public static final String RESOURCE_PATTERN = "^(0|(([0-9]+[.]?[0-9]*|[.][0-9]+)(ns|us|µs|ms|s|m|h))+)$";

    /** Matches one component of a duration: a number with at least one digit, followed by its unit. */
    private static final Pattern COMPONENT_PATTERN = Pattern.compile("(?=\\.?\\d)((\\d*)(?:\\.\\d*)?)(\\p{L}*)");

    private static final Pattern INVISIBLE_CHARACTER_PATTERN = Pattern.compile("[\\s\\p{Z}\\p{Cf}]");

    /**
     * The maximum number of digits before a decimal point. It is limited because parsing a number takes quadratic time.
     */
    private static final int MAX_INTEGER_DIGITS = 12;

    /** The maximum length of a duration in a custom resource. */
    private static final int MAX_RESOURCE_DURATION_CHARS = 64;

    private static final BigInteger NANOS_PER_SECOND = BigInteger.valueOf(1_000_000_000);

    /** The Greek letter mu (U+03BC). Go writes microseconds with the micro sign (U+00B5), but parses both. */
    private static final String GREEK_MU = "\u03bc";

    private static final Map<String, Duration> DURATION_BY_UNIT_SUFFIX = Map.of(
            "h", Duration.ofHours(1),
            "m", Duration.ofMinutes(1),
            "s", Duration.ofSeconds(1),
            "ms", Duration.ofMillis(1),
            "us", Duration.ofNanos(1000),
            "\u00b5s", Duration.ofNanos(1000),
            "\u03bcs", Duration.ofNanos(1000),
            "ns", Duration.ofNanos(1));

    private DurationText() {}

    /**
     * Parses a duration from an HTTP request or a lock file. ISO 8601 is accepted too, such as {@code PT10S}. Fractions
     * of a nanosecond are truncated.
     *
     * @throws IllegalArgumentException if the text is not a duration. The message says why, and gives valid examples
     */
    public static Duration parse(String text) {
        if (text.startsWith("P") || text.startsWith("p")) {
            return parseIso(text);
        }
        BigInteger[] seconds = parseNanos(text, MAX_INTEGER_DIGITS).divideAndRemainder(NANOS_PER_SECOND);
        if (seconds[0].bitLength() >= Long.SIZE) {
            throw invalidDuration(text, "it is too long");
        }
        return Duration.ofSeconds(seconds[0].longValue(), seconds[1].longValue());
    }

    /**
     * Parses a duration from a custom resource, as strictly as the API server does. The result is truncated to
     * milliseconds, which is the precision of lock files.
     *
     * @return empty if the text is not a duration, has a sign, or exceeds Go's maximum of 292 years
     */
    public static Optional<Duration> ofResource(String text) {
        if (text.length() > MAX_RESOURCE_DURATION_CHARS || text.startsWith("+") || text.contains(GREEK_MU)) {
            return Optional.empty();
        }
        try {
            return Optional.of(Duration.ofMillis(
                    parseNanos(text, MAX_RESOURCE_DURATION_CHARS).longValueExact() / 1_000_000));
        } catch (IllegalArgumentException | ArithmeticException _) {
            return Optional.empty();
        }
    }

    /** Parses a sequence of numbers with units, and returns their sum in nanoseconds. */
    private static BigInteger parseNanos(String text, int maxIntegerDigits) {
        if (text.equals("0")) {
            return BigInteger.ZERO;
        }
        Matcher part = COMPONENT_PATTERN.matcher(text);
        BigDecimal sum = BigDecimal.ZERO;
        int next = text.startsWith("+") ? 1 : 0;
        do {
            if (!part.region(next, text.length()).lookingAt()) {
                throw invalidDuration(text, "it must consist of numbers with units");
            }
            Duration unit = parseUnit(part.group(3), text);
            if (part.group(2).length() > maxIntegerDigits) {
                throw invalidDuration(text, "a number has more than " + maxIntegerDigits + " digits");
            }
            sum = sum.add(new BigDecimal(part.group(1)).multiply(BigDecimal.valueOf(unit.toNanos())));
            next = part.end();
        } while (next < text.length());
        return sum.toBigInteger();
    }

    private static Duration parseUnit(String name, String text) {
        Duration unit = DURATION_BY_UNIT_SUFFIX.get(name);
        if (unit == null) {
            throw invalidDuration(
                    text,
                    name.isEmpty()
                            ? "a number lacks its unit"
                            : "\"" + name + "\" is none of the units h, m, s, ms, us and ns");
        }
        return unit;
    }

    private static Duration parseIso(String text) {
        try {
            return Duration.parse(text);
        } catch (DateTimeParseException _) {
            throw invalidDuration(text, "it does not follow ISO 8601, as PT1M30S does");
        }
    }

    /**
     * Creates the exception for an invalid duration.
     *
     * @param defaultCause the cause to report, unless the text has a more obvious one
     */
    private static IllegalArgumentException invalidDuration(String text, String defaultCause) {
        String cause;
        if (text.isEmpty()) {
            cause = "it is empty";
        } else if (INVISIBLE_CHARACTER_PATTERN.matcher(text).find()) {
            cause = "it contains a space, a line break or an invisible character";
        } else if (text.startsWith("-")) {
            cause = "it is negative";
        } else {
            cause = text.contains(",") ? "it contains a comma" : defaultCause;
        }
        return new IllegalArgumentException("\"" + text + "\" is not a duration, because " + cause
                + "; write for example 250ms, 1.5s, 10s or 1m30s");
    }

    /**
     * Formats a duration as integers with units in descending order, such as {@code 1m30s}. Both {@link #ofResource} and the CRDs'
     * rules accept that form.
     */
    public static String format(Duration duration) {
        if (duration.isZero()) {
            return "0s";
        }
        var text = new StringBuilder();
        appendIfPositive(text, duration.toHours(), "h");
        appendIfPositive(text, duration.toMinutesPart(), "m");
        appendIfPositive(text, duration.toSecondsPart(), "s");
        appendIfPositive(text, duration.toMillisPart(), "ms");
        return text.toString();
    }

    private static void appendIfPositive(StringBuilder text, long amount, String unit) {
        if (amount > 0) {
            text.append(amount).append(unit);
        }
    }
}

package dev.holdfast.logging;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonGenerator;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.io.UncheckedIOException;
import java.math.BigInteger;
import java.time.Instant;
import java.time.format.DateTimeFormatter;
import java.time.format.DateTimeFormatterBuilder;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.slf4j.event.Level;

/**
 * One log event, which can be formatted as JSON or as text.
 *
 * @param fields the event's key-value pairs in the order in which they were added, followed by those of the MDC
 */
record LogEvent(
        Instant time,
        Level level,
        String logger,
        String message,
        Map<String, @Nullable Object> fields,
        @Nullable Throwable exception) {

    private static final Set<String> RESERVED_FIELD_NAMES = Set.of("time", "level", "logger", "message", "exception");
    private static final JsonFactory JSON_FACTORY = new JsonFactory();

    /** Matches a value that the text format can show without quotes. */
    private static final Pattern BARE_VALUE = Pattern.compile("[^\\p{C}\\p{Z}\"=\\\\]+");

    /** Formats timestamps as RFC 3339, in UTC, with millisecond precision. */
    private static final DateTimeFormatter TIMESTAMP_FORMAT =
            new DateTimeFormatterBuilder().appendInstant(3).toFormatter();

    /**
     * Formats the event as one JSON object with {@code time}, {@code level}, {@code logger}, {@code message}, the
     * event's own fields, and {@code exception}, in that order.
     */
    String toJson() {
        StringWriter text = new StringWriter(256);
        try (JsonGenerator generator = JSON_FACTORY.createGenerator(text)) {
            generator.writeStartObject();
            generator.writeStringField("time", TIMESTAMP_FORMAT.format(time));
            generator.writeStringField("level", level.toString());
            generator.writeStringField("logger", logger);
            generator.writeStringField("message", message);
            for (Map.Entry<String, @Nullable Object> field : fields.entrySet()) {
                // Append an underscore to a reserved name, to avoid duplicate JSON keys.
                generator.writeFieldName(
                        RESERVED_FIELD_NAMES.contains(field.getKey()) ? field.getKey() + "_" : field.getKey());
                writeValue(generator, field.getValue());
            }
            if (exception != null) {
                generator.writeStringField("exception", stackTrace(exception));
            }
            generator.writeEndObject();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return VisibleText.escape(text.toString());
    }

    private static void writeValue(JsonGenerator generator, @Nullable Object value) throws IOException {
        switch (value) {
            case null -> generator.writeNull();
            case Boolean truth -> generator.writeBoolean(truth);
            case Integer number -> generator.writeNumber(number);
            case Long number -> generator.writeNumber(number);
            case BigInteger number -> generator.writeNumber(number);
            case Double number when Double.isFinite(number) -> generator.writeNumber(number);
            case Iterable<?> elements -> {
                generator.writeStartArray();
                for (Object element : elements) {
                    writeValue(generator, element);
                }
                generator.writeEndArray();
            }
            default -> generator.writeString(value.toString());
        }
    }

    /**
     * Formats the event as a human-readable line, such as
     * {@code 2026-11-24T01:02:03.004Z INFO election: leading lock=payments}. A stack trace follows on separate lines.
     * Line breaks and invisible characters are escaped, and a value that is not a single word is a JSON string.
     */
    String toText() {
        StringBuilder text = new StringBuilder(TIMESTAMP_FORMAT.format(time))
                .append(' ')
                .append(level)
                .append(' ')
                .append(logger)
                .append(": ")
                .append(VisibleText.escape(message));
        fields.forEach((key, value) ->
                text.append(' ').append(quoteIfNeeded(key)).append('=').append(quoteIfNeeded(String.valueOf(value))));
        if (exception != null) {
            text.append(System.lineSeparator()).append(stackTrace(exception));
        }
        return text.toString();
    }

    private static String quoteIfNeeded(String value) {
        return BARE_VALUE.matcher(value).matches() ? value : VisibleText.quote(value);
    }

    /** Returns the exception's stack trace, including all causes. Each exception's message stays on one line. */
    private static String stackTrace(Throwable exception) {
        StringWriter text = new StringWriter();
        exception.printStackTrace(new PrintWriter(text) {
            // Throwable prints each of its lines with this method, indented by tabs.
            @Override
            public void println(@Nullable Object line) {
                String indented = String.valueOf(line);
                String content = indented.stripLeading();
                println("\t".repeat(indented.length() - content.length()) + VisibleText.escape(content));
            }
        });
        return text.toString().stripTrailing();
    }
}

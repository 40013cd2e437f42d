package dev.holdfast.client;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.regex.MatchResult;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * A minimal, lenient JSON parser for the sidecar's responses, so that this client needs no dependency. Each instance
 * parses one text.
 */
final class JsonReader {

    /**
     * Matches the next JSON token, and skips commas and colons. Group 1 is the content of a string, and group 2 any
     * other token.
     */
    private static final Pattern TOKEN_PATTERN =
            Pattern.compile("\\G[\\s,:]*+(?:\"((?:[^\"\\\\]++|\\\\.)*+)\"|([\\[\\]{}]|[\\w.+-]++))");

    private static final Pattern ESCAPE_PATTERN = Pattern.compile("\\\\(u\\p{XDigit}{4}|.)");

    private final Matcher tokenMatcher;

    private JsonReader(String text) {
        tokenMatcher = TOKEN_PATTERN.matcher(text);
    }

    /**
     * A parsed JSON value: a scalar, an array or an object. A field that is absent reads as empty or 0. So does a
     * number that is not a non-negative integer.
     */
    record Value(String text, List<Value> items, Map<String, Value> fields) {
        private static final Value ABSENT = new Value("", List.of(), Map.of());

        Value get(String field) {
            return fields.getOrDefault(field, ABSENT);
        }

        boolean has(String field) {
            return fields.containsKey(field);
        }

        String text(String field) {
            return get(field).text;
        }

        long number(String field) {
            String digits = text(field);
            return !digits.isEmpty() && digits.length() < 19 && digits.chars().allMatch(Character::isDigit)
                    ? Long.parseLong(digits)
                    : 0;
        }
    }

    /** Parses a text. It never throws: a text that is not JSON yields a value without fields. */
    static Value read(String text) {
        return Objects.requireNonNullElse(new JsonReader(text).readValue(), Value.ABSENT);
    }

    /** Parses the next value. Returns null at the end of an array, an object or the text. */
    private @Nullable Value readValue() {
        if (!tokenMatcher.find()) {
            return null;
        }
        String string = tokenMatcher.group(1);
        if (string != null) {
            return new Value(
                    string.indexOf('\\') < 0
                            ? string
                            : ESCAPE_PATTERN.matcher(string).replaceAll(JsonReader::unescape),
                    List.of(),
                    Map.of());
        }
        return switch (tokenMatcher.group(2)) {
            case "]", "}" -> null;
            case "null" -> Value.ABSENT;
            case "[" -> new Value("", readItems(), Map.of());
            case "{" -> {
                List<Value> items = readItems();
                Map<String, Value> fields = new HashMap<>();
                for (int i = 1; i < items.size(); i += 2) {
                    fields.put(items.get(i - 1).text(), items.get(i));
                }
                yield new Value("", List.of(), fields);
            }
            default -> new Value(tokenMatcher.group(2), List.of(), Map.of());
        };
    }

    private List<Value> readItems() {
        List<Value> items = new ArrayList<>();
        for (Value item = readValue(); item != null; item = readValue()) {
            items.add(item);
        }
        return items;
    }

    private static String unescape(MatchResult escape) {
        String code = escape.group(1);
        int control = "bfnrt".indexOf(code);
        char decoded = code.length() > 1
                ? (char) Integer.parseInt(code.substring(1), 16)
                : control < 0 ? code.charAt(0) : "\b\f\n\r\t".charAt(control);
        return Matcher.quoteReplacement(String.valueOf(decoded));
    }
}

package dev.holdfast.contract;

import static java.util.stream.Collectors.toUnmodifiableMap;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * Typed access to the fields of a parsed JSON object. An invalid field causes an {@link IllegalArgumentException} that
 * names it.
 */
record JsonMap(Map<?, ?> fields) {

    boolean has(String name) {
        return fields.get(name) != null;
    }

    String requiredString(String name) {
        if (fields.get(name) instanceof String text && !text.isEmpty()) {
            return text;
        }
        throw new IllegalArgumentException(name + " is missing or not a text");
    }

    Optional<String> optionalString(String name) {
        return fields.get(name) instanceof String text ? Optional.of(text) : Optional.empty();
    }

    Duration requiredDuration(String name) {
        try {
            return DurationText.parse(requiredString(name));
        } catch (IllegalArgumentException e) {
            throw new IllegalArgumentException(name + " " + e.getMessage(), e);
        }
    }

    Optional<Duration> optionalDuration(String name) {
        return has(name) ? Optional.of(requiredDuration(name)) : Optional.empty();
    }

    int intOrDefault(String name, int defaultValue) {
        return optionalValue(name, Number.class, "a number")
                .map(Number::intValue)
                .orElse(defaultValue);
    }

    /** Returns a boolean field, or false if it is absent. */
    boolean booleanOrFalse(String name) {
        return optionalValue(name, Boolean.class, "true or false").orElse(false);
    }

    /** Returns a list field as strings, or an empty list if it is absent. */
    List<String> stringList(String name) {
        List<?> values = optionalValue(name, List.class, "a list").orElse(List.of());
        return values.stream().map(String::valueOf).toList();
    }

    /** Returns an object field as a map of strings, or an empty map if it is absent. */
    Map<String, String> stringMap(String name) {
        Map<?, ?> values = optionalValue(name, Map.class, "an object").orElse(Map.of());
        return values.entrySet().stream()
                .collect(toUnmodifiableMap(
                        entry -> entry.getKey().toString(), entry -> String.valueOf(entry.getValue())));
    }

    /**
     * Returns a field that is a list of label sets, which are objects with string values. The list is empty if the
     * field is absent.
     */
    List<Map<String, String>> labelSets(String name) {
        List<?> values = optionalValue(name, List.class, "a list").orElse(List.of());
        return values.stream()
                .map(labelSetJson -> labelSets(name, labelSetJson))
                .toList();
    }

    private static Map<String, String> labelSets(String name, Object labelSetJson) {
        if (labelSetJson instanceof Map<?, ?> labels && labels.values().stream().allMatch(String.class::isInstance)) {
            return labels.entrySet().stream()
                    .collect(toUnmodifiableMap(label -> label.getKey().toString(), label -> (String) label.getValue()));
        }
        throw new IllegalArgumentException(name + " is not a list of labels, such as [{\"size\": \"large\"}]");
    }

    Optional<JsonMap> optionalObject(String name) {
        return optionalValue(name, Map.class, "an object").map(JsonMap::new);
    }

    private <T> Optional<T> optionalValue(String name, Class<T> type, String expected) {
        Object value = fields.get(name);
        if (value != null && !type.isInstance(value)) {
            throw new IllegalArgumentException(name + " is not " + expected);
        }
        return Optional.ofNullable(value).map(type::cast);
    }
}

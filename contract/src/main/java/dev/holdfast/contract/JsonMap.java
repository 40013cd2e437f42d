package dev.holdfast.contract;

import static java.util.stream.Collectors.toUnmodifiableMap;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** Reads the fields of a parsed JSON object. A wrong field causes an {@link IllegalArgumentException} with its name. */
record JsonMap(Map<?, ?> fields) {

    boolean has(String name) {
        return fields.get(name) != null;
    }

    String text(String name) {
        if (fields.get(name) instanceof String text && !text.isEmpty()) {
            return text;
        }
        throw new IllegalArgumentException(name + " is missing or not a text");
    }

    Optional<String> textIfAny(String name) {
        return fields.get(name) instanceof String text ? Optional.of(text) : Optional.empty();
    }

    Duration duration(String name) {
        try {
            return DurationText.parse(text(name));
        } catch (IllegalArgumentException e) {
            throw new IllegalArgumentException(name + " " + e.getMessage(), e);
        }
    }

    int number(String name, int otherwise) {
        return value(name, Number.class, "a number").map(Number::intValue).orElse(otherwise);
    }

    /** False if it is absent. */
    boolean flag(String name) {
        return value(name, Boolean.class, "true or false").orElse(false);
    }

    /** Empty if it is absent. */
    List<String> texts(String name) {
        List<?> values = value(name, List.class, "a list").orElse(List.of());
        return values.stream().map(String::valueOf).toList();
    }

    /** Empty if it is absent. */
    Map<String, String> textsByName(String name) {
        Map<?, ?> values = value(name, Map.class, "an object").orElse(Map.of());
        return values.entrySet().stream()
                .collect(toUnmodifiableMap(
                        entry -> entry.getKey().toString(), entry -> String.valueOf(entry.getValue())));
    }

    /** A list of objects whose values are texts. Empty if it is absent. */
    List<Map<String, String>> labels(String name) {
        List<?> values = value(name, List.class, "a list").orElse(List.of());
        return values.stream().map(entry -> labels(name, entry)).toList();
    }

    private static Map<String, String> labels(String name, Object entry) {
        if (entry instanceof Map<?, ?> labels && labels.values().stream().allMatch(String.class::isInstance)) {
            return labels.entrySet().stream()
                    .collect(toUnmodifiableMap(label -> label.getKey().toString(), label -> (String) label.getValue()));
        }
        throw new IllegalArgumentException(name + " is not a list of labels, such as [{\"size\": \"large\"}]");
    }

    Optional<JsonMap> object(String name) {
        return value(name, Map.class, "an object").map(JsonMap::new);
    }

    private <T> Optional<T> value(String name, Class<T> type, String expected) {
        Object value = fields.get(name);
        if (value != null && !type.isInstance(value)) {
            throw new IllegalArgumentException(name + " is not " + expected);
        }
        return Optional.ofNullable(value).map(type::cast);
    }
}

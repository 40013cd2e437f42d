package dev.holdfast.operator.api;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.ObjectWriter;
import java.util.LinkedHashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** JSON helpers. The operator builds all JSON from maps and lists, so that it never quotes by hand. Thread-safe. */
public final class Json {

    private static final ObjectMapper MAPPER = new ObjectMapper();

    private Json() {}

    /**
     * Creates a mutable, ordered map. Unlike {@link Map#of}, it accepts null values, with which a patch removes a
     * field.
     *
     * @param namesAndValues alternating field names and values
     */
    public static Map<String, @Nullable Object> object(@Nullable Object... namesAndValues) {
        Map<String, @Nullable Object> object = new LinkedHashMap<>();
        for (int i = 0; i < namesAndValues.length; i += 2) {
            if (!(namesAndValues[i] instanceof String name)) {
                throw new IllegalArgumentException("argument " + i + " is no name");
            }
            object.put(name, namesAndValues[i + 1]);
        }
        return object;
    }

    /** Serializes maps, lists, records and Kubernetes objects as one line of JSON. Byte arrays become Base64. */
    public static String serialize(Object value) {
        return write(MAPPER.writer(), value);
    }

    /** Serializes a value as pretty-printed JSON, with one line per field. */
    public static String serializePretty(Object value) {
        return write(MAPPER.writerWithDefaultPrettyPrinter(), value);
    }

    private static String write(ObjectWriter writer, Object value) {
        try {
            return writer.writeValueAsString(value);
        } catch (JsonProcessingException e) {
            throw new IllegalStateException(e);
        }
    }

    /** Parses a JSON object into a map. Returns an empty map if the text is not a JSON object. */
    public static Map<?, ?> parseObject(String text) {
        try {
            return MAPPER.readValue(text, Object.class) instanceof Map<?, ?> fields ? fields : Map.of();
        } catch (JsonProcessingException _) {
            return Map.of();
        }
    }
}

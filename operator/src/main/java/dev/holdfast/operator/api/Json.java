package dev.holdfast.operator.api;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.ObjectWriter;
import java.util.LinkedHashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** The operator builds all JSON as maps and lists, so that no text needs quotes by hand. Thread-safe. */
public final class Json {

    private static final ObjectMapper MAPPER = new ObjectMapper();

    private Json() {}

    /**
     * A map that keeps its order and can be changed. Unlike {@link Map#of}, it takes null, with which a patch removes a
     * field.
     *
     * @param namesAndValues in turns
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

    /** Writes maps, lists, records and objects of Kubernetes in one line. Bytes become Base64. */
    public static String text(Object value) {
        return write(MAPPER.writer(), value);
    }

    /** The same for people, with a line for each field. */
    public static String indented(Object value) {
        return write(MAPPER.writerWithDefaultPrettyPrinter(), value);
    }

    private static String write(ObjectWriter writer, Object value) {
        try {
            return writer.writeValueAsString(value);
        } catch (JsonProcessingException e) {
            throw new IllegalStateException(e);
        }
    }

    /** The fields of a text; none if it is no JSON object. */
    public static Map<?, ?> fieldsOf(String text) {
        try {
            return MAPPER.readValue(text, Object.class) instanceof Map<?, ?> fields ? fields : Map.of();
        } catch (JsonProcessingException _) {
            return Map.of();
        }
    }
}

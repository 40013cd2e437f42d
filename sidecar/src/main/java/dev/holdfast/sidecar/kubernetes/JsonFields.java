package dev.holdfast.sidecar.kubernetes;

import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.time.Instant;
import java.time.OffsetDateTime;
import java.time.format.DateTimeFormatter;
import java.time.format.DateTimeParseException;
import java.util.List;
import java.util.Optional;

/** Null-safe accessors for the JSON objects that the API server returns, in which any field may be absent. */
final class JsonFields {

    private JsonFields() {}

    /** Returns the nested object at this path, or an empty object if it is absent. */
    static JsonObject objectAt(JsonObject root, String... path) {
        JsonObject found = root;
        for (String name : path) {
            found = found.getJsonObject(name, new JsonObject());
        }
        return found;
    }

    static boolean hasField(JsonObject root, String parent, String name) {
        return objectAt(root, parent).containsKey(name);
    }

    static List<JsonObject> objectList(JsonObject root, String parent, String name) {
        return objectAt(root, parent).getJsonArray(name, new JsonArray()).stream()
                .map(JsonObject.class::cast)
                .toList();
    }

    static Optional<Instant> timestamp(JsonObject parent, String name) {
        return parse(Optional.ofNullable(parent.getString(name)), DateTimeFormatter.ISO_OFFSET_DATE_TIME);
    }

    /** Parses an HTTP {@code Date} header. Returns empty if it is absent or invalid. */
    static Optional<Instant> parseDateHeader(Optional<String> header) {
        return parse(header, DateTimeFormatter.RFC_1123_DATE_TIME);
    }

    private static Optional<Instant> parse(Optional<String> text, DateTimeFormatter format) {
        try {
            return text.map(found -> OffsetDateTime.parse(found, format).toInstant());
        } catch (DateTimeParseException _) {
            return Optional.empty();
        }
    }
}

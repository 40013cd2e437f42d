package dev.holdfast.sidecar.kubernetes;

import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.time.Instant;
import java.time.OffsetDateTime;
import java.time.format.DateTimeFormatter;
import java.time.format.DateTimeParseException;
import java.util.List;
import java.util.Optional;

/** Reads fields of the API server's answers, any of which may be absent. */
final class JsonFields {

    private JsonFields() {}

    /** The object at this path, or else an empty one. */
    static JsonObject at(JsonObject root, String... path) {
        JsonObject found = root;
        for (String name : path) {
            found = found.getJsonObject(name, new JsonObject());
        }
        return found;
    }

    static boolean has(JsonObject root, String parent, String name) {
        return at(root, parent).containsKey(name);
    }

    static List<JsonObject> list(JsonObject root, String parent, String name) {
        return at(root, parent).getJsonArray(name, new JsonArray()).stream()
                .map(JsonObject.class::cast)
                .toList();
    }

    static Optional<Instant> time(JsonObject parent, String name) {
        return parse(Optional.ofNullable(parent.getString(name)), DateTimeFormatter.ISO_OFFSET_DATE_TIME);
    }

    /** Reads the header {@code Date}. */
    static Optional<Instant> date(Optional<String> header) {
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

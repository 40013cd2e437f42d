package dev.holdfast.sidecar.http;

import static org.assertj.core.api.Assertions.assertThat;

import io.vertx.core.json.Json;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.time.Instant;
import java.time.format.DateTimeParseException;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.Pattern;
import org.yaml.snakeyaml.Yaml;

/**
 * Validates responses against the OpenAPI description. It supports only the subset of JSON Schema that this API uses.
 */
final class OpenApi {

    private static final List<String> METHODS = List.of("get", "post", "put", "delete", "patch");

    /** Other keywords fail the test, because this class would not compare them with the answers. */
    private static final Set<String> SUPPORTED_KEYWORDS = Set.of(
            "$ref",
            "additionalProperties",
            "anyOf",
            "description",
            "enum",
            "examples",
            "exclusiveMaximum",
            "format",
            "items",
            "minimum",
            "oneOf",
            "pattern",
            "properties",
            "required",
            "type");

    private final JsonObject document;

    OpenApi(String yaml) {
        document = new JsonObject(new Yaml().<Map<String, Object>>load(yaml));
    }

    String version() {
        return document.getString("openapi");
    }

    /** Each call as method and path. */
    Set<String> calls() {
        Set<String> calls = new TreeSet<>();
        JsonObject paths = document.getJsonObject("paths");
        for (String path : paths.fieldNames()) {
            for (String method : paths.getJsonObject(path).fieldNames()) {
                if (METHODS.contains(method)) {
                    calls.add(method.toUpperCase(Locale.ROOT) + " " + path);
                }
            }
        }
        return calls;
    }

    /** Each call with each of its status codes. */
    Set<String> documentedResponses() {
        Set<String> answers = new TreeSet<>();
        calls().forEach(call -> operation(call)
                .getJsonObject("responses")
                .fieldNames()
                .forEach(status -> answers.add(call + " " + status)));
        return answers;
    }

    /** The format of each integer anywhere in the description, by its path. It is empty if the schema has none. */
    Map<String, String> integerFormats() {
        Map<String, String> formats = new TreeMap<>();
        collectIntegerFormats(document, "", formats);
        return formats;
    }

    private static void collectIntegerFormats(Object node, String where, Map<String, String> formats) {
        if (node instanceof JsonObject object) {
            Object type = object.getValue("type");
            if ("integer".equals(type) || (type instanceof JsonArray several && several.contains("integer"))) {
                formats.put(where, object.getString("format", ""));
            }
            object.forEach(field -> collectIntegerFormats(field.getValue(), where + "/" + field.getKey(), formats));
        } else if (node instanceof JsonArray array) {
            for (int i = 0; i < array.size(); i++) {
                collectIntegerFormats(array.getValue(i), where + "/" + i, formats);
            }
        }
    }

    private JsonObject operation(String call) {
        String method = call.substring(0, call.indexOf(' '));
        return document.getJsonObject("paths")
                .getJsonObject(call.substring(method.length() + 1))
                .getJsonObject(method.toLowerCase(Locale.ROOT));
    }

    /** Fails unless the answer has a documented status and content type, and exactly the documented fields. */
    void check(String call, int status, String contentType, String body) {
        JsonObject responses = operation(call).getJsonObject("responses");
        assertThat(responses.fieldNames()).as(call).contains(Integer.toString(status));
        JsonObject content =
                resolve(responses.getJsonObject(Integer.toString(status))).getJsonObject("content");
        if (content == null) {
            assertThat(contentType + body).as(call + " " + status).isEmpty();
            return;
        }
        assertThat(content.fieldNames()).as(call + " " + status).first().isEqualTo(contentType);
        JsonObject schema = content.getJsonObject(contentType).getJsonObject("schema");
        Object value = contentType.endsWith("json") ? Json.decodeValue(body) : body;
        List<String> mismatches = new ArrayList<>();
        check(value, schema, "answer", mismatches);
        assertThat(mismatches).as(call + " " + status + ": " + body).isEmpty();
    }

    private JsonObject resolve(JsonObject object) {
        return resolve(document, object);
    }

    /** Resolves a reference. Returns any other object as it is. */
    static JsonObject resolve(JsonObject document, JsonObject object) {
        String reference = object.getString("$ref");
        if (reference == null) {
            return object;
        }
        JsonObject found = document;
        for (String step : reference.substring("#/".length()).split("/")) {
            found = found.getJsonObject(step);
        }
        return found;
    }

    private void check(Object value, JsonObject reference, String where, List<String> mismatches) {
        JsonObject schema = resolve(reference);
        assertThat(SUPPORTED_KEYWORDS).as(where).containsAll(schema.fieldNames());
        JsonArray alternatives = schema.getJsonArray("oneOf", schema.getJsonArray("anyOf"));
        if (alternatives != null) {
            long fitting = alternatives.stream()
                    .filter(each -> {
                        List<String> found = new ArrayList<>();
                        check(value, (JsonObject) each, where, found);
                        return found.isEmpty();
                    })
                    .count();
            require(fitting == 1, where + " fits " + fitting + " alternatives", mismatches);
            return;
        }
        Object type = schema.getValue("type");
        List<Object> types =
                type instanceof JsonArray several ? several.stream().toList() : List.of(type);
        if (!types.contains(typeOf(value))) {
            mismatches.add(where + " is " + typeOf(value) + ", not " + types);
            return;
        }
        require(
                !schema.containsKey("enum") || schema.getJsonArray("enum").contains(value),
                where + " is not in the enum: " + value,
                mismatches);
        switch (value) {
            case JsonObject object -> checkFields(object, schema, where, mismatches);
            case JsonArray array ->
                array.forEach(item -> check(item, schema.getJsonObject("items"), where + "[]", mismatches));
            case Number number -> {
                require(
                        number.longValue() >= schema.getLong("minimum", Long.MIN_VALUE),
                        where + " too small",
                        mismatches);
                require(
                        number.longValue() < schema.getLong("exclusiveMaximum", Long.MAX_VALUE),
                        where + " too large",
                        mismatches);
            }
            case String text -> checkText(text, schema, where, mismatches);
            case null, default -> {}
        }
    }

    private void checkFields(JsonObject object, JsonObject schema, String where, List<String> mismatches) {
        if (schema.getValue("additionalProperties") instanceof JsonObject each) {
            object.forEach(field -> check(field.getValue(), each, where + "." + field.getKey(), mismatches));
            return;
        }
        JsonObject properties = schema.getJsonObject("properties");
        assertThat(schema.getBoolean("additionalProperties"))
                .as("%s allows further fields, or else generated clients refuse those of a newer sidecar", where)
                .isTrue();
        Set<String> required = new TreeSet<>();
        schema.getJsonArray("required", new JsonArray()).forEach(name -> required.add((String) name));
        require(object.fieldNames().containsAll(required), where + " lacks one of " + required, mismatches);
        for (String name : object.fieldNames()) {
            if (properties.containsKey(name)) {
                check(object.getValue(name), properties.getJsonObject(name), where + "." + name, mismatches);
            } else {
                mismatches.add(where + "." + name + " is not documented");
            }
        }
    }

    private static void checkText(String text, JsonObject schema, String where, List<String> mismatches) {
        if ("date-time".equals(schema.getString("format"))) {
            try {
                Instant.parse(text);
            } catch (DateTimeParseException _) {
                mismatches.add(where + " is not a date-time: " + text);
            }
        }
        String pattern = schema.getString("pattern", "");
        require(Pattern.compile(pattern).matcher(text).find(), where + " does not match " + pattern, mismatches);
    }

    private static void require(boolean condition, String otherwise, List<String> mismatches) {
        if (!condition) {
            mismatches.add(otherwise);
        }
    }

    private static String typeOf(Object value) {
        return switch (value) {
            case null -> "null";
            case String _ -> "string";
            case Boolean _ -> "boolean";
            case Integer _, Long _ -> "integer";
            case Number _ -> "number";
            case JsonArray _ -> "array";
            default -> "object";
        };
    }
}

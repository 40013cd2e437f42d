package dev.holdfast.sidecar.http;

import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.yaml.snakeyaml.Yaml;

/** Generates the HTTP API reference page from the OpenAPI description. */
final class HttpApiPage {

    private static final String HEADER = "<!-- Made from openapi.yaml; see HttpApiPageTest. -->\n";
    private static final Set<String> METHODS = Set.of("get", "post", "delete");
    private static final int LINE_WIDTH = 132;

    /** The page lists them once, not for each call. */
    private static final Set<String> COMMON_ERRORS =
            Set.of("400 Mistake", "403 ForeignHost", "413 TooLarge", "415 NotJson");

    private final JsonObject document;
    private final StringBuilder page = new StringBuilder(HEADER);

    private HttpApiPage(JsonObject document) {
        this.document = document;
    }

    static String of(String yaml) {
        HttpApiPage page = new HttpApiPage(new JsonObject(new Yaml().<Map<String, Object>>load(yaml)));
        page.write();
        return page.page.toString();
    }

    private void write() {
        JsonObject info = document.getJsonObject("info");
        line("# HTTP API of the sidecar");
        writeVerbatim(info);
        paragraph("Bodies are JSON. Errors are problem documents (RFC 9457), whose `detail` says what to do."
                + " `GET /openapi.yaml` returns this page as OpenAPI 3.1.");
        sharedParameters("Path parameters:", "path", "`{%s}`");
        sharedParameters("Request headers:", "header", "`%s`");
        for (JsonObject tag : objects(document.getJsonArray("tags"))) {
            String name = tag.getString("name");
            line("## " + name.substring(0, 1).toUpperCase(Locale.ROOT) + name.substring(1));
            writeVerbatim(tag);
            writeCalls(name);
        }
        writeErrors();
        writeSchemas();
    }

    /** Lists them once, because they mean the same in all paths. */
    private void sharedParameters(String title, String place, String format) {
        JsonObject parameters = document.getJsonObject("components").getJsonObject("parameters");
        Map<String, String> lines = new LinkedHashMap<>();
        for (String name : parameters.fieldNames()) {
            JsonObject parameter = parameters.getJsonObject(name);
            if (parameter.getString("in").equals(place)) {
                String shown = format.replace("%s", parameter.getString("name"));
                lines.putIfAbsent(shown, item(shown, "", text(parameter)));
            }
        }
        list(title, lines.values());
    }

    private String server() {
        return document.getJsonArray("servers").getJsonObject(0).getString("url");
    }

    private void writeCalls(String tag) {
        JsonObject paths = document.getJsonObject("paths");
        for (String path : paths.fieldNames()) {
            JsonObject item = paths.getJsonObject(path);
            for (String method : item.fieldNames()) {
                if (METHODS.contains(method)
                        && item.getJsonObject(method).getJsonArray("tags").contains(tag)) {
                    writeCall(path, method, item.getJsonObject(method), parameters(item, method));
                }
            }
        }
    }

    private List<JsonObject> parameters(JsonObject item, String method) {
        List<JsonObject> parameters = new ArrayList<>(objects(item.getJsonArray("parameters")));
        parameters.addAll(objects(item.getJsonObject(method).getJsonArray("parameters")));
        return parameters.stream().map(this::resolve).toList();
    }

    private void writeCall(String path, String method, JsonObject call, List<JsonObject> parameters) {
        line("### `" + method.toUpperCase(Locale.ROOT) + " " + path + "`");
        paragraph(call.getString("summary") + ".");
        writeVerbatim(call);
        line("    " + CurlLine.of(server(), path, method, call, parameters));
        List<String> given = new ArrayList<>();
        for (JsonObject parameter : parameters) {
            if (parameter.getString("in").equals("query")) {
                JsonObject schema = parameter.getJsonObject("schema");
                String otherwise = schema.containsKey("default") ? ", default " + schema.getString("default") : "";
                String name = "`" + parameter.getString("name") + "`";
                given.add(item(name, "query, " + type(schema) + otherwise, text(parameter)));
            } else if (parameter.getString("in").equals("header")) {
                given.add(item("`" + parameter.getString("name") + "`", "header", ""));
            }
        }
        JsonObject body = CurlLine.body(call).getJsonObject("schema", new JsonObject());
        for (String field : fields(body)) {
            JsonObject schema = body.getJsonObject("properties").getJsonObject(field);
            given.add(item("`" + field + "`", "body, " + type(schema), text(schema)));
        }
        list("Parameters:", given);
        writeResponses(call.getJsonObject("responses"));
    }

    private void writeResponses(JsonObject responses) {
        List<String> own = new ArrayList<>();
        List<String> shared = new ArrayList<>();
        for (String status : responses.fieldNames()) {
            JsonObject response = responses.getJsonObject(status);
            if (response.containsKey("$ref") && status.compareTo("400") >= 0) {
                shared.add(status + " " + nameOf(response));
            } else {
                JsonObject resolved = resolve(response);
                own.add(item(status, content(resolved), text(resolved)));
            }
        }
        list("Responses:", own);
        shared.removeAll(COMMON_ERRORS);
        if (!shared.isEmpty()) {
            paragraph("Other possible [errors](#refusals): " + String.join(", ", shared) + ".");
        }
    }

    private void writeErrors() {
        line("## Refusals");
        paragraph("Any call may also return 400 Mistake or 403 ForeignHost."
                + " A call with a body may also return 413 TooLarge or 415 NotJson.");
        JsonObject responses = document.getJsonObject("components").getJsonObject("responses");
        List<String> refusals = new ArrayList<>();
        for (String name : responses.fieldNames()) {
            JsonObject response = responses.getJsonObject(name);
            if (response.encode().contains("problem+json")) {
                refusals.add(item(name, content(response), text(response)));
            }
        }
        list("", refusals);
    }

    private void writeSchemas() {
        line("## Bodies");
        JsonObject schemas = document.getJsonObject("components").getJsonObject("schemas");
        List<String> ofProblem = fields(schemas.getJsonObject("Problem"));
        for (String name : schemas.fieldNames()) {
            JsonObject schema = schemas.getJsonObject(name);
            line("### " + name);
            paragraph(text(schema));
            boolean isProblem = !name.equals("Problem") && fields(schema).containsAll(ofProblem);
            if (isProblem) {
                paragraph("All fields of [Problem](#problem), and:");
            } else if (!schema.containsKey("properties")) {
                paragraph(type(schema) + examples(schema) + ".");
            }
            // Fields with the same type and text share a line.
            Map<List<String>, String> names = new LinkedHashMap<>();
            for (String field : fields(schema)) {
                if (!isProblem || !ofProblem.contains(field)) {
                    JsonObject property = schema.getJsonObject("properties").getJsonObject(field);
                    List<String> meaning = List.of(type(property), text(property));
                    names.merge(meaning, "`" + field + "`", (some, other) -> some + ", " + other);
                }
            }
            List<String> items = new ArrayList<>();
            names.forEach((meaning, fields) -> items.add(item(fields, meaning.get(0), meaning.get(1))));
            list("", items);
        }
    }

    private static String examples(JsonObject schema) {
        List<String> examples = new ArrayList<>();
        schema.getJsonArray("examples", new JsonArray()).forEach(each -> examples.add("`" + each + "`"));
        return examples.isEmpty() ? "" : ", such as " + String.join(", ", examples);
    }

    private static List<String> fields(JsonObject schema) {
        return schema.getJsonObject("properties", new JsonObject()).fieldNames().stream()
                .toList();
    }

    private static String content(JsonObject response) {
        JsonObject content = response.getJsonObject("content", new JsonObject());
        return content.fieldNames().stream()
                .map(type ->
                        type.endsWith("json") ? type(content.getJsonObject(type).getJsonObject("schema")) : type)
                .findFirst()
                .orElse("");
    }

    private static String type(JsonObject schema) {
        if (schema.containsKey("$ref")) {
            String name = nameOf(schema);
            return "[" + name + "](#" + name.toLowerCase(Locale.ROOT) + ")";
        }
        JsonArray alternatives = schema.getJsonArray("oneOf", schema.getJsonArray("anyOf"));
        if (alternatives != null) {
            return objects(alternatives).stream()
                    .map(HttpApiPage::type)
                    .reduce((one, other) -> one + " or " + other)
                    .orElseThrow();
        }
        if (schema.containsKey("enum")) {
            List<String> values = new ArrayList<>();
            schema.getJsonArray("enum").forEach(value -> values.add("`" + value + "`"));
            return String.join(", ", values);
        }
        Object type = Objects.requireNonNull(schema.getValue("type"));
        if (type instanceof JsonArray several) {
            return several.getString(0) + " or " + several.getString(1);
        }
        if (type.equals("array")) {
            return "array of " + type(schema.getJsonObject("items"));
        }
        return type.equals("object") && schema.containsKey("properties") ? inline(schema) : type.toString();
    }

    /** The fields of a body that has no name. */
    private static String inline(JsonObject schema) {
        return "`" + String.join("`, `", fields(schema)) + "`";
    }

    private JsonObject resolve(JsonObject object) {
        return OpenApi.resolve(document, object);
    }

    private static String nameOf(JsonObject reference) {
        String whole = reference.getString("$ref");
        return whole.substring(whole.lastIndexOf('/') + 1);
    }

    private static List<JsonObject> objects(JsonArray array) {
        return array == null
                ? List.of()
                : array.stream().map(each -> (JsonObject) each).toList();
    }

    private static String text(JsonObject described) {
        return described.getString("description", "").strip().replaceAll("\\s+", " ");
    }

    private static String item(String name, String type, String text) {
        return "- " + name + (type.isEmpty() ? "" : " (" + type + ")") + (text.isEmpty() ? "" : ": " + text);
    }

    private void list(String title, Collection<String> items) {
        if (!items.isEmpty()) {
            paragraph(title);
            line(String.join("\n", items));
        }
    }

    /** Wraps the text, like the project's other pages. */
    private void paragraph(String text) {
        StringBuilder folded = new StringBuilder();
        int column = 0;
        for (String word : text.strip().split("\\s+")) {
            boolean fits = column + word.length() < LINE_WIDTH;
            folded.append(column == 0 ? "" : fits ? " " : "\n").append(word);
            column = fits ? column + word.length() + 1 : word.length() + 1;
        }
        if (!folded.isEmpty()) {
            line(folded.toString());
        }
    }

    /** Keeps the lines of a description, because it may have paragraphs and lists. */
    private void writeVerbatim(JsonObject described) {
        String text = described.getString("description", "").strip();
        if (!text.isEmpty()) {
            line(text);
        }
    }

    private void line(String text) {
        page.append('\n').append(text).append('\n');
    }
}

package dev.holdfast.e2e;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Converts values.yaml to a table. Each value has the comment above it as its description, and the type of the schema. */
final class ValuesTable {

    private static final Pattern COMMENT = Pattern.compile(" *# ?(.*)");
    private static final Pattern VALUE = Pattern.compile("( *)([A-Za-z_]+):(?: (.*))?");
    private static final int INDENT = 2;

    private final Deque<String> path = new ArrayDeque<>();
    private final List<String> comment = new ArrayList<>();
    private final List<String> rows =
            new ArrayList<>(List.of("| value | type | default | meaning |", "|---|---|---|---|"));

    private final JsonNode schema = Kube.json(Project.read(Project.CHART.resolve("values.schema.json")));

    private ValuesTable() {}

    /** Returns a Markdown table with a row for each value, and for each group that has a comment. */
    static String of(String yaml) {
        ValuesTable table = new ValuesTable();
        yaml.lines().forEach(table::read);
        return String.join("\n", table.rows) + '\n';
    }

    private void read(String line) {
        Matcher words = COMMENT.matcher(line);
        Matcher value = VALUE.matcher(line);
        if (words.matches()) {
            comment.add(words.group(1));
        } else if (value.matches()) {
            add(value.group(1).length() / INDENT, value.group(2), value.group(3));
        } else {
            // The line is blank or part of a multi-line value. The comment above it does not describe the next value.
            comment.clear();
        }
    }

    private void add(int depth, String key, @Nullable String value) {
        while (path.size() > depth) {
            path.removeLast();
        }
        path.addLast(key);
        if (value != null || !comment.isEmpty()) {
            rows.add("| `" + String.join(".", path) + "` | " + type() + " | " + (value == null ? "" : '`' + value + '`')
                    + " | " + String.join(" ", comment).replace("|", "\\|") + " |");
        }
        comment.clear();
    }

    private String type() {
        JsonNode node = schema;
        for (String key : path) {
            node = node.path("properties").path(key);
            while (node.has("$ref")) {
                node = schema.at(node.get("$ref").asText().substring(1));
            }
        }
        return node.path(node.has("enum") ? "enum" : "type")
                .toString()
                .replaceAll("[\\[\\]\"]", "")
                .replace(",null", "")
                .replace(",", ", ");
    }
}

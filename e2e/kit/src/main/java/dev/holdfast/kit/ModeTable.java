package dev.holdfast.kit;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Reads the tables of {@code docs/resources.md}, so that tests check the product against what the manual says.
 *
 * <p>A cell is {@code yes}, {@code yes, REMARK}, {@code no: ADVICE}, or {@code same}, which repeats the cell on its left.
 * The message of a rejection must contain the advice, apart from a leading "use".
 */
public final class ModeTable {

    /** For each field of a lock's spec, YAML that sets it to a value which neither a default nor a column has. */
    private static final Map<String, String> SAMPLES = Map.ofEntries(
            Map.entry("holders", "3"),
            Map.entry("shards", "8"),
            Map.entry("nodeSet", "own"),
            Map.entry("leaseDuration", "15s"),
            Map.entry("maxLeaseDuration", "20s"),
            Map.entry("lockDelay", "5s"),
            Map.entry("maxHold", "1h"),
            Map.entry("appHealth", "{httpGet: {path: /healthz, port: 8080}}"),
            Map.entry("handOverTimeout", "5m"),
            Map.entry("shardHandOverTimeout", "5m"),
            Map.entry("suspend", "true"),
            Map.entry("keepIdleHolder", "true"),
            Map.entry("prefer", "[{size: large}]"),
            Map.entry("exposure.service", "{service: {ports: [{port: 80}]}}"),
            Map.entry("exposure.readinessGate", "{readinessGate: Holder}"));

    /** The kind of lock that a column stands for. */
    public enum Column {
        LEADER("Leader", 1, 0),
        SEVERAL_LEADERS("Leader", 2, 0),
        MUTEX("Mutex", 1, 0),
        SEMAPHORE("Mutex", 2, 0),
        SHARDS("Shards", 1, 2);

        public final String mode;
        public final int holders;
        public final int shards;

        Column(String mode, int holders, int shards) {
            this.mode = mode;
            this.holders = holders;
            this.shards = shards;
        }

        /** The spec of such a lock, as YAML in flow style. */
        public String spec() {
            return spec(Map.of());
        }

        private String spec(Map<String, String> changes) {
            Map<String, Object> fields = new LinkedHashMap<>(Map.of("mode", mode, "holders", holders));
            if (shards > 0) {
                fields.put("shards", shards);
            }
            fields.putAll(changes);
            return fields.entrySet().stream()
                    .map(field -> field.getKey() + ": " + field.getValue())
                    .collect(Collectors.joining(", ", "{", "}"));
        }

        @Override
        public String toString() {
            return holders > 1 ? mode + ", several holders" : mode;
        }
    }

    /**
     * One cell of a table.
     *
     * @param row the text of the row's first cell, without Markdown
     * @param advice what the message of the rejection must contain; empty if the combination works
     */
    public record Cell(String row, Column column, Optional<String> advice) {

        public boolean works() {
            return advice.isEmpty();
        }

        /** Whether the message has the advice. "mode: Leader" counts as "mode Leader". */
        public boolean isAdvisedBy(String message) {
            return message.replace("mode: ", "mode ")
                    .contains(advice.orElseThrow().replace("mode: ", "mode "));
        }

        /** For a row that is a field: the spec of the column's lock with that field, as YAML in flow style. */
        public String spec() {
            String sample = Objects.requireNonNull(SAMPLES.get(row), "add a sample of " + row + " to ModeTable");
            return column.spec(Map.of(row.replaceAll("\\..*", ""), sample));
        }

        @Override
        public String toString() {
            return row + " | " + column + " | "
                    + advice.map(text -> "no: " + text).orElse("yes");
        }
    }

    private ModeTable() {}

    /** The cells of the table whose first column has this heading, row by row. */
    public static List<Cell> cells(String heading) {
        String header = Stream.of(Column.values())
                .map(Column::toString)
                .collect(Collectors.joining(" | ", "| " + heading + " | ", " |"));
        List<Cell> cells = page().stream()
                .dropWhile(line -> !line.equals(header))
                .skip(2)
                .takeWhile(line -> line.startsWith("|"))
                .flatMap(line -> row(line).stream())
                .toList();
        if (cells.isEmpty()) {
            throw new IllegalStateException("docs/resources.md has no table with the header " + header);
        }
        return cells;
    }

    private static List<Cell> row(String line) {
        String[] texts = line.substring(2, line.length() - 2)
                .replaceAll("\\[([^]]*)]\\([^)]*\\)", "$1")
                .replace("`", "")
                .split(" \\| ", -1);
        if (texts.length != Column.values().length + 1) {
            throw new IllegalStateException("this row needs one cell for each column: " + line);
        }
        List<Cell> cells = new ArrayList<>();
        String text = "";
        for (Column column : Column.values()) {
            String written = texts[cells.size() + 1];
            text = written.equals("same") ? text : written;
            if (!text.matches("yes|yes, .+|no: .+")) {
                throw new IllegalStateException(
                        "write yes, no: ADVICE or same instead of \"" + written + "\" in " + line);
            }
            Optional<String> advice =
                    text.startsWith("yes") ? Optional.empty() : Optional.of(text.replaceFirst("no: (use )?", ""));
            cells.add(new Cell(texts[0], column, advice));
        }
        return cells;
    }

    /** Tests run in the folders of their modules, which lie at different depths. */
    private static List<String> page() {
        Path page = Stream.iterate(Path.of("").toAbsolutePath(), Objects::nonNull, Path::getParent)
                .map(folder -> folder.resolve("docs/resources.md"))
                .filter(Files::exists)
                .findFirst()
                .orElseThrow();
        try {
            return Files.readAllLines(page);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}

package dev.holdfast.e2e;

import java.io.IOException;
import java.nio.file.Files;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;

/**
 * The metrics in docs/monitoring.md. Tests of the sidecar and the operator compare this page with the real metrics. The
 * reasons of admissions are in docs/injection.md.
 *
 * @param types the type of each metric
 * @param labels the labels of each metric, without those that a scrape adds
 * @param values the values of each label, by label and metric, such as {@code state holdfast_lock_state}. Labels with
 *     arbitrary values have no entry.
 */
record MetricsReference(Map<String, String> types, Map<String, Set<String>> labels, Map<String, Set<String>> values) {

    private static final Pattern DECISION_ROW_PATTERN =
            Pattern.compile("(?m)^\\| `(inject|skip|deny)` \\| `([a-z-]+)` \\|");
    private static final String ADMISSIONS_METRIC = "holdfast_admissions_total";

    static MetricsReference read() throws IOException {
        var types = new HashMap<String, String>();
        var labels = new HashMap<String, Set<String>>();
        var values = new HashMap<String, Set<String>>();
        var lines = Files.readAllLines(Project.ROOT.resolve("docs/monitoring.md")).stream()
                .dropWhile(line -> !line.equals("## Metrics of the sidecars"));
        for (var row : lines.filter(line -> line.startsWith("| `")).toList()) {
            var cells = Arrays.stream(row.split("\\|", -1))
                    .map(cell -> cell.strip().replace("`", ""))
                    .toList();
            if (cells.get(2).matches("counter|gauge|histogram")) {
                types.put(cells.get(1), cells.get(2));
                labels.computeIfAbsent(cells.get(1), _ -> new HashSet<>()).addAll(words(cells.get(3)));
            } else {
                values.put(cells.get(1) + ' ' + cells.get(2), Set.copyOf(words(cells.get(3))));
            }
        }
        var injection = Files.readString(Project.ROOT.resolve("docs/injection.md"));
        for (var row : DECISION_ROW_PATTERN.matcher(injection).results().toList()) {
            values.computeIfAbsent("decision " + ADMISSIONS_METRIC, _ -> new HashSet<>())
                    .add(row.group(1));
            values.computeIfAbsent("reason " + ADMISSIONS_METRIC, _ -> new HashSet<>())
                    .add(row.group(2));
        }
        return new MetricsReference(types, labels, values);
    }

    /** Returns the metric of a series. The series of a histogram have a suffix. */
    String metricOf(String series) {
        var histogram = series.replaceFirst("_(bucket|sum|count)$", "");
        return "histogram".equals(types.get(histogram)) ? histogram : series;
    }

    private static List<String> words(String cell) {
        return Arrays.stream(cell.split("[,\\s]+", -1))
                .filter(word -> !word.isEmpty())
                .toList();
    }
}

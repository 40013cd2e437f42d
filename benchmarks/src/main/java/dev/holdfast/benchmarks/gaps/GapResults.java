package dev.holdfast.benchmarks.gaps;

import static java.util.stream.Collectors.groupingBy;
import static java.util.stream.Collectors.joining;
import static java.util.stream.Collectors.toList;

import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;

/**
 * The parsed results of the end-to-end fault campaign, which measures gaps (times without a working holder). The file
 * has a header line, and one line for each run of each contestant.
 *
 * @param events the runs by the ids of their events, in the order of the file
 */
record GapResults(Map<String, List<Run>> events) {

    static final String HOLDFAST = "Holdfast";
    static final String CLIENT_GO = "client-go, its defaults";
    static final List<String> CONTESTANTS = List.of(CLIENT_GO, "client-go, equal timings", HOLDFAST);

    /** The cells of one line, by the names of their columns. */
    record Run(Map<String, String> cells) {

        String cell(String column) {
            String cell = cells.get(column);
            if (cell == null) {
                throw new IllegalArgumentException("the result has no column " + column);
            }
            return cell;
        }

        /** Empty if the run failed before it could measure. */
        Optional<Double> seconds(String column) {
            String cell = cell(column);
            if (!cell.matches("-|\\d{1,12}")) {
                throw new IllegalArgumentException("\"" + cell + "\" in column " + column + " is no number of ms");
            }
            return cell.equals("-") ? Optional.empty() : Optional.of(Long.parseLong(cell) / 1000.0);
        }
    }

    /** Of the runs of one event, in seconds. */
    record GapSummary(double median, double worst) {

        /** Empty if there is no run, or if one failed before it could measure. That may have been the worst. */
        static Optional<GapSummary> of(List<Run> runs, String column) {
            List<Double> sorted = runs.stream()
                    .flatMap(run -> run.seconds(column).stream())
                    .sorted()
                    .toList();
            int count = sorted.size();
            return count == 0 || count < runs.size()
                    ? Optional.empty()
                    : Optional.of(new GapSummary(
                            (sorted.get((count - 1) / 2) + sorted.get(count / 2)) / 2, sorted.getLast()));
        }
    }

    /** @throws IllegalArgumentException if the text is no result of a campaign */
    static GapResults parse(String text) {
        List<String> lines = text.lines().toList();
        if (lines.isEmpty() || !lines.getFirst().startsWith("event\t")) {
            throw new IllegalArgumentException("this is no result of e2e/campaign; its first column must be \"event\"");
        }
        String[] columns = lines.getFirst().split("\t", -1);
        return new GapResults(lines.stream()
                .skip(1)
                .map(line -> run(columns, line))
                .collect(groupingBy(run -> run.cell("event"), LinkedHashMap::new, toList())));
    }

    private static Run run(String[] columns, String line) {
        String[] values = line.split("\t", -1);
        if (values.length != columns.length) {
            throw new IllegalArgumentException("this line does not have " + columns.length + " cells: " + line);
        }
        Map<String, String> cells = new HashMap<>();
        for (int i = 0; i < columns.length; i++) {
            cells.put(columns[i], values[i]);
        }
        return new Run(cells);
    }

    List<Run> runs(String event, String contestant) {
        return events.getOrDefault(event, List.of()).stream()
                .filter(run -> run.cell("contestant").equals(contestant))
                .toList();
    }

    Optional<GapSummary> gap(String event, String contestant) {
        return GapSummary.of(runs(event, contestant), "gap_ms");
    }

    String description(String event) {
        return runs(event, HOLDFAST).getFirst().cell("description");
    }

    /** Markdown for the manual, with a line for each event. */
    String table() {
        return "| event | runs | %s | Holdfast's bound |\n|---|---|---|%s\n%s\nMeasured with %s.\n"
                .formatted(
                        String.join(" | ", CONTESTANTS),
                        "---|".repeat(CONTESTANTS.size()),
                        events.keySet().stream().map(this::line).collect(joining()),
                        events.values().stream()
                                .flatMap(List::stream)
                                .map(run -> run.cell("setting").replaceFirst("^[-0-9]+ with ", ""))
                                .distinct()
                                .collect(joining(", and with ")));
    }

    private String line(String event) {
        return "| %s | %d | %s | %s |\n"
                .formatted(
                        description(event),
                        runs(event, HOLDFAST).size(),
                        CONTESTANTS.stream().map(each -> cell(event, each)).collect(joining(" | ")),
                        bound(event));
    }

    private String bound(String event) {
        List<Run> runs = runs(event, HOLDFAST);
        long missed = runs.stream().filter(run -> run.cell("kept").equals("no")).count();
        return runs.getFirst().cell("bound")
                + (missed == 0 ? "" : ", **missed in %d of %d**".formatted(missed, runs.size()));
    }

    private String cell(String event, String contestant) {
        return gap(event, contestant)
                .map(gap -> String.format(Locale.ROOT, "%.1f (%.1f)", gap.median, gap.worst))
                .orElse(runs(event, contestant).isEmpty() ? "" : "a run failed");
    }
}

package dev.holdfast.e2e;

import static java.util.stream.Collectors.joining;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.function.Function;
import java.util.stream.Stream;

/** The outcomes of a campaign, a line for each: {@code gaps.tsv} for benchmarks/month, and {@code gaps.md} to read. */
final class CampaignReport {

    private final List<Outcome> outcomes = new ArrayList<>();
    private final String setting;

    /** @param setting when, where and on what the campaign runs */
    CampaignReport(String setting) {
        this.setting = setting;
    }

    void add(List<Outcome> more) {
        outcomes.addAll(more);
        List<String> order =
                outcomes.stream().map(it -> it.incident().id()).distinct().toList();
        outcomes.sort(Comparator.comparingInt(it -> order.indexOf(it.incident().id())));
    }

    void write(Path folder) throws IOException {
        Files.createDirectories(folder);
        Files.writeString(folder.resolve("gaps.tsv"), values());
        Files.writeString(folder.resolve("gaps.md"), table());
    }

    private String values() {
        return "# %s\nevent\tdescription\tbound\tkept\t%s\n".formatted(setting, each(Figure::column, "\t"))
                + lines(outcome -> String.join(
                        "\t",
                        outcome.incident().id(),
                        outcome.incident().description(),
                        bounds(outcome),
                        kept(outcome),
                        each(figure -> cell(outcome, figure, "%.0f", 1), "\t")));
    }

    String table() {
        return """
                # Gaps in the work, run by run

                %s. All times are seconds. [The manual](../../docs/measurements.md#measured-gaps) explains the method.

                | event | %s | bound | kept |
                |---|%s|---|---|
                """.formatted(setting, each(Figure::words, " | "), each(_ -> "---", "|"))
                + lines(outcome -> "| %s | %s | %s | %s |"
                        .formatted(
                                outcome.incident().id(),
                                each(figure -> cell(outcome, figure, "%.2f", 1000), " | "),
                                bounds(outcome),
                                kept(outcome)));
    }

    private String lines(Function<Outcome, String> line) {
        return outcomes.stream().map(outcome -> line.apply(outcome) + '\n').collect(joining());
    }

    private static String each(Function<Figure, String> cell, String separator) {
        return Stream.of(Figure.values()).map(cell).collect(joining(separator));
    }

    private static String cell(Outcome outcome, Figure figure, String format, double millisPerUnit) {
        var measured = outcome.figures().get(figure);
        return measured == null ? "-" : String.format(Locale.ROOT, format, measured.toMillis() / millisPerUnit);
    }

    private static String bounds(Outcome outcome) {
        return outcome.incident().bounds().stream().map(Object::toString).collect(joining(", "));
    }

    private static String kept(Outcome outcome) {
        return outcome.complaints().isEmpty() ? "yes" : "no";
    }
}

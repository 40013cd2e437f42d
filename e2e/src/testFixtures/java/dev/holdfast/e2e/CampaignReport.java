package dev.holdfast.e2e;

import static java.util.stream.Collectors.joining;

import dev.holdfast.e2e.Figure.Limit;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import java.util.stream.Stream;

/**
 * Writes the outcomes of the fault campaign as tab-separated values, one line per outcome. The benchmarks generate the
 * manual's table from this file.
 */
final class CampaignReport {

    private static final String HEADER = String.join(
            "\t",
            "event",
            "description",
            "contestant",
            "bound",
            "kept",
            "aim",
            "reached",
            each(Figure::column),
            "setting");

    private final List<String> lines = new ArrayList<>();

    /** @param setting when and on what they were measured */
    void add(List<Outcome> outcomes, String setting) {
        outcomes.forEach(outcome -> lines.add(String.join(
                "\t",
                outcome.incident().id(),
                outcome.incident().description(),
                outcome.competitor().displayName(),
                formatLimits(outcome.bounds()),
                outcome.failures().isEmpty() ? verdict(outcome, outcome.bounds()) : "failed",
                formatLimits(outcome.aims()),
                verdict(outcome, outcome.aims()),
                each(figure -> Optional.ofNullable(outcome.figures().get(figure))
                        .map(Duration::toMillis)
                        .map(String::valueOf)
                        .orElse("-")),
                setting)));
    }

    private static String formatLimits(List<Limit> limits) {
        return limits.stream().map(Limit::toString).collect(joining(", "));
    }

    private static String verdict(Outcome outcome, List<Limit> limits) {
        if (limits.isEmpty()) {
            return "";
        }
        return limits.stream().allMatch(outcome::meets) ? "yes" : "no";
    }

    /**
     * Keeps the file's lines of the events that this report lacks, because a whole campaign takes hours.
     *
     * @param events the ids of all events that exist, in the order for the file
     */
    void write(Path file, List<String> events) throws IOException {
        List<String> measured = lines.stream().map(CampaignReport::event).toList();
        List<String> earlier = Files.exists(file) ? Files.readAllLines(file) : List.of();
        Stream<String> kept = earlier.stream()
                .filter(line -> earlier.getFirst().equals(HEADER))
                .filter(line -> events.contains(event(line)) && !measured.contains(event(line)));
        Files.createDirectories(file.getParent());
        Files.writeString(
                file,
                text(Stream.concat(kept, lines.stream())
                        .sorted(Comparator.comparingInt(line -> events.indexOf(event(line))))));
    }

    private static String event(String line) {
        return line.split("\t", -1)[0];
    }

    private static String each(Function<Figure, String> cell) {
        return Stream.of(Figure.values()).map(cell).collect(joining("\t"));
    }

    private static String text(Stream<String> lines) {
        return Stream.concat(Stream.of(HEADER), lines).collect(joining("\n", "", "\n"));
    }

    @Override
    public String toString() {
        return text(lines.stream());
    }
}

package dev.holdfast.e2e;

import static java.util.Objects.requireNonNull;
import static java.util.function.Function.identity;
import static java.util.stream.Collectors.toMap;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The verdict of the campaign, on logs with a planted delay and on the recorded runs. */
class GapBoundsTest {

    private static final Map<String, Incident> EVENTS = Stream.concat(
                    ComparedIncidents.all().stream(), Incidents.all().stream())
            .flatMap(List::stream)
            .collect(toMap(Incident::id, identity(), (first, _) -> first));

    /** Pod a works for the last time at 1 s, and pod b goes on after the gap. */
    private static Outcome failover(String event, Competitor competitor, long gapMillis) {
        WorkLog log = WorkLog.parse(Stream.of("1000000 work 1 a", (1000 + gapMillis) + "000 work 2 b"), "work");
        return new Outcome(
                requireNonNull(EVENTS.get(event)), competitor, Map.of(Figure.GAP, log.longestGap()), List.of());
    }

    @ParameterizedTest
    @CsvSource({"rollout, 1", "drain, 1", "machine-lost, 11", "freeze, 12"})
    void failoverFailsIfItIsAMillisecondSlowerThanPromised(String event, long seconds) {
        long promised = seconds * 1000;

        assertThat(failover(event, Competitor.HOLDFAST, promised).failureMessages())
                .isEmpty();
        assertThat(failover(event, Competitor.HOLDFAST, promised + 1).failureMessages())
                .containsExactly("%s, Holdfast: %d ms instead of gap ≤ %d s".formatted(event, promised + 1, seconds));
    }

    @Test
    void missedAimFailsNothing() {
        Outcome outcome = failover("rollout", Competitor.HOLDFAST, 900);

        assertThat(outcome.aims()).isNotEmpty().noneMatch(outcome::meets);
        assertThat(outcome.failureMessages()).isEmpty();
    }

    @Test
    void slowRivalFailsNothing() {
        assertThat(failover("rollout", Competitor.CLIENT_GO, 60_000).failureMessages())
                .isEmpty();
    }

    @Test
    void boundOnAFigureThatWasNotMeasuredFails() {
        assertThat(failover("deaf", Competitor.SCRIPT, 100).failureMessages())
                .containsExactly("deaf, Holdfast: no figure instead of beyond the event ≤ 1 s");
    }

    /** With {@code -Ddocs.update}, this test judges the recorded figures again. */
    @Test
    void resultFileHasTheBoundsAndAimsOfTheCode() throws IOException {
        Path file = Project.ROOT.resolve("benchmarks/reports/gaps.tsv");
        List<List<String>> lines = Files.readAllLines(file).stream()
                .map(line -> List.of(line.split("\t", -1)))
                .toList();
        List<String> columns = lines.getFirst();
        var report = new CampaignReport();
        lines.stream()
                .skip(1)
                .map(cells -> IntStream.range(0, cells.size()).boxed().collect(toMap(columns::get, cells::get)))
                .forEach(run -> report.add(List.of(recorded(run)), requireNonNull(run.get("setting"))));
        if (System.getProperty("docs.update") != null) {
            Files.writeString(file, report.toString());
        }

        assertThat(file)
                .as("write it again: mvn -pl e2e -am test -Dtest=GapBoundsTest -Ddocs.update")
                .hasContent(report.toString());
    }

    private static Outcome recorded(Map<String, String> run) {
        return new Outcome(
                requireNonNull(EVENTS.get(run.get("event")), run::toString),
                Stream.of(Competitor.values())
                        .filter(competitor -> competitor.displayName().equals(run.get("contestant")))
                        .findFirst()
                        .orElseThrow(),
                Stream.of(Figure.values())
                        .filter(figure -> !"-".equals(run.get(figure.column())))
                        .collect(toMap(
                                identity(),
                                figure -> Duration.ofMillis(Long.parseLong(requireNonNull(run.get(figure.column())))))),
                "failed".equals(run.get("kept")) ? List.of(new AssertionError("recorded")) : List.of());
    }
}

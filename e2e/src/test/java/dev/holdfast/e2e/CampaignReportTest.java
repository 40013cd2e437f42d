package dev.holdfast.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class CampaignReportTest {

    private static Outcome outcome(String event, Competitor competitor, int seconds) {
        Incident incident = Incident.of(event, "words", _ -> {})
                .withBounds(Figure.GAP.atMost(2))
                .withAims(Figure.GAP.atMost(0.5));
        return new Outcome(incident, competitor, Map.of(Figure.GAP, Duration.ofSeconds(seconds)), List.of());
    }

    @Test
    void campaignOfSomeEventsReplacesOnlyTheirRuns(@TempDir Path folder) throws IOException {
        Path file = folder.resolve("gaps.tsv");
        var whole = new CampaignReport();
        whole.add(
                List.of(
                        outcome("crash", Competitor.HOLDFAST, 9),
                        outcome("drain", Competitor.HOLDFAST, 1),
                        outcome("removed", Competitor.HOLDFAST, 1)),
                "Monday");
        whole.write(file, List.of("crash", "drain", "removed"));

        var part = new CampaignReport();
        part.add(
                List.of(outcome("crash", Competitor.HOLDFAST, 3), outcome("crash", Competitor.CLIENT_GO, 3)), "Friday");
        part.write(file, List.of("crash", "drain"));

        assertThat(Files.readString(file).replace('\t', ';').lines().skip(1))
                .containsExactly(
                        "crash;words;Holdfast;gap ≤ 2 s;no;gap ≤ 0.5 s;no;3000;-;-;-;-;Friday",
                        "crash;words;client-go, its defaults;;;;;3000;-;-;-;-;Friday",
                        "drain;words;Holdfast;gap ≤ 2 s;yes;gap ≤ 0.5 s;no;1000;-;-;-;-;Monday");
    }
}

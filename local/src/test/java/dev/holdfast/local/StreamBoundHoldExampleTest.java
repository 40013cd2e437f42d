package dev.holdfast.local;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.holdfast.kit.Executables;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.LocalDateTime;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Runs the replicas of examples/stream-bound-hold without a cluster, with the script of their Deployment. */
@Tag("slice-keys")
@Timeout(120)
class StreamBoundHoldExampleTest {
    private static final Path FOLDER = Path.of("..", "examples", "stream-bound-hold");

    /** One line, such as {@code 2026-11-26T12:00:03.004 pod-0 prints with token 17}. */
    private record TermRecord(LocalDateTime at, String pod, long token) {
        static TermRecord of(String line) {
            var words = line.split(" ");
            return new TermRecord(LocalDateTime.parse(words[0]), words[1], Long.parseLong(words[5]));
        }
    }

    @Test
    void waitingPodGetsTheKeyWhenTheHolderIsKilled(@TempDir Path directory) throws Exception {
        assumeTrue(Executables.has("perl"), "install Perl");
        var manifests = ExampleCluster.manifests(FOLDER.resolve("deployment.yaml"));
        var program = directory.resolve("print.pl");
        Files.writeString(program, manifests.getLast().at("/data/print.pl").asText());
        var script = manifests
                .getFirst()
                .at("/spec/template/spec/containers/0/command/2")
                .asText()
                .replace("/app/print.pl", program.toString());
        // Both replicas append to one file, so its lines have the order in which they were written.
        var journal = directory.resolve("journal");
        try (var cluster = ExampleCluster.of(FOLDER.resolve("lock.yaml"), 2)) {
            for (var pod : cluster.pods()) {
                var command = List.of("bash", "-c", "exec >>\"$JOURNAL\"\n" + script);
                cluster.startApplication("print-" + pod.name(), pod, command, Map.of("JOURNAL", journal.toString()));
            }
            // The lease lasts a minute, so these turns show that no pod waits for its expiry.
            await().atMost(Duration.ofSeconds(60))
                    .until(() -> Files.exists(journal) && turns(journal).size() >= 5);
        }
        var turns = turns(journal);

        assertThat(turns).extracting(TermRecord::pod).contains("pod-0", "pod-1");
        assertThat(turns).extracting(TermRecord::token).isSorted().doesNotHaveDuplicates();
        for (int i = 1; i < turns.size(); i++) {
            var between = Duration.between(turns.get(i - 1).at(), turns.get(i).at());
            // The work takes three seconds, or more on a busy machine.
            assertThat(between).isGreaterThanOrEqualTo(Duration.ofMillis(2900));
        }
    }

    private static List<TermRecord> turns(Path journal) throws Exception {
        return Files.readAllLines(journal).stream()
                .filter(line -> line.contains(" prints "))
                .map(TermRecord::of)
                .toList();
    }
}

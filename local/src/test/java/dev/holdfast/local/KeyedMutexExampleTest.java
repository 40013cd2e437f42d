package dev.holdfast.local;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.holdfast.kit.Executables;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/** Runs the replicas of examples/keyed-mutex without a cluster, with the script of their Deployment. */
@Timeout(120)
@Execution(ExecutionMode.CONCURRENT)
@Tag("thorough")
class KeyedMutexExampleTest {
    private static final Path FOLDER = Path.of("..", "examples", "keyed-mutex");

    /** One line, such as {@code order-1 begun by pod-0 with token 1795482576647014}. */
    private record Line(String order, String what, String pod, long token) {
        static Line of(String text) {
            var words = text.split(" ");
            return new Line(words[0], words[1], words[3], Long.parseLong(words[6]));
        }
    }

    @Test
    void oneReplicaAtATimeWorksOnEachOrder(@TempDir Path directory) throws Exception {
        assumeTrue(Executables.has("curl"), "install curl");
        // All replicas append to one file, so its lines have the order in which they were written.
        var journal = directory.resolve("journal");
        try (var cluster = ExampleCluster.of(FOLDER.resolve("lock.yaml"), 3)) {
            var command = List.of("bash", "-c", "exec >>\"$JOURNAL\"\n" + script());
            for (var pod : cluster.pods()) {
                cluster.startExample("app-" + pod.name(), pod, command, Map.of("JOURNAL", journal.toString()));
            }
            await().atMost(Duration.ofSeconds(60))
                    .until(() ->
                            Files.exists(journal) && Files.readAllLines(journal).size() > 40);
        }
        var lines = Files.readAllLines(journal).stream().map(Line::of).toList();

        assertThat(lines).extracting(Line::pod).contains("pod-0", "pod-1", "pod-2");
        assertThat(lines.stream().map(Line::order).collect(Collectors.toSet())).hasSize(3);
        var latest = new HashMap<String, Line>();
        for (var line : lines) {
            var before = latest.put(line.order(), line);
            if (before == null || line.what().equals("begun")) {
                assertThat(line.token()).isGreaterThan(before == null ? 0 : before.token());
            } else {
                assertThat(line)
                        .as("after " + before)
                        .isEqualTo(new Line(before.order(), "done", before.pod(), before.token()));
                assertThat(before.what()).isEqualTo("begun");
            }
        }
    }

    private static String script() throws Exception {
        return ExampleCluster.manifests(FOLDER.resolve("deployment.yaml"))
                .getFirst()
                .at("/spec/template/spec/containers/0/command/2")
                .asText();
    }
}

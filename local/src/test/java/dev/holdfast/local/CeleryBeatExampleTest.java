package dev.holdfast.local;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.holdfast.kit.CommandLine;
import dev.holdfast.kit.Executables;
import dev.holdfast.local.LocalCluster.Pod;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Runs holdfast-run with the lock of examples/celery-beat in two local pods. Its command is worse than Celery, because it ignores SIGTERM. */
@Tag("slice-celery")
@Timeout(120)
class CeleryBeatExampleTest {
    private static final Path FOLDER = Path.of("..", "examples", "celery-beat");
    private static final Duration PATIENCE = Duration.ofSeconds(40);
    private static final String SCHEDULER =
            "trap '' TERM; while true; do echo \"$HOLDFAST_FENCING_TOKEN $HOSTNAME\" >>\"$JOURNAL\"; sleep 0.05; done";

    @TempDir
    Path directory;

    @Test
    void commandEndsBeforeItStartsInTheNextPod() throws Exception {
        assumeTrue(Executables.has("go") && Files.exists(Path.of("/dev/shm")), "install Go, on Linux");
        // Both commands append to one file, so its lines have the order in which they were written.
        var journal = Files.createFile(directory.resolve("journal"));
        var lock = Files.readString(FOLDER.resolve("manifests/lock.yaml")).replace("{}", "{leaseDuration: 5s}");
        var binary = directory.resolve("holdfast-run").toString();
        CommandLine.of("go", "build", "-C", "../clients/go/cmd/holdfast-run", "-o", binary)
                .timeout(CommandLine.NO_TIMEOUT)
                .output();
        var command = List.of(binary, "--grace", "200ms", "beat", "--", "bash", "-c", SCHEDULER);
        try (var cluster = ExampleCluster.of(Files.writeString(directory.resolve("lock.yaml"), lock), 2)) {
            for (var pod : cluster.pods()) {
                var environment = Map.of("JOURNAL", journal.toString());
                cluster.startExample("beat-" + pod.name(), pod, command, environment);
            }
            await().atMost(PATIENCE).until(() -> !Files.readAllLines(journal).isEmpty());
            var first = cluster.pod(Files.readAllLines(journal).getFirst().split(" ")[1]);
            var second = cluster.pods().get(1 - cluster.pods().indexOf(first));

            first.api().resign("beat", Duration.ofSeconds(5));
            awaitWork(journal, second);
            second.process().freeze();
            awaitWork(journal, first);
            second.process().thaw();
        }

        assertThat(Files.readAllLines(journal))
                .extracting(line -> Long.parseLong(line.split(" ")[0]))
                .isSorted();
    }

    /** Waits for ten more lines of this pod, so that the other one has time to write between them. */
    private static void awaitWork(Path journal, Pod pod) throws Exception {
        int seen = Files.readAllLines(journal).size();
        await("work of " + pod.name())
                .atMost(PATIENCE)
                .until(() -> Files.readAllLines(journal).stream()
                                .skip(seen)
                                .filter(line -> line.endsWith(" " + pod.name()))
                                .count()
                        >= 10);
    }
}

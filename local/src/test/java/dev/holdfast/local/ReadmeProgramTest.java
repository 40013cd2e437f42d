package dev.holdfast.local;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Runs the README's first program beside real sidecars. The lock has a Service, which means nothing without a cluster. */
@Tag("thorough")
@Timeout(180)
class ReadmeProgramTest {

    private static final Duration PATIENCE = Duration.ofSeconds(30);

    @Test
    void onlyProgramLeadsAlthoughAnotherSidecarHolds() throws Exception {
        String program = Files.readString(Path.of("../README.md")).split("```(python)?\n", 3)[1];
        String client = Path.of("../clients/python/src").toRealPath().toString();
        try (var cluster = ExampleCluster.of(Path.of("../examples/leader-election/lock.yaml"), 2)) {
            var rows = await().atMost(PATIENCE)
                    .until(cluster::rows, all -> all.stream().anyMatch(ReadmeProgramTest::holds));
            var standby = cluster.pods().get(holds(rows.getFirst()) ? 1 : 0);

            var running = cluster.startApplication(
                    "readme", standby, List.of("python3", "-Buc", program), Map.of("PYTHONPATH", client));

            await().atMost(PATIENCE)
                    .untilAsserted(() -> assertThat(cluster.output(running)).contains("wrote the report with token"));
        }
    }

    private static boolean holds(LiveTable.PodLockState row) {
        return row.response() != null && row.response().held();
    }
}

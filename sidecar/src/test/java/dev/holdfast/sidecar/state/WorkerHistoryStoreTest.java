package dev.holdfast.sidecar.state;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.sidecar.workers.WorkerReport.History;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class WorkerHistoryStoreTest {

    private final Path file;

    WorkerHistoryStoreTest(@TempDir Path directory) {
        file = directory.resolve("workers");
    }

    private WorkerHistoryStore start() {
        return new WorkerHistoryStore(Optional.of(file));
    }

    @Test
    void nextSidecarKnowsEachLock() throws IOException {
        Files.writeString(file, "payments\n");
        WorkerHistoryStore seen = start();

        seen.put("payments", History.LONG_RUNNING);
        seen.put("reports", History.ONE_SHOT_ONLY);
        seen.put("setup", History.ONE_SHOT_ONLY);
        seen.put("setup", History.NONE);

        await().untilAsserted(() -> {
            assertThat(file).hasContent("payments\nreports\nreports once\n");
            assertThat(start().workerHistoryByLock())
                    .isEqualTo(Map.of("payments", History.LONG_RUNNING, "reports", History.ONE_SHOT_ONLY));
        });
    }

    @Test
    void fileOfAReleasedSidecarOpens() throws IOException {
        Files.copy(Path.of("../compatibility/eaf571bc/saved-leases/workers"), file);

        assertThat(start().workerHistoryByLock())
                .isEqualTo(Map.of("reports", History.LONG_RUNNING, "workers", History.LONG_RUNNING));
    }

    @Test
    void fileOfAReleasedSidecarSaysWhichWorkersRanOnce() throws IOException {
        Files.copy(Path.of("../compatibility/bfff8980/saved-leases/workers"), file);

        assertThat(start().workerHistoryByLock())
                .isEqualTo(Map.of(
                        "payments",
                        History.LONG_RUNNING,
                        "reports",
                        History.LONG_RUNNING,
                        "setup",
                        History.ONE_SHOT_ONLY));
    }

    @Test
    void onlyTheBeginningOfALargeFileIsRead() throws IOException {
        Files.writeString(file, "payments\n".repeat(10_000) + "reports\n");

        assertThat(start().workerHistoryByLock()).containsKey("payments").doesNotContainKey("reports");
    }

    @Test
    void linkIsNotFollowed() throws IOException {
        Files.createSymbolicLink(file, Files.writeString(file.resolveSibling("other"), "payments\n"));

        assertThat(start().workerHistoryByLock()).isEmpty();
    }
}

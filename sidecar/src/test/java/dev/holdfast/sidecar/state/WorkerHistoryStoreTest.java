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

        seen.put("payments", History.LASTING);
        seen.put("reports", History.ONCE);
        seen.put("setup", History.ONCE);
        seen.put("setup", History.NONE);

        await().untilAsserted(() -> {
            assertThat(file).hasContent("payments\nreports\nreports once\n");
            assertThat(start().workerHistoryByLock()).isEqualTo(Map.of("payments", History.LASTING, "reports", History.ONCE));
        });
    }

    @Test
    void fileOfAReleasedSidecarOpens() throws IOException {
        Files.copy(Path.of("../compatibility/eaf571bc/saved-leases/workers"), file);

        assertThat(start().workerHistoryByLock()).isEqualTo(Map.of("reports", History.LASTING, "workers", History.LASTING));
    }

    @Test
    void fileOfAReleasedSidecarSaysWhichWorkersRanOnce() throws IOException {
        Files.copy(Path.of("../compatibility/bfff8980/saved-leases/workers"), file);

        assertThat(start().workerHistoryByLock())
                .isEqualTo(Map.of("payments", History.LASTING, "reports", History.LASTING, "setup", History.ONCE));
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

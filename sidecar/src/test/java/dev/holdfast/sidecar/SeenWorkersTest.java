package dev.holdfast.sidecar;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class SeenWorkersTest {

    private final Path file;

    SeenWorkersTest(@TempDir Path directory) {
        file = directory.resolve("workers");
    }

    private SeenWorkers start() {
        return new SeenWorkers(Optional.of(file));
    }

    @Test
    void nextSidecarKnowsEachLockFromOneLine() throws IOException {
        Files.writeString(file, "payments\n");
        SeenWorkers seen = start();

        seen.add("payments");
        seen.add("reports");
        seen.add("reports");

        await().untilAsserted(() -> assertThat(start().locks()).containsOnly("payments", "reports"));
        assertThat(file).hasContent("payments\nreports\n");
    }

    @Test
    void fileOfAReleasedSidecarOpens() throws IOException {
        Files.copy(Path.of("../compatibility/eaf571bc/saved-leases/workers"), file);

        assertThat(start().locks()).containsOnly("reports", "workers");
    }

    @Test
    void onlyTheBeginningOfALargeFileIsRead() throws IOException {
        Files.writeString(file, "payments\n".repeat(10_000) + "reports\n");

        assertThat(start().locks()).contains("payments").doesNotContain("reports");
    }

    @Test
    void linkIsNotFollowed() throws IOException {
        Files.createSymbolicLink(file, Files.writeString(file.resolveSibling("other"), "payments\n"));

        assertThat(start().locks()).isEmpty();
    }
}

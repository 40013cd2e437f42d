package dev.holdfast.sidecar.config;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

@Timeout(60)
class ConfigWatchTest {

    private final BlockingQueue<LockConfig> changes = new LinkedBlockingQueue<>();
    private final BlockingQueue<Optional<Map<String, String>>> labels = new LinkedBlockingQueue<>();

    @TempDir
    private Path directory;

    private void write(String lock, String fields) throws IOException {
        Files.writeString(
                Files.createDirectories(directory.resolve("locks")).resolve(lock + ".json"),
                "{\"lock\":\"" + lock + "\"," + fields
                        + ",\"nodeSet\":{\"name\":\"a\",\"uid\":\"u\",\"maxLeaseDuration\":\"60s\",\"nodes\":[\"redis-0:6379\"]}}");
    }

    @Test
    void takesUpLabelsAndSettingsThatChange() throws Exception {
        write("jobs", "\"mode\":\"Shards\",\"shards\":8,\"leaseDuration\":\"10s\"");
        write("payments", "\"mode\":\"Leader\",\"leaseDuration\":\"10s\"");
        write("reports", "\"mode\":\"Leader\",\"leaseDuration\":\"10s\"");
        Files.writeString(directory.resolve("labels"), "size=\"small\"");
        SidecarConfig config =
                SidecarConfig.read(Map.of("HOLDFAST_CONFIG", directory.toString(), "HOLDFAST_POD", "pod-1"));

        try (ConfigWatch watch = new ConfigWatch(config, (_, now) -> changes.add(now), (_, _) -> {}, labels::add)) {
            watch.readInitialLabels();
            assertThat(labels.remove()).hasValue(Map.of("size", "small"));
            write("jobs", "\"mode\":\"Shards\",\"shards\":16,\"leaseDuration\":\"20s\"");
            write("payments", "\"mode\":\"Leader\",\"leaseDuration\":\"10s\",\"prefer\":[{\"size\":\"large\"}]");
            write(
                    "reports",
                    "\"mode\":\"Leader\",\"leaseDuration\":\"10s\",\"handOverTimeout\":\"5m\",\"revision\":\"0123abcd\"");
            Files.writeString(directory.resolve("labels"), "size=\"large\"\nzone=\"a\"");
            watch.start();

            // A poll reads the locks before the labels.
            assertThat(labels.take()).hasValue(Map.of("size", "large", "zone", "a"));
            assertThat(changes)
                    .extracting(LockConfig::preferredLabels)
                    .containsExactly(List.of(), List.of(Map.of("size", "large")), List.of());
            assertThat(changes).extracting(LockConfig::shardCount).containsExactly(16, 0, 0);
            assertThat(List.copyOf(changes).getLast().handOverTimeout()).hasValue(Duration.ofMinutes(5));
            assertThat(changes)
                    .extracting(LockConfig::revision)
                    .containsExactly(Optional.empty(), Optional.empty(), Optional.of("0123abcd"));
        }
    }
}

package dev.holdfast.conformance;

import static dev.holdfast.conformance.Languages.LONG;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.kit.CommandLine;
import dev.holdfast.redlock.redis.RedisCluster;
import dev.holdfast.sidecar.faults.SidecarProcess;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Gives two real sidecars to the tests in the folder frameworks, which install theirs from PyPI and npm. */
@Tag("slice-clients")
class FrameworksTest {
    @Test
    @Timeout(900)
    void clientsWorkInsideRealFrameworks(@TempDir Path temporary) throws Exception {
        try (RedisCluster nodes = new RedisCluster(3, LONG);
                SidecarProcess a = sidecar("a", nodes);
                SidecarProcess b = sidecar("b", nodes)) {
            String output = CommandLine.bash(Driver.CLIENTS, "conformance/frameworks/run " + a.base() + " " + b.base())
                    .env("TMPDIR", temporary.toString()) // A killed Celery worker leaves a folder there.
                    .output()
                    .strip();
            assertThat(output.lines().toList().getLast())
                    .matches("\\d+ passed.*")
                    .doesNotContain("skipped");
        }
    }

    private static SidecarProcess sidecar(String pod, RedisCluster nodes) throws IOException {
        return new SidecarProcess(
                pod, "reports", Duration.ofSeconds(5), nodes.set(), nodes.set().nodes(), Map.of(), List.of());
    }
}

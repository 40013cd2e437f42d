package dev.holdfast.local;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.kit.CommandLine;
import dev.holdfast.kit.Jdk;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Runs the tests of clients/conformance/frameworks, which start {@code holdfast local} from this build's classes. */
@Tag("slice-clients")
class FrameworksTest {
    @Test
    @Timeout(1000)
    void samplesAndClientsWorkInsideRealFrameworks(@TempDir Path temporary) throws Exception {
        String output = CommandLine.bash(Path.of(".."), "clients/conformance/frameworks/run")
                .env("HOLDFAST_CLASS_PATH", Jdk.classPath())
                .env("HOLDFAST_JAVA_HOME", System.getProperty("java.home"))
                .env("TMPDIR", temporary.toString())
                .timeout(Duration.ofMinutes(15))
                .output()
                .strip();

        assertThat(output.lines().toList().getLast()).matches("\\d+ passed.*").doesNotContain("skipped");
    }
}

package dev.holdfast.conformance;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Path;

/** Runs the tools of the other languages. */
final class Shell {
    static final Path CLIENTS = Path.of("..").toAbsolutePath().normalize();

    private Shell() {}

    /** Returns the standard output, and fails unless each command succeeds. */
    static String run(Path folder, String script) throws IOException, InterruptedException {
        Process process = new ProcessBuilder("bash", "-euo", "pipefail", "-c", script)
                .directory(folder.toFile())
                .redirectError(ProcessBuilder.Redirect.INHERIT)
                .start();
        String output = new String(process.getInputStream().readAllBytes(), UTF_8);
        assertThat(process.waitFor()).as("%s%n%s", script, output).isZero();
        return output.strip();
    }
}

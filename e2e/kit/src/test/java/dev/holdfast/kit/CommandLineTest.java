package dev.holdfast.kit;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.lang.ProcessBuilder.Redirect;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

@Timeout(30)
class CommandLineTest {

    @Test
    void returnsExitCodeAndOutput() {
        assertThat(CommandLine.of("sh", "-c", "echo out; echo err >&2; exit 3").run())
                .isEqualTo(new CommandResult(3, "out\nerr\n"));
    }

    @Test
    void endsAProgramThatHangs() {
        CommandLine command = CommandLine.of("sh", "-c", "echo loading; sleep 60; echo done");

        assertThatThrownBy(command.timeout(Duration.ofSeconds(2))::run)
                .hasMessageContaining("did not end")
                .hasMessageEndingWith("loading\n");
    }

    @Test
    void programGetsItsDirectoryVariablesAndInput(@TempDir Path folder) throws IOException {
        CommandLine command = CommandLine.of("sh", "-c", "pwd -P; echo $KEPT$REMOVED; cat; echo err >&2")
                .in(folder)
                .env("KEPT", "kept")
                .env("REMOVED", "removed")
                .unsetEnvMatching("REM.*")
                .input("input")
                .redirectErrors(Redirect.DISCARD);

        assertThat(command.output()).isEqualTo(folder.toRealPath() + "\nkept\ninput");
    }

    @Test
    void scriptEndsAtItsFirstFailure(@TempDir Path folder) {
        assertThatThrownBy(CommandLine.bash(folder, "echo first; false | cat; echo second")::output)
                .hasMessageEndingWith("ended with 1: first\n");
    }
}

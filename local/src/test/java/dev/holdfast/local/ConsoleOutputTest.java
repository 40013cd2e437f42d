package dev.holdfast.local;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import org.junit.jupiter.api.Test;

class ConsoleOutputTest {
    private final ByteArrayOutputStream output = new ByteArrayOutputStream();

    @Test
    void printsPlainAsciiWithoutUnicode() {
        var consoleOutput = screen(80, false);

        consoleOutput.printStep("kill -9 pod-1");
        consoleOutput.printSuccess("pod-0 holds");
        consoleOutput.printStep("freeze pod-0");
        consoleOutput.printFailure("no pod took over");

        assertThat(output.toString(StandardCharsets.UTF_8)).isEqualTo("""
                  kill -9 pod-1           ok pod-0 holds
                  freeze pod-0            FAILED no pod took over
                """);
    }

    @Test
    void narrowTerminalShowsTheOutcomeBelowTheStep() {
        var consoleOutput = screen(60, true);

        consoleOutput.printStep("kill -9 pod-1");
        consoleOutput.printSuccess("pod-0 holds");

        assertThat(output.toString(StandardCharsets.UTF_8)).isEqualTo("""
                  kill -9 pod-1
                    ✓ pod-0 holds
                """);
    }

    private ConsoleOutput screen(int columns, boolean unicode) {
        return new ConsoleOutput(new PrintStream(output, true, StandardCharsets.UTF_8), true, false, unicode, columns);
    }
}

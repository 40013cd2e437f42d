package dev.holdfast.local;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.kit.Jdk;
import dev.holdfast.kit.Signals;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Uses real processes. */
class ProcessSupervisorTest {
    @ParameterizedTest
    @ValueSource(strings = {"KILL", "TERM", "INT", "HUP"})
    void noProcessOutlivesTheLauncher(String signal) throws Exception {
        // The default signals are restored, because a program inherits ignored signals, for example from nohup.
        var launcher = new ProcessBuilder(
                        "env",
                        "--default-signal=TERM,INT,HUP",
                        Jdk.program("java"),
                        "-XX:-UsePerfData",
                        "-XX:TieredStopAtLevel=1",
                        "-cp",
                        System.getProperty("java.class.path"),
                        WatchedProgram.class.getName())
                .redirectError(ProcessBuilder.Redirect.INHERIT)
                .start();
        var output = new BufferedReader(new InputStreamReader(launcher.getInputStream(), StandardCharsets.UTF_8));
        var words = output.readLine().split(" ");
        var children = List.of(Long.parseLong(words[1]), Long.parseLong(words[2]));
        assertThat(children).allMatch(ProcessSupervisorTest::isAlive);

        Signals.send(signal, launcher);

        await().atMost(Duration.ofSeconds(5)).untilAsserted(() -> {
            assertThat(launcher.isAlive()).isFalse();
            assertThat(children).noneMatch(ProcessSupervisorTest::isAlive);
            assertThat(Path.of(words[0])).doesNotExist();
        });
    }

    @Test
    void closingKillsFrozenProcesses() throws Exception {
        var processSupervisor = new ProcessSupervisor();
        var child = new RestartableProcess(processSupervisor, "frozen", List.of("sleep", "600"), Map.of());
        child.start();
        await().until(() ->
                Files.exists(processSupervisor.directory().resolve("processes").resolve(Long.toString(child.pid()))));
        child.freeze();

        processSupervisor.close();

        await().atMost(Duration.ofSeconds(5)).until(() -> !child.isAlive());
        assertThat(processSupervisor.directory()).doesNotExist();
    }

    @Test
    void keepsLogsOnRequest() throws Exception {
        var processSupervisor = new ProcessSupervisor();
        var child = new RestartableProcess(processSupervisor, "speaker", List.of("echo", "last words"), Map.of());
        child.start();
        child.onExit().join();

        processSupervisor.preserveLogsAfterExit();
        processSupervisor.close();

        assertThat(child.lastLogLine()).isEqualTo("last words");
        Files.delete(processSupervisor.directory().resolve("speaker.log"));
        Files.delete(processSupervisor.directory());
    }

    @Test
    void forgetsADeadProcess() throws Exception {
        try (var processSupervisor = new ProcessSupervisor()) {
            var child = new RestartableProcess(processSupervisor, "short", List.of("true"), Map.of());
            child.start();
            child.onExit().join();

            await().until(() -> {
                try (var registered = Files.list(processSupervisor.directory().resolve("processes"))) {
                    return registered.findAny().isEmpty();
                }
            });
        }
    }

    /** Returns false for a zombie, which still has a process id but no command. */
    static boolean isAlive(long pid) {
        return ProcessHandle.of(pid)
                .filter(process -> process.isAlive() && process.info().command().isPresent())
                .isPresent();
    }
}

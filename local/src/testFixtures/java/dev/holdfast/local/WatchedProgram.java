package dev.holdfast.local;

import java.time.Duration;
import java.util.List;
import java.util.Map;

/**
 * A helper program for {@link ProcessSupervisorTest}. It runs two child processes, one of them frozen, until a signal
 * terminates it.
 */
final class WatchedProgram {
    private WatchedProgram() {}

    public static void main(String[] arguments) throws Exception {
        var processSupervisor = new ProcessSupervisor();
        var running = new RestartableProcess(processSupervisor, "running", List.of("sleep", "600"), Map.of());
        var frozen = new RestartableProcess(processSupervisor, "frozen", List.of("sleep", "600"), Map.of());
        running.start();
        frozen.start();
        RestartableProcess.sleep(Duration.ofMillis(300));
        frozen.freeze();
        System.out.println(processSupervisor.directory() + " " + running.pid() + " " + frozen.pid());
        RestartableProcess.sleep(Duration.ofMinutes(10));
        // This is never reached. It keeps the processes from being garbage collected.
        processSupervisor.close();
    }
}

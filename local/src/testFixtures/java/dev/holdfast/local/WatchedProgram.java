package dev.holdfast.local;

import java.time.Duration;
import java.util.List;
import java.util.Map;

/**
 * A helper program for {@link ProcessesTest}. It runs two child processes, one of them frozen, until a signal
 * terminates it.
 */
final class WatchedProgram {
    private WatchedProgram() {}

    public static void main(String[] arguments) throws Exception {
        var processes = new Processes();
        var running = new Program(processes, "running", List.of("sleep", "600"), Map.of());
        var frozen = new Program(processes, "frozen", List.of("sleep", "600"), Map.of());
        running.start();
        frozen.start();
        Program.pause(Duration.ofMillis(300));
        frozen.freeze();
        System.out.println(processes.directory() + " " + running.pid() + " " + frozen.pid());
        Program.pause(Duration.ofMinutes(10));
        // This is never reached. It keeps the processes from being garbage collected.
        processes.close();
    }
}

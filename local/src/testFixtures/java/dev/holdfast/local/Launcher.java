package dev.holdfast.local;

import dev.holdfast.kit.CommandLine;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/** Runs the program behind {@code ./holdfast local} in a subprocess, as that script does. Its output goes to a file. */
final class Launcher implements AutoCloseable {
    private final Path output;
    private final List<Process> launched = new ArrayList<>();

    Launcher(Path directory) {
        output = directory.resolve("output");
    }

    Process launch(String... arguments) throws IOException {
        return launch(Map.of(), arguments);
    }

    Process launch(Map<String, String> variables, String... arguments) throws IOException {
        var process = CommandLine.java(
                        "-XX:-UsePerfData",
                        "--enable-native-access=ALL-UNNAMED",
                        "-XX:+UseSerialGC",
                        "-XX:TieredStopAtLevel=1",
                        "-Dstdout.encoding=UTF-8", // Whatever the locale is.
                        "-Dholdfast.home=" + Path.of("..").toRealPath(),
                        "-cp",
                        System.getProperty("java.class.path"),
                        LocalMain.class.getName())
                .with(arguments)
                .env(variables)
                .start(output);
        launched.add(process);
        return process;
    }

    /** Returns what the latest process has printed so far. */
    String output() throws IOException {
        return Files.readString(output);
    }

    /** Returns the first of a series of free ports for three pods. Another process may still take one of them. */
    static int freePorts() throws LauncherException {
        var ports = new Ports();
        var first = ports.allocate();
        while (!(Ports.isFree(first + 1)
                && Ports.isFree(first + 10)
                && Ports.isFree(first + 11)
                && Ports.isFree(first + 20)
                && Ports.isFree(first + 21))) {
            first = ports.allocate();
        }
        return first;
    }

    /** Ends the processes that a failed test has left running. */
    @Override
    public void close() {
        for (var process : launched) {
            process.destroy();
            process.onExit().join();
        }
    }
}

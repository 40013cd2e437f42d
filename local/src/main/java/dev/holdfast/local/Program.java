package dev.holdfast.local;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/** A restartable child process, such as a sidecar or a Redis node. At most one instance runs at a time. */
final class Program {
    /**
     * The prefixes of environment variables that child processes do not inherit. A sidecar must not pick up the
     * launcher's settings, or detect a Kubernetes cluster that the launcher runs in.
     */
    private static final List<String> NOT_INHERITED = List.of("HOLDFAST_", "KUBERNETES_");

    private final Processes processes;
    private final String name;
    private final List<String> command;
    private final Map<String, String> environment;
    private final Path log;
    private volatile @Nullable Process process;

    Program(Processes processes, String name, List<String> command, Map<String, String> environment) {
        this.processes = processes;
        this.name = name;
        this.command = List.copyOf(command);
        this.environment = Map.copyOf(environment);
        this.log = processes.directory().resolve(name + ".log");
    }

    String name() {
        return name;
    }

    void start() throws LocalFailure {
        var builder =
                new ProcessBuilder(command).directory(processes.directory().toFile());
        builder.environment().keySet().removeIf(key -> NOT_INHERITED.stream().anyMatch(key::startsWith));
        builder.environment().putAll(environment);
        process = processes.start(builder, log);
    }

    /**
     * Polls until the process responds. If it exits or the timeout passes first, fails with the last line of its log.
     */
    void awaitAnswer(int port, BooleanSupplier answers, Duration patience) throws LocalFailure {
        var deadline = System.nanoTime() + patience.toNanos();
        while (!answers.getAsBoolean()) {
            if (!isAlive()) {
                throw new LocalFailure(name + " does not start on port " + port + ": " + lastLogLine());
            }
            if (System.nanoTime() - deadline > 0) {
                throw new LocalFailure(name + " does not answer on port " + port + ": " + lastLogLine());
            }
            pause(Duration.ofMillis(10));
        }
    }

    boolean isAlive() {
        var current = process;
        return current != null && current.isAlive();
    }

    long pid() {
        return started().pid();
    }

    CompletableFuture<Integer> onExit() {
        return started().onExit().thenApply(Process::exitValue);
    }

    /** Sends SIGKILL, and waits up to five seconds for the process to exit. */
    void kill() {
        started().destroyForcibly();
        awaitExit(Duration.ofSeconds(5));
    }

    /** Sends SIGTERM to all the processes at once, and SIGKILL to those that have not exited within the timeout. */
    static void stop(List<Program> programs, Duration patience) {
        var running = programs.stream().filter(Program::isAlive).toList();
        running.forEach(program -> program.started().destroy());
        var deadline = System.nanoTime() + patience.toNanos();
        for (var program : running) {
            if (!program.awaitExit(Duration.ofNanos(Math.max(0, deadline - System.nanoTime())))) {
                program.kill();
            }
        }
    }

    /** Suspends the process with SIGSTOP. */
    void freeze() throws LocalFailure {
        signal("STOP");
    }

    /** Resumes the suspended process with SIGCONT. */
    void thaw() throws LocalFailure {
        signal("CONT");
    }

    /** Returns the last non-blank line of the log, which usually says why the process exited. */
    String lastLogLine() {
        try {
            var lines = Files.readAllLines(log, StandardCharsets.UTF_8).stream()
                    .filter(line -> !line.isBlank())
                    .toList();
            return lines.isEmpty() ? "its log is empty" : lines.getLast().strip();
        } catch (IOException _) {
            return "its log cannot be read";
        }
    }

    /**
     * Sleeps between two polls of another process, which cannot notify this one of changes. An interrupt fails the run.
     */
    static void pause(Duration duration) throws LocalFailure {
        try {
            Thread.sleep(duration);
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
            throw new LocalFailure("interrupted");
        }
    }

    private boolean awaitExit(Duration patience) {
        try {
            return started().waitFor(patience.toMillis(), TimeUnit.MILLISECONDS);
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
            return false;
        }
    }

    /**
     * Sends a signal with bash's built-in {@code kill}. Java has no API for arbitrary signals, and not every machine
     * has a {@code kill} executable.
     */
    private void signal(String signal) throws LocalFailure {
        try {
            var kill = new ProcessBuilder("bash", "-c", "kill -" + signal + " " + pid()).start();
            if (kill.onExit().join().exitValue() != 0) {
                throw new LocalFailure("cannot send SIG" + signal + " to " + name);
            }
        } catch (IOException e) {
            throw new LocalFailure("cannot send SIG" + signal + " to " + name + ": " + e.getMessage());
        }
    }

    private Process started() {
        var current = process;
        if (current == null) {
            throw new IllegalStateException(name + " was never started");
        }
        return current;
    }
}

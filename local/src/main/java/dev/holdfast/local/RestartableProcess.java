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
final class RestartableProcess {
    /**
     * The prefixes of environment variables that child processes do not inherit. A sidecar must not pick up the
     * launcher's settings, or detect a Kubernetes cluster that the launcher runs in.
     */
    private static final List<String> EXCLUDED_ENV_PREFIXES = List.of("HOLDFAST_", "KUBERNETES_");

    private final ProcessSupervisor processSupervisor;
    private final String name;
    private final List<String> command;
    private final Map<String, String> environment;
    private final Path logFile;
    private volatile @Nullable Process process;

    RestartableProcess(
            ProcessSupervisor processSupervisor, String name, List<String> command, Map<String, String> environment) {
        this.processSupervisor = processSupervisor;
        this.name = name;
        this.command = List.copyOf(command);
        this.environment = Map.copyOf(environment);
        this.logFile = processSupervisor.directory().resolve(name + ".log");
    }

    String name() {
        return name;
    }

    void start() throws LauncherException {
        var builder = new ProcessBuilder(command)
                .directory(processSupervisor.directory().toFile());
        builder.environment()
                .keySet()
                .removeIf(key -> EXCLUDED_ENV_PREFIXES.stream().anyMatch(key::startsWith));
        builder.environment().putAll(environment);
        process = processSupervisor.start(builder, logFile);
    }

    /**
     * Polls until the process responds. If it exits or the timeout passes first, fails with the last line of its log.
     */
    void awaitResponsive(int port, BooleanSupplier isResponsive, Duration timeout) throws LauncherException {
        var deadline = System.nanoTime() + timeout.toNanos();
        while (!isResponsive.getAsBoolean()) {
            if (!isAlive()) {
                throw new LauncherException(name + " does not start on port " + port + ": " + lastLogLine());
            }
            if (System.nanoTime() - deadline > 0) {
                throw new LauncherException(name + " does not answer on port " + port + ": " + lastLogLine());
            }
            sleep(Duration.ofMillis(10));
        }
    }

    boolean isAlive() {
        var current = process;
        return current != null && current.isAlive();
    }

    long pid() {
        return requireProcess().pid();
    }

    CompletableFuture<Integer> onExit() {
        return requireProcess().onExit().thenApply(Process::exitValue);
    }

    /** Sends SIGKILL, and waits up to five seconds for the process to exit. */
    void kill() {
        requireProcess().destroyForcibly();
        awaitExit(Duration.ofSeconds(5));
    }

    /** Sends SIGTERM to all the processes at once, and SIGKILL to those that have not exited within the timeout. */
    static void stopAll(List<RestartableProcess> processes, Duration timeout) {
        var running = processes.stream().filter(RestartableProcess::isAlive).toList();
        running.forEach(
                restartableProcess -> restartableProcess.requireProcess().destroy());
        var deadline = System.nanoTime() + timeout.toNanos();
        for (var restartableProcess : running) {
            if (!restartableProcess.awaitExit(Duration.ofNanos(Math.max(0, deadline - System.nanoTime())))) {
                restartableProcess.kill();
            }
        }
    }

    /** Suspends the process with SIGSTOP. */
    void freeze() throws LauncherException {
        sendSignal("STOP");
    }

    /** Resumes the suspended process with SIGCONT. */
    void thaw() throws LauncherException {
        sendSignal("CONT");
    }

    /** Returns the last non-blank line of the log, which usually says why the process exited. */
    String lastLogLine() {
        try {
            var lines = Files.readAllLines(logFile, StandardCharsets.UTF_8).stream()
                    .filter(line -> !line.isBlank())
                    .toList();
            return lines.isEmpty() ? "its log is empty" : lines.getLast().strip();
        } catch (IOException _) {
            return "its log cannot be read";
        }
    }

    /**
     * Sleeps for the given time, and converts an interrupt into a {@link LauncherException}. Used between polls of a
     * child process, which cannot notify the launcher of changes.
     */
    static void sleep(Duration duration) throws LauncherException {
        try {
            Thread.sleep(duration);
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
            throw new LauncherException("interrupted");
        }
    }

    private boolean awaitExit(Duration timeout) {
        try {
            return requireProcess().waitFor(timeout.toMillis(), TimeUnit.MILLISECONDS);
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
            return false;
        }
    }

    /**
     * Sends a signal with bash's built-in {@code kill}. Java has no API for arbitrary signals, and not every machine
     * has a {@code kill} executable.
     */
    private void sendSignal(String signal) throws LauncherException {
        try {
            var kill = new ProcessBuilder("bash", "-c", "kill -" + signal + " " + pid()).start();
            if (kill.onExit().join().exitValue() != 0) {
                throw new LauncherException("cannot send SIG" + signal + " to " + name);
            }
        } catch (IOException e) {
            throw new LauncherException("cannot send SIG" + signal + " to " + name + ": " + e.getMessage());
        }
    }

    private Process requireProcess() {
        var current = process;
        if (current == null) {
            throw new IllegalStateException(name + " was never started");
        }
        return current;
    }
}

package dev.holdfast.kit;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.lang.ProcessBuilder.Redirect;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Builds and runs a command. By default, standard error is a part of the output, and a run may take five minutes.
 */
public final class CommandLine {
    public static final Duration NO_TIMEOUT = Duration.ofNanos(Long.MAX_VALUE);
    static final Duration DEFAULT_TIMEOUT = Duration.ofMinutes(5);

    private final ProcessBuilder builder;
    private Duration timeout = DEFAULT_TIMEOUT;
    private @Nullable String input;

    private CommandLine(List<String> words) {
        builder = new ProcessBuilder(new ArrayList<>(words)).redirectErrorStream(true);
    }

    public static CommandLine of(List<String> words) {
        return new CommandLine(words);
    }

    public static CommandLine of(String... words) {
        return of(List.of(words));
    }

    /** Runs the Java of this process. */
    public static CommandLine java(String... arguments) {
        return of(Jdk.program("java")).with(arguments);
    }

    /**
     * A script that ends at its first failure. Scripts build programs and clusters, so a script has no timeout, and
     * shows its progress on the standard error of this process.
     */
    public static CommandLine bash(Path directory, String script) {
        return of("bash", "-euo", "pipefail", "-c", script)
                .in(directory)
                .redirectErrors(Redirect.INHERIT)
                .timeout(NO_TIMEOUT);
    }

    /** Appends arguments. */
    public CommandLine with(String... arguments) {
        builder.command().addAll(List.of(arguments));
        return this;
    }

    public CommandLine in(Path directory) {
        builder.directory(directory.toFile());
        return this;
    }

    public CommandLine env(String name, String value) {
        return env(Map.of(name, value));
    }

    public CommandLine env(Map<String, String> variables) {
        builder.environment().putAll(variables);
        return this;
    }

    /** Removes the variables whose names match a regular expression. */
    public CommandLine unsetEnvMatching(String names) {
        builder.environment().keySet().removeIf(name -> name.matches(names));
        return this;
    }

    /** Keeps standard error out of the output. */
    public CommandLine redirectErrors(Redirect target) {
        builder.redirectErrorStream(false).redirectError(target);
        return this;
    }

    /** Sets the standard input of a run. Without it, the input stays open and empty. */
    public CommandLine input(String text) {
        input = text;
        return this;
    }

    public CommandLine timeout(Duration limit) {
        timeout = limit;
        return this;
    }

    /** Starts the program, whose output the caller reads from the process. The timeout does not apply. */
    public Process start() throws IOException {
        return builder.redirectOutput(Redirect.PIPE).start();
    }

    /** Starts the program, whose output replaces this file. The timeout does not apply. */
    public Process start(Path log) throws IOException {
        return builder.redirectOutput(log.toFile()).start();
    }

    /** Runs the program and returns its output, or throws if the program fails. */
    public String output() {
        CommandResult result = run();
        if (!result.succeeded()) {
            throw new IllegalStateException(this + " ended with " + result.code() + ": " + result.output());
        }
        return result.output();
    }

    /** Runs the program to its end. At the timeout, kills the program and its child processes, and throws. */
    public CommandResult run() {
        try {
            // The output goes to a file, because a read from a program that hangs would not end.
            Path log = Files.createTempFile("holdfast-", ".log");
            try {
                return await(start(log), log);
            } finally {
                Files.delete(log);
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IllegalStateException(this + " was interrupted", e);
        }
    }

    private CommandResult await(Process process, Path log) throws IOException, InterruptedException {
        if (input != null) {
            try (OutputStream stream = process.getOutputStream()) {
                stream.write(input.getBytes(UTF_8));
            }
        }
        if (!process.waitFor(timeout.toNanos(), TimeUnit.NANOSECONDS)) {
            // The parent goes first, because a shell that sees its child end would run its next command.
            List<ProcessHandle> descendants = process.descendants().toList();
            process.destroyForcibly();
            descendants.forEach(ProcessHandle::destroyForcibly);
            throw new IllegalStateException(this + " did not end within " + timeout.toSeconds() + " s: " + read(log));
        }
        return new CommandResult(process.exitValue(), read(log));
    }

    /** {@code Files.readString} would refuse bytes that are not UTF-8. */
    private static String read(Path log) throws IOException {
        return new String(Files.readAllBytes(log), UTF_8);
    }

    @Override
    public String toString() {
        return String.join(" ", builder.command());
    }
}

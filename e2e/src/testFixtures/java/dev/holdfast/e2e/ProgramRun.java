package dev.holdfast.e2e;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.TimeUnit;

/** The exit code and the output of a program that has ended. */
record ProgramRun(int code, String output) {

    private static final Duration TIMEOUT = Duration.ofMinutes(5);

    boolean succeeded() {
        return code == 0;
    }

    /** Returns the output, or throws if the program has failed. */
    String orThrow() {
        if (!succeeded()) {
            throw new IllegalStateException("exit code " + code + ": " + output);
        }
        return output;
    }

    static ProgramRun of(String... command) {
        return of(TIMEOUT, command);
    }

    /** Runs a program. The output goes to a file, because a read from a program that hangs would not end. */
    static ProgramRun of(Duration timeout, String... command) {
        try {
            Path output = Files.createTempFile("holdfast-", ".log");
            try {
                Process process = new ProcessBuilder(command)
                        .redirectErrorStream(true)
                        .redirectOutput(output.toFile())
                        .start();
                if (!process.waitFor(timeout.toSeconds(), TimeUnit.SECONDS)) {
                    process.descendants().forEach(ProcessHandle::destroyForcibly);
                    process.destroyForcibly();
                    throw new IllegalStateException(String.join(" ", command) + " did not end within "
                            + timeout.toSeconds() + " s: " + Files.readString(output));
                }
                return new ProgramRun(process.exitValue(), Files.readString(output));
            } finally {
                Files.delete(output);
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IllegalStateException("interrupted", e);
        }
    }
}

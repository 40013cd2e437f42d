package dev.holdfast.sidecar.http;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;

/** A local program that uses the API, like an application. {@link #close} kills it. */
final class Program implements AutoCloseable {

    private static final long AWAIT_TIMEOUT_SECONDS = 20;

    private final Process process;
    private final LinkedBlockingQueue<String> lines = new LinkedBlockingQueue<>();

    private Program(Process process) {
        this.process = process;
        Thread.ofVirtual().start(this::read);
    }

    static Program start(String... command) throws IOException {
        return new Program(new ProcessBuilder(command).redirectErrorStream(true).start());
    }

    private void read() {
        try (BufferedReader output =
                new BufferedReader(new InputStreamReader(process.getInputStream(), StandardCharsets.UTF_8))) {
            output.lines().forEach(lines::add);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        } catch (UncheckedIOException _) {
            // The program was killed.
        }
    }

    /** The next line that it prints. */
    String nextLine() throws InterruptedException {
        String line = lines.poll(AWAIT_TIMEOUT_SECONDS, TimeUnit.SECONDS);
        if (line == null) {
            throw new AssertionError("the program printed nothing in " + AWAIT_TIMEOUT_SECONDS + " s");
        }
        return line;
    }

    void awaitLine(String wanted) throws InterruptedException {
        StringBuilder seen = new StringBuilder();
        for (String line = nextLine(); !line.equals(wanted); line = nextLine()) {
            seen.append(line).append('\n');
            if (!process.isAlive() && lines.isEmpty()) {
                throw new AssertionError("the program ended without \"" + wanted + "\":\n" + seen);
            }
        }
    }

    /** Waits until the program has ended. */
    int exitCode() throws InterruptedException {
        if (!process.waitFor(AWAIT_TIMEOUT_SECONDS, TimeUnit.SECONDS)) {
            throw new AssertionError("the program did not end in " + AWAIT_TIMEOUT_SECONDS + " s");
        }
        return process.exitValue();
    }

    /** Sends SIGKILL. */
    void kill() {
        process.destroyForcibly();
    }

    @Override
    public void close() {
        kill();
    }
}

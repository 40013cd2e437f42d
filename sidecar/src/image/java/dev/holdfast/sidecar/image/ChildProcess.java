package dev.holdfast.sidecar.image;

import java.io.IOException;
import java.net.BindException;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.ThreadLocalRandom;

/** A subprocess of the image build, and its log file. If waiting for it fails, the exception includes the log. */
record ChildProcess(Process process, Path log) {

    private static final Duration TIMEOUT = Duration.ofSeconds(60);

    interface Condition {
        boolean isMet() throws IOException, InterruptedException;
    }

    /**
     * Starts the command with its output redirected to the log file. A shutdown hook kills it when the build step
     * exits.
     */
    static ChildProcess start(ProcessBuilder command, Path log) throws IOException {
        Process process =
                command.redirectErrorStream(true).redirectOutput(log.toFile()).start();
        Runtime.getRuntime().addShutdownHook(new Thread(process::destroyForcibly));
        return new ChildProcess(process, log);
    }

    /** Returns a free port whose next higher port is free too. Both are below the ephemeral port range. */
    static int freePortPair() throws IOException {
        while (true) {
            int port = ThreadLocalRandom.current().nextInt(15_000, 19_000);
            try (ServerSocket _ = new ServerSocket(port);
                    ServerSocket _ = new ServerSocket(port + 1)) {
                return port;
            } catch (BindException _) {
                // One of the two ports is in use, so try another pair.
            }
        }
    }

    void await(String expected, Condition condition) throws IOException, InterruptedException {
        long began = System.nanoTime();
        while (!condition.isMet()) {
            if (!process.isAlive() || System.nanoTime() - began > TIMEOUT.toNanos()) {
                throw failure(expected);
            }
            Thread.sleep(10);
        }
    }

    void awaitLogged(String message) throws IOException, InterruptedException {
        await("the message \"" + message + '"', () -> Files.readString(log).contains(message));
    }

    void awaitSuccess() throws IOException, InterruptedException {
        if (!process.waitFor(TIMEOUT) || process.exitValue() != 0) {
            throw failure("exit code 0");
        }
    }

    private IOException failure(String expected) throws IOException {
        return new IOException("expected " + expected + ", but " + log + " says:\n" + Files.readString(log));
    }
}

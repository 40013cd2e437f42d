package dev.holdfast.sidecar.image;

import java.io.IOException;
import java.net.BindException;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.ThreadLocalRandom;

/** A program that the build step has started. Each failure shows its log. */
record ChildProcess(Process process, Path log) {

    private static final Duration TIMEOUT = Duration.ofSeconds(60);

    interface Condition {
        boolean isMet() throws IOException, InterruptedException;
    }

    /** The program ends with the build step at the latest. */
    static ChildProcess start(ProcessBuilder command, Path log) throws IOException {
        Process process =
                command.redirectErrorStream(true).redirectOutput(log.toFile()).start();
        Runtime.getRuntime().addShutdownHook(new Thread(process::destroyForcibly));
        return new ChildProcess(process, log);
    }

    /** Returns a free port whose successor is free too. Both are below the ports of outgoing connections. */
    static int freePortPair() throws IOException {
        while (true) {
            int port = ThreadLocalRandom.current().nextInt(15_000, 19_000);
            try (ServerSocket _ = new ServerSocket(port);
                    ServerSocket _ = new ServerSocket(port + 1)) {
                return port;
            } catch (BindException _) {
                // One of them is in use.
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

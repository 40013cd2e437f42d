package dev.holdfast.kit;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;

/** Starts a Redis server on a loopback port. Unless its options say otherwise, the server stores nothing on disk. */
public final class RedisLauncher {
    private static final Duration START_TIMEOUT = Duration.ofSeconds(15);

    private RedisLauncher() {}

    /** Returns when the server responds. Its log is in the directory. */
    public static Process start(Path executable, int port, Path directory, List<String> options) throws IOException {
        List<String> command = new ArrayList<>(List.of(executable.toString(), "--port", Integer.toString(port)));
        command.addAll(List.of("--bind", "127.0.0.1", "--dir", directory.toString()));
        command.addAll(List.of("--save", "", "--maxmemory-policy", "noeviction"));
        command.addAll(options);
        Path log = directory.resolve("redis.log");
        Process started = new ProcessBuilder(command)
                .redirectErrorStream(true)
                .redirectOutput(ProcessBuilder.Redirect.appendTo(log.toFile()))
                .start();
        Instant deadline = Instant.now().plus(START_TIMEOUT);
        while (!responds(port)) {
            if (!started.isAlive() || Instant.now().isAfter(deadline)) {
                started.destroyForcibly();
                throw new IOException("redis-server did not start:\n" + Files.readString(log));
            }
            try {
                Thread.sleep(10);
            } catch (InterruptedException e) {
                started.destroyForcibly();
                throw new IOException(e);
            }
        }
        return started;
    }

    /** Sends one inline command, and returns the first line of the response. */
    public static String command(int port, String text) throws IOException {
        try (Socket socket = new Socket(InetAddress.getLoopbackAddress(), port)) {
            socket.getOutputStream().write((text + "\r\n").getBytes(UTF_8));
            InputStream in = socket.getInputStream();
            StringBuilder line = new StringBuilder();
            for (int c = in.read(); c != '\n' && c != -1; c = in.read()) {
                line.append((char) c);
            }
            return line.toString().strip();
        }
    }

    private static boolean responds(int port) {
        try {
            return !command(port, "PING").isEmpty();
        } catch (IOException e) {
            return false;
        }
    }
}

package dev.holdfast.local;

import dev.holdfast.local.LocalFailure.Usage;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import redis.embedded.core.ExecutableProvider;

/** One Redis node, which runs as a child process on the given port. */
record RedisServer(Program program, int port) {
    private static final Duration PATIENCE = Duration.ofSeconds(10);

    static RedisServer of(Processes processes, Binary binary, String name, int port) throws LocalFailure {
        try {
            var config = processes.directory().resolve(name + ".conf");
            // Eviction is disabled, because an evicted key would be a lost lock.
            Files.writeString(config, """
                    port %d
                    bind 127.0.0.1
                    protected-mode yes
                    save ""
                    appendonly no
                    maxmemory-policy noeviction
                    """.formatted(port));
            var command = List.of(binary.path(), config.toString());
            return new RedisServer(new Program(processes, name, command, Map.of()), port);
        } catch (IOException e) {
            throw new LocalFailure("cannot write the configuration of " + name + ": " + e.getMessage());
        }
    }

    String address() {
        return "127.0.0.1:" + port;
    }

    /** Starts the Redis node, and waits until it responds to PING. */
    void start() throws LocalFailure {
        program.start();
        awaitAnswer();
    }

    void awaitAnswer() throws LocalFailure {
        program.awaitAnswer(port, this::answers, PATIENCE);
    }

    private boolean answers() {
        try (var socket = new Socket()) {
            socket.connect(new InetSocketAddress(Ports.LOOPBACK, port), 500);
            socket.setSoTimeout(500);
            socket.getOutputStream().write("PING\r\n".getBytes(StandardCharsets.US_ASCII));
            return new String(socket.getInputStream().readNBytes(5), StandardCharsets.US_ASCII).equals("+PONG");
        } catch (IOException _) {
            return false;
        }
    }

    /**
     * A Redis or Valkey executable that works on this machine. Unless the user chooses one, an installed server is
     * preferred to the bundled one.
     */
    record Binary(String path, String version) {
        /**
         * Matches version 6.2 or later in the output of {@code --version}. Older servers lack commands that Holdfast
         * uses.
         */
        private static final Pattern VERSION = Pattern.compile("v=((?:6\\.[2-9]|[7-9]|\\d\\d)[\\d.]*)");

        /**
         * Finds a usable server executable.
         *
         * @param wanted the executable that the user chose, or null. If given, no other server is tried.
         */
        static Binary find(@Nullable String wanted, Path directory) throws LocalFailure {
            if (wanted != null) {
                return probe(wanted)
                        .orElseThrow(() -> new Usage(wanted
                                + " is not a Redis server of version 6.2 or later that runs here; name another one with"
                                + " --redis-server"));
            }
            return probe("redis-server")
                    .or(() -> probe("valkey-server"))
                    .or(() -> bundled(directory).flatMap(Binary::probe))
                    .orElseThrow(() -> new LocalFailure(
                            "no Redis server of version 6.2 or later runs on this machine; install redis or name"
                                    + " one with --redis-server PATH. On Apple silicon, the bundled one needs"
                                    + " \"brew install openssl@3\""));
        }

        /**
         * Extracts the bundled server and returns its path, or empty on a platform for which the library has no binary.
         */
        private static Optional<String> bundled(Path directory) {
            try {
                var provider = ExecutableProvider.newJarResourceProvider(directory.toFile());
                return Optional.of(provider.get().getPath());
            } catch (IOException | RuntimeException _) {
                return Optional.empty();
            }
        }

        private static Optional<Binary> probe(String path) {
            try {
                var process = new ProcessBuilder(path, "--version")
                        .redirectErrorStream(true)
                        .start();
                var output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
                var version = VERSION.matcher(output);
                return process.onExit().join().exitValue() == 0 && version.find()
                        ? Optional.of(new Binary(path, version.group(1)))
                        : Optional.empty();
            } catch (IOException _) {
                return Optional.empty();
            }
        }
    }
}

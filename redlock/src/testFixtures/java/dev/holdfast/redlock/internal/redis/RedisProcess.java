package dev.holdfast.redlock.internal.redis;

import dev.holdfast.kit.Executables;
import dev.holdfast.kit.FreePorts;
import dev.holdfast.kit.RedisLauncher;
import dev.holdfast.kit.Signals;
import dev.holdfast.redlock.redis.NodeSet.Endpoint;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;
import redis.embedded.core.ExecutableProvider;

/** A real Redis process on its own port, without storage by default. It ends with this JVM. */
public final class RedisProcess implements AutoCloseable {

    private final Path executable;
    private final List<String> options;
    private final Path directory;
    private final int port;
    private Process process;

    /** Starts a server and waits until it listens. */
    public RedisProcess(Path executable, String... options) throws IOException {
        this.executable = executable;
        this.options = List.of(options);
        this.directory = Files.createTempDirectory("holdfast-redis");
        this.port = FreePorts.pair();
        this.process = launch();
        Runtime.getRuntime().addShutdownHook(new Thread(() -> process.destroyForcibly()));
    }

    /** Starts an installed Redis or Valkey, or the bundled server if there is none. */
    public static RedisProcess startAny(String... options) throws IOException {
        return new RedisProcess(anyExecutable(), options);
    }

    public static Path anyExecutable() throws IOException {
        Optional<Path> installed = installedExecutable().or(RedisProcess::installedValkey);
        return installed.isPresent() ? installed.get() : bundledExecutable();
    }

    /** The bundled server, and Redis and Valkey if they are on the PATH. */
    public static Stream<Path> executables() throws IOException {
        return Stream.of(Stream.of(bundledExecutable()), installedExecutable().stream(), installedValkey().stream())
                .flatMap(found -> found);
    }

    /** Redis 6.2, the oldest version that works. */
    static Path bundledExecutable() throws IOException {
        return ExecutableProvider.newJarResourceProvider().get().toPath();
    }

    public static Optional<Path> installedExecutable() {
        return Executables.find("redis-server");
    }

    /** The variable names another version than that on the PATH. */
    public static Optional<Path> installedValkey() {
        return Optional.ofNullable(System.getenv("HOLDFAST_TEST_VALKEY"))
                .map(Path::of)
                .or(() -> Executables.find("valkey-server"));
    }

    public Endpoint endpoint() {
        return new Endpoint("127.0.0.1", port);
    }

    /** Kills the process, which loses everything in its memory. */
    public void kill() throws InterruptedException {
        process.destroyForcibly().waitFor();
    }

    /** Starts the process again with the same port and directory. */
    public void start() throws IOException {
        process = launch();
    }

    public void restart() throws IOException, InterruptedException {
        kill();
        start();
    }

    /** Sends SIGSTOP. */
    public void freeze() throws IOException, InterruptedException {
        Signals.send("STOP", process);
    }

    /** Sends SIGCONT. */
    public void thaw() throws IOException, InterruptedException {
        Signals.sendIfAlive("CONT", process);
    }

    /** Sends one inline command, and returns the first line of the answer. */
    public String command(String text) throws IOException {
        return RedisLauncher.command(port, text);
    }

    /** The locks that this holder has on this node. */
    public Set<String> heldBy(String holder) throws IOException {
        String locks = command("EVAL \"local held={}; for _,k in ipairs(redis.call('KEYS','*:lock:*')) do"
                + " local attempt=string.match(redis.call('GET',k),'^%d+ (%S+)');"
                + " if string.sub(attempt,-#ARGV[1])==ARGV[1] then table.insert(held,k) end end;"
                + " return {ok=table.concat(held,' ')}\" 0 @" + holder);
        return locks.equals("+") ? Set.of() : Set.of(locks.substring(1).split(" "));
    }

    private Process launch() throws IOException {
        return RedisLauncher.start(executable, port, directory, options);
    }

    @Override
    public void close() {
        try {
            kill();
            try (Stream<Path> files = Files.walk(directory)) {
                for (Path file : files.sorted(Comparator.reverseOrder()).toList()) {
                    Files.delete(file);
                }
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        }
    }
}

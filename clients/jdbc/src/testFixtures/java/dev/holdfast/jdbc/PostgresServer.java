package dev.holdfast.jdbc;

import dev.holdfast.kit.CommandLine;
import dev.holdfast.kit.Executables;
import dev.holdfast.kit.Signals;
import java.io.IOException;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.condition.EnabledIf;

/** An installed PostgreSQL with an empty database. It ends with this JVM. */
public final class PostgresServer implements AutoCloseable {

    /** Skips the tests if PostgreSQL is not installed. */
    @Retention(RetentionPolicy.RUNTIME)
    @EnabledIf(
            value = "dev.holdfast.jdbc.PostgresServer#isInstalled",
            disabledReason = "install PostgreSQL, or put its initdb on the PATH")
    public @interface Required {}

    private static final String USER = "holdfast";
    private static final String DATABASE = "postgres";
    private static final int START_TIMEOUT_SECONDS = 30;

    private final Path initdb;
    private final Path directory;
    private final int port;
    private final Process process;

    private PostgresServer(Path initdb, Path directory, int port, Process process) {
        this.initdb = initdb;
        this.directory = directory;
        this.port = port;
        this.process = process;
    }

    static boolean isInstalled() throws IOException {
        return initdb().isPresent();
    }

    /** Starts a server, and waits until it answers. */
    public static PostgresServer start(int port) throws IOException, InterruptedException {
        return start(port, "initdb", "--username=" + USER, "--auth=trust", "--encoding=UTF8", "--no-locale");
    }

    /** Starts a replica that has the data of this moment, and gets no later writes. */
    PostgresServer laggingReplica(int itsPort) throws IOException, InterruptedException {
        String primary = "--dbname=postgresql://%s@127.0.0.1:%d".formatted(USER, port);
        return start(itsPort, "pg_basebackup", primary, "--checkpoint=fast", "--write-recovery-conf");
    }

    /** Lets a program create the data, and serves them. */
    private static PostgresServer start(int port, String program, String... options)
            throws IOException, InterruptedException {
        Path initdb = initdb().orElseThrow();
        Path directory = Files.createTempDirectory("holdfast-postgres");
        String data = directory.resolve("data").toString();
        List<String> asOtherUser = List.of();
        if (System.getProperty("user.name").equals("root")) {
            // PostgreSQL refuses to run as root.
            CommandLine.of("chown", "nobody", directory.toString()).output();
            asOtherUser = List.of("setpriv", "--reuid=nobody", "--clear-groups");
        }
        List<String> create = new ArrayList<>(asOtherUser);
        create.addAll(List.of(initdb.resolveSibling(program).toString(), "--pgdata=" + data, "--no-sync"));
        create.addAll(List.of(options));
        CommandLine.of(create).output();

        List<String> serve = new ArrayList<>(asOtherUser);
        serve.add(initdb.resolveSibling("postgres").toString());
        serve.addAll(List.of("-D", data, "-h", "127.0.0.1", "-p", Integer.toString(port), "-k", "", "-F"));
        serve.addAll(List.of("-c", "max_prepared_transactions=2")); // for commits in two phases
        serve.addAll(List.of("-c", "primary_conninfo=")); // A replica does not follow.
        Process process = CommandLine.of(serve).start(directory.resolve("log"));
        Runtime.getRuntime().addShutdownHook(new Thread(process::destroyForcibly));
        PostgresServer server = new PostgresServer(initdb, directory, port, process);
        server.awaitReady();
        return server;
    }

    /** Finds it on the {@code PATH}, or else the newest version in Debian's folder. The other programs are beside it. */
    private static Optional<Path> initdb() throws IOException {
        Optional<Path> onPath = Executables.find("initdb");
        if (onPath.isPresent()) {
            return Optional.of(onPath.get().toRealPath());
        }
        Path versions = Path.of("/usr/lib/postgresql");
        if (!Files.isDirectory(versions)) {
            return Optional.empty();
        }
        try (Stream<Path> found = Files.list(versions)) {
            return found.map(version -> version.resolve("bin/initdb"))
                    .filter(Files::isExecutable)
                    .max(Comparator.naturalOrder());
        }
    }

    private void awaitReady() throws IOException, InterruptedException {
        CommandLine ask = CommandLine.of(psql()).with("-c", "SELECT 1");
        long start = System.nanoTime();
        while (!ask.run().succeeded()) {
            if (!process.isAlive() || System.nanoTime() - start > TimeUnit.SECONDS.toNanos(START_TIMEOUT_SECONDS)) {
                throw new IOException("PostgreSQL did not start:\n" + Files.readString(directory.resolve("log")));
            }
            Thread.sleep(20);
        }
    }

    public String jdbcUrl() {
        return "jdbc:postgresql://127.0.0.1:%d/%s?user=%s".formatted(port, DATABASE, USER);
    }

    /** The command of the server's own client, which prints only rows. */
    public List<String> psql() {
        return List.of(
                initdb.resolveSibling("psql").toString(),
                "-XAtq",
                "postgresql://%s@127.0.0.1:%d/%s".formatted(USER, port, DATABASE));
    }

    /** With these variables, psql connects to this server. They put the server's own psql first on the {@code PATH}. */
    public Map<String, String> environment() {
        return Map.of(
                "PATH",
                initdb.getParent() + ":" + System.getenv("PATH"),
                "PGHOST",
                "127.0.0.1",
                "PGPORT",
                Integer.toString(port),
                "PGUSER",
                USER,
                "PGDATABASE",
                DATABASE);
    }

    /** Runs a SQL file, and returns its rows. */
    public List<String> run(Path sql) throws IOException, InterruptedException {
        return CommandLine.of(psql())
                .with("-v", "ON_ERROR_STOP=1", "-f", sql.toString())
                .output()
                .lines()
                .toList();
    }

    /** Ends the server and all connections, and deletes its data. */
    @Override
    public void close() throws IOException {
        try {
            Signals.sendIfAlive("QUIT", process);
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt(); // The signal is on its way.
        }
        process.onExit().join();
        try (Stream<Path> files = Files.walk(directory)) {
            for (Path file : files.sorted(Comparator.reverseOrder()).toList()) {
                Files.delete(file);
            }
        }
    }
}

package dev.holdfast.jdbc;

import dev.holdfast.kit.Executables;
import dev.holdfast.kit.FreePorts;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/** An installed MySQL or MariaDB with the empty database {@code shop}. It ends with this JVM. */
final class InnoDbServer implements AutoCloseable {

    enum Kind {
        MYSQL("mysqld", "mysql"),
        MARIADB("mariadbd", "mariadb");

        private final String file;
        private final String driver;

        Kind(String file, String driver) {
            this.file = file;
            this.driver = driver;
        }

        /** Follows links, because MariaDB also has one named mysqld. */
        Optional<Path> program() throws IOException {
            Stream<Path> inSbin = Stream.of(Path.of("/usr/sbin", file));
            for (Path program :
                    Stream.concat(Executables.findAll("PATH", file), inSbin).toList()) {
                if (Files.isExecutable(program) && program.toRealPath().endsWith(file)) {
                    return Optional.of(program.toRealPath());
                }
            }
            return Optional.empty();
        }
    }

    private static final int START_TIMEOUT_SECONDS = 50;

    private final Kind kind;
    private final int port = FreePorts.pair();
    private final Path directory = Files.createTempDirectory("holdfast-innodb");
    private final Process process;

    private InnoDbServer(Kind kind) throws IOException, InterruptedException {
        this.kind = kind;
        Files.createDirectory(directory.resolve("data"));
        if (kind == Kind.MYSQL) {
            launch("--initialize-insecure").waitFor();
            process = launch("--mysqlx=OFF", "--skip-log-bin");
        } else {
            // Without accounts, it needs no system tables.
            process = launch("--skip-grant-tables", "--character-set-server=utf8mb4");
        }
        Runtime.getRuntime().addShutdownHook(new Thread(process::destroyForcibly));
    }

    /** Starts a server, and waits until it answers. */
    static InnoDbServer start(Kind kind) throws IOException, InterruptedException {
        InnoDbServer server = new InnoDbServer(kind);
        server.createDatabase();
        return server;
    }

    private Process launch(String... options) throws IOException {
        List<String> command = new ArrayList<>(List.of(
                kind.program().orElseThrow().toString(),
                "--no-defaults",
                "--user=" + System.getProperty("user.name"),
                "--datadir=" + directory.resolve("data"),
                "--socket=" + directory.resolve("socket"),
                "--bind-address=127.0.0.1",
                "--port=" + port,
                "--secure-file-priv=" + directory,
                // These only save time.
                "--performance-schema=OFF",
                "--innodb-doublewrite=OFF",
                "--innodb-flush-method=nosync",
                "--innodb-flush-log-at-trx-commit=0",
                "--innodb-file-per-table=OFF"));
        command.addAll(
                kind == Kind.MYSQL
                        ? List.of(
                                "--innodb-redo-log-capacity=32M",
                                "--auto-generate-certs=OFF",
                                "--loose-sha256-password-auto-generate-rsa-keys=OFF",
                                "--caching-sha2-password-auto-generate-rsa-keys=OFF")
                        : List.of("--innodb-log-file-size=8M"));
        command.addAll(List.of(options));
        return new ProcessBuilder(command)
                .redirectErrorStream(true)
                .redirectOutput(ProcessBuilder.Redirect.appendTo(
                        directory.resolve("log").toFile()))
                .start();
    }

    private void createDatabase() throws IOException, InterruptedException {
        long start = System.nanoTime();
        while (true) {
            try (Connection connection = DriverManager.getConnection(url(""));
                    Statement statement = connection.createStatement()) {
                statement.execute("CREATE DATABASE shop");
                return;
            } catch (SQLException e) {
                if (!process.isAlive() || System.nanoTime() - start > TimeUnit.SECONDS.toNanos(START_TIMEOUT_SECONDS)) {
                    throw new IOException(kind + " did not start:\n" + Files.readString(directory.resolve("log")), e);
                }
            }
            Thread.sleep(50);
        }
    }

    /** Has the options that are worst for the fence: several statements in a text, and counts of changed rows only. */
    String jdbcUrl() {
        return url("shop") + "&allowMultiQueries=true&useAffectedRows=true";
    }

    private String url(String database) {
        String withoutTls = kind == Kind.MARIADB ? "&sslMode=disable" : "";
        return "jdbc:%s://127.0.0.1:%d/%s?user=root%s".formatted(kind.driver, port, database, withoutTls);
    }

    /** Ends the server and all connections, and deletes its data. */
    @Override
    public void close() throws IOException {
        process.destroyForcibly().onExit().join();
        try (Stream<Path> files = Files.walk(directory)) {
            for (Path file : files.sorted(Comparator.reverseOrder()).toList()) {
                Files.delete(file);
            }
        }
    }
}

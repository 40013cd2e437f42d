package dev.holdfast.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.holdfast.kit.CommandLine;
import dev.holdfast.kit.FreePorts;
import dev.holdfast.kit.Jdk;
import dev.holdfast.redlock.internal.redis.RedisProcess;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import java.util.zip.ZipEntry;
import java.util.zip.ZipFile;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Runs the README's commands on a clone of this repository, and uses what they install. */
@Tag("slice-java-libraries")
@Timeout(180)
class InstallFromGitTest {

    private static final String PUBLIC_URL = "https://github.com/holdfast-dev/holdfast.git";

    @TempDir
    static Path directory;

    private static Path application;
    private static Path repository;
    private static String readme;
    private static String version;

    @BeforeAll
    @Timeout(600)
    static void install() throws Exception {
        Path root = Path.of("../..").toRealPath();
        assumeTrue(Files.exists(root.resolve(".git")), "needs a clone of the repository");
        readme = Files.readString(Path.of("README.md"));
        version = found("<version>(.+)</version>", readme).getFirst();
        application = Files.createDirectory(directory.resolve("application"));
        // A test must not install into the local repository. This one shares only its downloads.
        repository = directory.resolve("repository");
        Path local = Path.of(System.getProperty("localRepository"));
        linkAllBut("dev", local, repository);
        linkAllBut("holdfast", local.resolve("dev"), repository.resolve("dev"));
        // The README begins with the command for those who have a clone.
        List<String> commands = found("(?m)^    ((?:git|mvn) .*)$", readme).reversed();
        assertThat(commands).hasSize(2);
        assertThat(commands.getFirst()).contains(PUBLIC_URL);
        assertThat(commands.getLast()).contains(" install ");

        run(
                "bash",
                "-c",
                String.join(" && ", commands)
                        .replace(PUBLIC_URL, '"' + root.toUri().toString() + '"')
                        .replace(" install ", " -B '-Dmaven.repo.local=" + repository + "' install "));
    }

    private static void linkAllBut(String name, Path from, Path to) throws IOException {
        Files.createDirectories(to);
        try (Stream<Path> entries = Files.isDirectory(from) ? Files.list(from) : Stream.empty()) {
            for (Path entry : entries.filter(each -> !each.endsWith(name)).toList()) {
                Files.createSymbolicLink(to.resolve(entry.getFileName()), entry);
            }
        }
    }

    @Test
    void eachLibraryOfTheTableHasItsSourcesAndJavadoc() throws IOException {
        List<String> libraries = found("(?m)^\\| `(holdfast-[a-z-]+)` \\|", readme);

        assertThat(libraries).hasSize(5);
        for (String library : libraries) {
            assertThat(entries(library, "")).anyMatch(name -> name.matches("dev/holdfast/.*\\.class"));
            assertThat(entries(library, "-sources")).anyMatch(name -> name.matches("dev/holdfast/.*\\.java"));
            assertThat(entries(library, "-javadoc")).anyMatch(name -> name.matches(".*dev/holdfast/.*\\.html"));
        }
    }

    private static List<String> entries(String library, String suffix) throws IOException {
        Path folder = repository.resolve("dev/holdfast").resolve(library).resolve(version);
        try (ZipFile jar = new ZipFile(
                folder.resolve(library + "-" + version + suffix + ".jar").toFile())) {
            return jar.stream().map(ZipEntry::getName).toList();
        }
    }

    @Test
    void clientWorksOnTheModulePath() throws Exception {
        runModular("client", """
                dev.holdfast.client.Holdfast.connect(java.net.URI.create("http://127.0.0.1:PORT")).close();
                if (dev.holdfast.client.Lease.class.getDeclaredFields()[0].trySetAccessible()) {
                    throw new AssertionError("the module is open");
                }
                """.replace("PORT", Integer.toString(FreePorts.pair())));
    }

    @Test
    void shedLockProviderWorksOnTheModulePath() throws Exception {
        runModular("shedlock", """
                try (var holdfast = new dev.holdfast.client.InMemoryLocks().pod()) {
                    var terms = new net.javacrumbs.shedlock.core.LockConfiguration(
                            Instant.now(), "report", Duration.ofMinutes(1), Duration.ZERO);
                    new dev.holdfast.shedlock.HoldfastLockProvider(holdfast, "tasks").lock(terms).orElseThrow().unlock();
                }
                """);
    }

    /** Its connections are proxies, which need access to their interfaces. */
    @Test
    void fencedDataSourceWorksOnTheModulePath() throws Exception {
        runModular("jdbc", """
                ClassLoader loader = App.class.getClassLoader();
                Object connection = java.lang.reflect.Proxy.newProxyInstance(
                        loader, new Class<?>[] {java.sql.Connection.class}, (proxy, method, given) -> true);
                Object pool = java.lang.reflect.Proxy.newProxyInstance(
                        loader, new Class<?>[] {javax.sql.DataSource.class}, (proxy, method, given) -> connection);
                new dev.holdfast.jdbc.FencedDataSource((javax.sql.DataSource) pool).getConnection().isValid(1);
                new dev.holdfast.client.InMemoryLocks().pod().close();
                """);
    }

    @Test
    void redlockWorksOnTheModulePath() throws Exception {
        try (RedisProcess server = RedisProcess.startAny()) {
            runModular("redlock", """
                    var nodes = dev.holdfast.redlock.redis.NodeSet.of("parcels", "ADDRESS");
                    dev.holdfast.redlock.redis.NodeSetAdmin.create(nodes);
                    try (var locks = nodes.open("worker")) {
                        var lock = dev.holdfast.redlock.Lock.key("parcel", Duration.ofSeconds(10));
                        var result = locks.acquire(lock, Duration.ofSeconds(60));
                        ((dev.holdfast.redlock.Acquisition.Acquired) result).lease().close();
                    }
                    redis.clients.jedis.SslOptions.builder().build().createSslContext(); // as for TLS
                    """.replace("ADDRESS", server.endpoint().toString()));
        }
    }

    /** Runs a module that requires only one library, by the name that Java derives from its jar's file. */
    private static void runModular(String library, String statements) throws Exception {
        Path folder = Files.createDirectory(application.resolve(library));
        Path pom = Files.writeString(
                folder.resolve("pom.xml"), """
                <project>
                  <modelVersion>4.0.0</modelVersion>
                  <parent><groupId>dev.holdfast</groupId><artifactId>holdfast</artifactId><version>VERSION</version></parent>
                  <artifactId>app</artifactId>
                  <dependencies>
                    <dependency><groupId>dev.holdfast</groupId><artifactId>holdfast-LIBRARY</artifactId><version>VERSION</version></dependency>
                  </dependencies>
                </project>
                """.replace("VERSION", version).replace("LIBRARY", library));
        Path jars = folder.resolve("jars");
        run(
                "mvn",
                "-B",
                "-f",
                pom.toString(),
                "-Dmaven.repo.local=" + repository,
                "dependency:copy-dependencies",
                "-DoutputDirectory=" + jars);
        Path module = Files.writeString(
                folder.resolve("module-info.java"), "module app { requires holdfast." + library + "; }");
        Path main = Files.writeString(folder.resolve("App.java"), """
                package app;
                import java.time.*;
                public class App {
                    public static void main(String[] arguments) throws Exception { STATEMENTS }
                }
                """.replace("STATEMENTS", statements));

        Path classes = folder.resolve("classes");
        run(Jdk.program("javac"), "-p", jars.toString(), "-d", classes.toString(), module.toString(), main.toString());
        run(Jdk.program("java"), "-p", jars + File.pathSeparator + classes, "-m", "app/app.App");
    }

    private static void run(String... command) {
        CommandLine.of(command).in(application).timeout(CommandLine.NO_TIMEOUT).output();
    }

    private static List<String> found(String pattern, String text) {
        return Pattern.compile(pattern)
                .matcher(text)
                .results()
                .map(match -> match.group(1))
                .toList();
    }
}

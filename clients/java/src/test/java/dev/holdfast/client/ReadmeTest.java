package dev.holdfast.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.sun.net.httpserver.HttpServer;
import dev.holdfast.kit.CommandLine;
import dev.holdfast.redlock.internal.redis.RedisCluster;
import dev.holdfast.sidecar.faults.SidecarProcess;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Runs the programs of the README unchanged, on the oldest Java version that this client supports, with a proxy set. */
@Timeout(60)
@Tag("thorough")
class ReadmeTest {

    private static final String PROGRAM = """
            import dev.holdfast.client.*;
            import java.time.Duration;

            public class Program {
                interface Orders { void markShipped(String order, long token); }
                interface Database { void inTransaction(Runnable work); }
                interface Prices { void refresh(long token); }
                interface Reports { void write(long token); }
                interface Outbox { void sendAll(int shard, int of, long token); }
                static int written;

                static void shards() {
                    InMemoryLocks locks = new InMemoryLocks();
                    locks.declareShards("outbox", 16);
                    Holdfast holdfast = locks.pod();
                    Outbox outbox = (shard, of, token) -> {
                        if (shard == 3) {
                            System.out.println("sent 3 of " + of);
                            holdfast.close();
                        }
                    };
                    java.util.logging.LogManager.getLogManager().reset();
                    try {
                        sharded();
                    } catch (HoldfastException | InterruptedException closed) {
                        System.out.println(closed.getMessage());
                    }
                }

                public static void main(String[] args) throws Exception {
                    Orders orders = (order, token) -> System.out.println("shipped " + order);
                    Database database = Runnable::run;
                    Prices prices = token -> System.out.println("refreshed");
                    java.time.Instant due = java.time.Instant.EPOCH;
                    Reports reports = token -> {
                        System.out.println("report " + ++written);
                        if (written == 3) throw new IllegalStateException("enough");
                    };
                    try {
                        first();
                    } catch (IllegalStateException enough) {
                        System.out.println(enough.getMessage());
                    }
                    second();
                    shards();
                }
            }
            """;

    @Test
    void programsOfTheReadmeRun(@TempDir Path directory) throws Exception {
        Path java = java17();
        List<String> blocks = Pattern.compile("```java\n(.*?)```", Pattern.DOTALL)
                .matcher(Files.readString(Path.of("README.md")))
                .results()
                .map(found -> found.group(1))
                .toList();
        assertThat(blocks).hasSize(3);
        Path program = Files.writeString(
                directory.resolve("Program.java"),
                PROGRAM.replace("first();", blocks.get(0))
                        .replace("sharded();", blocks.get(1))
                        .replace("second();", blocks.get(2)));

        // This proxy answers every request with 404.
        HttpServer proxy = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
        proxy.start();
        try (RedisCluster cluster = new RedisCluster(3, Duration.ofSeconds(10));
                SidecarProcess sidecar = new SidecarProcess(
                        "pod-a",
                        "reports",
                        Duration.ofSeconds(10),
                        cluster.set(),
                        cluster.set().nodes(),
                        Map.of(),
                        List.of())) {
            String output = CommandLine.of(
                            java.toString(),
                            "-Djava.util.logging.SimpleFormatter.format=%5$s%n",
                            "-Dhttp.proxyHost=127.0.0.1",
                            "-Dhttp.proxyPort=" + proxy.getAddress().getPort(),
                            "-Dhttp.nonProxyHosts=",
                            "-cp",
                            Path.of("target/classes").toAbsolutePath().toString(),
                            program.toString())
                    .env("HOLDFAST_URL", sidecar.baseUrl())
                    .output();
            assertThat(output.lines())
                    .containsExactly(
                            "shipped order-7",
                            "refreshed",
                            "report 1",
                            "report 2",
                            "report 3",
                            "this process no longer leads reports, because its work has thrown"
                                    + " java.lang.IllegalStateException: enough",
                            "enough",
                            "sent 3 of 16",
                            "this client was closed");
        } finally {
            proxy.stop(0);
        }
    }

    private static Path java17() throws Exception {
        Path installed = Path.of("/usr/lib/jvm");
        try (Stream<Path> found = Files.isDirectory(installed) ? Files.list(installed) : Stream.empty()) {
            List<Path> homes = found.filter(
                            home -> home.getFileName().toString().contains("17"))
                    .map(home -> home.resolve("bin/java"))
                    .filter(Files::isExecutable)
                    .toList();
            assumeTrue(!homes.isEmpty(), "needs a JDK 17 in /usr/lib/jvm");
            return homes.get(0);
        }
    }
}

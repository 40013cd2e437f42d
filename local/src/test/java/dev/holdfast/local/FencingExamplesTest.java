package dev.holdfast.local;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.holdfast.jdbc.PostgresServer;
import dev.holdfast.kit.Executables;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/**
 * Runs the checkers in examples/fencing. They must refuse a stalled writer, even during the transaction of the new
 * holder.
 */
@Timeout(120)
@Execution(ExecutionMode.CONCURRENT)
@Tag("thorough")
class FencingExamplesTest {
    private static final Path FOLDER = Path.of("..", "examples", "fencing");
    /** As large as real tokens. */
    private static final long OLD = 1_795_464_352_729_068L;

    private static final long NEW = OLD + 1;

    @TempDir
    Path scratch;

    private ProcessSupervisor processSupervisor;

    @BeforeEach
    void attach() throws Exception {
        processSupervisor = new ProcessSupervisor();
    }

    @AfterEach
    void end() {
        processSupervisor.close();
    }

    @Test
    void sqliteRefusesTheStalledWriter() throws Exception {
        assumeTrue(Executables.has("python3"), "install Python 3 as python3; SQLite comes with it");
        var file = scratch.resolve("test.db").toString();
        try (var one = SqlSession.sqlite(file);
                var other = SqlSession.sqlite(file)) {
            assertRefusesTheStalledWriter(one, other);
        }
    }

    @Test
    @PostgresServer.Required
    void postgresRefusesTheStalledWriter() throws Exception {
        try (var server = PostgresServer.start(new Ports().allocate());
                var one = SqlSession.postgres(server);
                var other = SqlSession.postgres(server)) {
            assertRefusesTheStalledWriter(one, other);
        }
    }

    @Test
    @PostgresServer.Required
    void hungTransactionBlocksLaterHoldersOnlyUntilItsTimeout() throws Exception {
        var limits = String.join(";", statements("SET"));
        var fence = statements("INSERT").getFirst();
        try (var server = PostgresServer.start(new Ports().allocate());
                var hung = SqlSession.postgres(server);
                var next = SqlSession.postgres(server)) {
            statements("CREATE").forEach(hung::run);
            hung.run("BEGIN;" + limits + ";" + with(fence, OLD));

            assertThatThrownBy(() -> next.run("BEGIN;" + limits + ";" + with(fence, NEW)))
                    .hasMessageContaining("lock timeout");

            try (var retry = SqlSession.postgres(server)) {
                assertThat(retry.run(with(fence, NEW))).containsExactly(Long.toString(NEW));
            }
        }
    }

    /** Returns the statements of checker.sql that start with this word. */
    private static List<String> statements(String verb) throws Exception {
        var sql = Files.readString(FOLDER.resolve("checker.sql")).replaceAll("(?m)^--.*$", "");
        return Stream.of(sql.split(";"))
                .filter(statement -> statement.strip().startsWith(verb))
                .toList();
    }

    private static void assertRefusesTheStalledWriter(SqlSession one, SqlSession other) throws Exception {
        statements("CREATE").forEach(one::run);
        one.run("INSERT INTO report VALUES ('weekly', '', 0)");
        assertRefuses(one, other, statements("UPDATE").getFirst());
        assertThat(one.run("SELECT body, token FROM report")).containsExactly("by " + NEW + "|" + NEW);
        assertRefuses(one, other, statements("INSERT").getFirst());
        assertThat(one.run("SELECT token FROM fence")).containsExactly(Long.toString(NEW));
    }

    private static void assertRefuses(SqlSession one, SqlSession other, String write) throws Exception {
        var accepted = Long.toString(OLD);
        assertThat(one.run(with(write, OLD))).containsExactly(accepted);
        assertThat(one.run(with(write, OLD)))
                .as("the next write of the same holder")
                .containsExactly(accepted);
        one.run("BEGIN");
        assertThat(one.run(with(write, NEW))).containsExactly(Long.toString(NEW));
        // The stalled writer wakes up while the new holder's transaction is open. Its check must see the committed
        // token.
        var stalled = CompletableFuture.supplyAsync(() -> other.run(with(write, OLD)));
        await().during(Duration.ofMillis(300)).until(() -> !stalled.isDone());
        one.run("COMMIT");
        assertThat(stalled.get(20, TimeUnit.SECONDS)).isEmpty();
    }

    private static String with(String statement, long token) {
        return statement
                .replace(":body", "'by " + token + "'")
                .replace(":token", Long.toString(token))
                .replace(":id", "'weekly'")
                .replace(":lock", "'reports'");
    }

    @Test
    void redisRefusesTheStalledWriter() throws Exception {
        var script = Files.readString(FOLDER.resolve("checker.lua"));
        var server = RedisServer.of(
                processSupervisor, RedisServer.RedisBinary.find(null, scratch), "redis", new Ports().allocate());
        server.start();
        try (var redis = new RedisConnection(server.port())) {
            var sha = (String) redis.call("SCRIPT", "LOAD", script);

            assertThat(write(redis, sha, OLD)).isEqualTo(1L);
            assertThat(write(redis, sha, OLD)).isEqualTo(1L);
            assertThat(write(redis, sha, NEW)).isEqualTo(1L);
            assertThat(write(redis, sha, OLD)).isEqualTo(0L);
            assertThat(redis.call("HGET", "report", "token")).isEqualTo(Long.toString(NEW));
            assertThat(redis.call("HGET", "report", "value")).isEqualTo("by " + NEW);
            assertThat((String) redis.call("EVALSHA", sha, "1", "report", "nan", "by nobody"))
                    .contains("the token is not a number");
        }
    }

    private static Object write(RedisConnection redis, String sha, long token) throws Exception {
        return redis.call("EVALSHA", sha, "1", "report", Long.toString(token), "by " + token);
    }

    @Test
    void httpServiceRefusesTheStalledWriter() throws Exception {
        try (var client = HttpClient.newHttpClient()) {
            var url = startHttpResource();
            assertThat(put(client, url, OLD).join().statusCode()).isEqualTo(204);
            assertThat(put(client, url, NEW).join().statusCode()).isEqualTo(204);
            assertThat(put(client, url, OLD).join().statusCode()).isEqualTo(409);
            var now = client.send(HttpRequest.newBuilder(url).build(), BodyHandlers.ofString());
            assertThat(now.body()).isEqualTo("by " + NEW);
            assertThat(now.headers().firstValue("Fencing-Token")).hasValue(Long.toString(NEW));
            var without = HttpRequest.newBuilder(url).PUT(BodyPublishers.noBody());
            assertThat(client.send(without.build(), BodyHandlers.discarding()).statusCode())
                    .isEqualTo(428);
        }
    }

    @Test
    void httpServiceKeepsTheNewestOfConcurrentWrites() throws Exception {
        try (var client = HttpClient.newHttpClient()) {
            var url = startHttpResource();
            for (int round = 0; round < 60; round++) {
                var contended = url.resolve("/" + round);
                var writes = Stream.of(OLD, OLD + 3, OLD + 1, OLD + 2)
                        .map(token -> put(client, contended, token))
                        .toList();
                writes.forEach(CompletableFuture::join);
                var now = client.send(HttpRequest.newBuilder(contended).build(), BodyHandlers.ofString());
                assertThat(now.body()).isEqualTo("by " + (OLD + 3));
                assertThat(now.headers().firstValue("Fencing-Token")).hasValue(Long.toString(OLD + 3));
            }
        }
    }

    private URI startHttpResource() throws Exception {
        assumeTrue(Executables.has("python3"), "install Python 3.15 or later as python3");
        int port = new Ports().allocate();
        var program = FOLDER.resolve("checker.py").toRealPath().toString();
        var file = scratch.resolve("resource.db").toString();
        var child = new RestartableProcess(
                processSupervisor, "checker", List.of("python3", program, Integer.toString(port), file), Map.of());
        child.start();
        var log = processSupervisor.directory().resolve("checker.log");
        await().atMost(Duration.ofSeconds(20))
                .until(() -> Files.exists(log) && Files.readString(log).contains("listening"));
        return URI.create("http://127.0.0.1:" + port + "/report");
    }

    private static CompletableFuture<HttpResponse<Void>> put(HttpClient client, URI url, long token) {
        var request = HttpRequest.newBuilder(url)
                .header("Fencing-Token", Long.toString(token))
                .PUT(BodyPublishers.ofString("by " + token));
        return client.sendAsync(request.build(), BodyHandlers.discarding());
    }
}

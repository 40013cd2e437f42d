package dev.holdfast.conformance;

import static dev.holdfast.conformance.LanguageClients.LONG_TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.conformance.Driver.Call;
import dev.holdfast.conformance.Driver.Entry;
import dev.holdfast.conformance.LanguageClients.Language;
import dev.holdfast.kit.CommandLine;
import dev.holdfast.kit.CommandResult;
import dev.holdfast.kit.HttpCalls;
import dev.holdfast.kit.ModeTable;
import dev.holdfast.kit.ModeTable.Cell;
import dev.holdfast.kit.ModeTable.Column;
import dev.holdfast.redlock.internal.redis.RedisCluster;
import dev.holdfast.sidecar.faults.SidecarProcess;
import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Checks the clients, holdfast-run and the HTTP API against the modes in {@code docs/resources.md}, on sidecars. */
@Tag("thorough")
@Timeout(90)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class ModeTableCallsTest {

    private static final Duration LEASE = Duration.ofSeconds(10);
    private static final String SUPERVISOR = "target/holdfast-run-modes";

    /** For each row of the clients' table, the kind of call in the drivers' protocol. */
    private static final Map<String, String> KINDS = Map.of(
            "lead", "leader",
            "hold a key", "key",
            "try a key", "try",
            "hold a key with keepFor", "keep",
            "hold several keys", "keys",
            "once", "once",
            "join and run shards", "shards");

    private final HttpClient http = HttpCalls.newClient();

    @SuppressWarnings("NullAway.Init")
    private Pods pods;

    static List<Cell> calls() {
        return ModeTable.cells("call");
    }

    static List<Cell> commands() {
        return ModeTable.cells("command");
    }

    static List<Cell> requests() {
        return ModeTable.cells("request");
    }

    @BeforeAll
    @Timeout(900)
    void start(@TempDir Path folder) throws Exception {
        CommandLine.bash(
                        Driver.CLIENTS_FOLDER,
                        "CGO_ENABLED=0 go build -C go -o ../conformance/" + SUPERVISOR + " ./cmd/holdfast-run")
                .output();
        pods = new Pods(folder, Driver.build());
    }

    @AfterAll
    void stop() throws IOException {
        http.shutdownNow();
        pods.close();
    }

    @ParameterizedTest
    @MethodSource("calls")
    void callWorksOrIsRejectedWithAdvice(Cell cell) {
        String kind = Objects.requireNonNull(KINDS.get(cell.row()), "add the row to KINDS");
        pods.run(each -> {
            String lock = lock(each.name(), cell.column());
            if (!cell.works()) {
                Call call = call(each.a(), kind, lock, "return");
                assertThat(call.result()).isEqualTo("refused");
                assertThat(call.entries("start")).isEmpty();
                assertThat(call.entries("refusal").getFirst().name()).matches(cell::isAdvisedBy, "has the advice");
            } else if (kind.equals("keep")) {
                assertKeepsOneSlot(each, lock, cell.column());
            } else {
                assertAllSlotsWork(each, kind, lock, cell.column());
            }
        });
    }

    /** Both pods call. Each slot, key and shard then has one worker, under its own fence. */
    private static void assertAllSlotsWork(Language each, String kind, String lock, Column column) {
        List<Call> calls = List.of(call(each.a(), kind, lock, "hold"), call(each.b(), kind, lock, "hold"));
        int leases = kind.equals("keys") ? 2 : Math.max(column.holders, column.shards);

        assertThat(Scenarios.awaitRunning(calls, leases))
                .extracting(Entry::name)
                .doesNotHaveDuplicates();
    }

    private static void assertKeepsOneSlot(Language each, String lock, Column column) {
        for (int slot = 0; slot < column.holders; slot++) {
            assertThat(call(each.a(), "keep", lock, "return").result()).isEqualTo("ok");
        }
        await().atMost(LONG_TIMEOUT)
                .until(() -> call(each.b(), "keep", lock, "return").result().equals("held"));
    }

    private static Call call(Driver driver, String kind, String lock, String behavior) {
        return driver.call(kind, lock, behavior, kind.equals("try") ? Duration.ZERO : LONG_TIMEOUT, kind, "second");
    }

    @ParameterizedTest
    @MethodSource("commands")
    void commandRunsTheProgramOrIsRejectedWithAdvice(Cell cell) {
        String command = cell.row()
                .replace("holdfast-run", SUPERVISOR)
                .replace("KEY", "key")
                .replace("LOCK", lock(owner(cell), cell.column()));

        CommandResult result = CommandLine.of(command.split(" ", -1))
                .with("--", "sh", "-c", "echo works in slot $HOLDFAST_SLOT")
                .env("HOLDFAST_URL", pods.a.baseUrl())
                .timeout(LONG_TIMEOUT)
                .run();

        assertThat(result.code()).as(result.output()).isEqualTo(cell.works() ? 0 : 125);
        if (cell.works()) {
            assertThat(result.output()).containsPattern("works in slot \\d");
        } else {
            assertThat(result.output()).doesNotContain("works in slot").matches(cell::isAdvisedBy, "has the advice");
        }
    }

    @ParameterizedTest
    @MethodSource("requests")
    void requestSucceedsOrIsRejectedWithAdvice(Cell cell) throws Exception {
        String[] words = cell.row()
                .replace("LOCK", lock("http", cell.column()))
                .replace("KEY", owner(cell))
                .split(" ", -1);
        String body = bodyFor(cell, words[1]);
        HttpRequest request = HttpRequest.newBuilder(URI.create(pods.a.baseUrl() + words[1]))
                .method(words[0], BodyPublishers.ofString(body))
                .build();

        if (cell.works()) {
            // Some requests succeed only after the pod has acquired the lock.
            await().pollDelay(Duration.ZERO).atMost(LONG_TIMEOUT).untilAsserted(() -> {
                HttpResponse<InputStream> response = http.send(request, BodyHandlers.ofInputStream());
                response.body().close(); // A stream has no end.
                assertThat(response.statusCode()).isBetween(200, 202);
            });
        } else {
            HttpResponse<InputStream> response = http.send(request, BodyHandlers.ofInputStream());
            try (InputStream problem = response.body()) {
                assertThat(response.statusCode()).isIn(400, 404);
                assertThat(new String(problem.readAllBytes(), StandardCharsets.UTF_8))
                        .matches(cell::isAdvisedBy, "has the advice");
            }
        }
    }

    private String bodyFor(Cell cell, String path) throws Exception {
        String key = '"' + owner(cell) + '"';
        if (cell.row().endsWith("/revoke") && cell.works()) {
            HttpRequest acquire = HttpRequest.newBuilder(
                            URI.create(pods.a.baseUrl() + path.replace("/revoke", "/acquire")))
                    .POST(BodyPublishers.ofString("{\"keys\": [" + key + "], \"wait\": \"30s\"}"))
                    .build();
            long token =
                    new JsonObject(http.send(acquire, BodyHandlers.ofString()).body()).getLong("fencingToken");
            return "{\"key\": " + key + ", \"fencingToken\": " + token + "}";
        }
        if (cell.row().endsWith("several keys")) {
            return "{\"keys\": [\"a\", \"b\"]}";
        }
        return cell.row().endsWith("LOCK/acquire") ? "{\"keys\": [" + key + "]}" : "";
    }

    /** A name that only this row uses, so that no row waits for the locks or keys of another. */
    private static String owner(Cell cell) {
        return "row" + Integer.toHexString(cell.row().hashCode());
    }

    private static String lock(String owner, Column column) {
        return owner + '-' + column.name().toLowerCase(Locale.ROOT).replace('_', '-');
    }

    /** Two pods with a lock for each column and client. Only pod a has the locks of holdfast-run and of the requests. */
    private static final class Pods extends LanguageClients {
        private final RedisCluster nodes = new RedisCluster(3, LONG_TIMEOUT);
        private final SidecarProcess a;
        private final SidecarProcess b;

        Pods(Path folder, Map<String, List<String>> drivers) throws Exception {
            List<String> owners = Stream.of(
                            drivers.keySet().stream(),
                            commands().stream().map(ModeTableCallsTest::owner).distinct(),
                            Stream.of("http"))
                    .flatMap(names -> names)
                    .toList();
            a = sidecar(folder, "a", owners);
            b = sidecar(folder, "b", drivers.keySet());
            for (var driver : drivers.entrySet()) {
                add(driver.getKey(), driver.getValue(), a.baseUrl(), b.baseUrl());
            }
        }

        private SidecarProcess sidecar(Path folder, String pod, Collection<String> owners) throws IOException {
            Path config = folder.resolve(pod);
            Path locks = Files.createDirectories(config.resolve("locks"));
            for (String owner : owners) {
                for (Column column : Column.values()) {
                    String lock = lock(owner, column);
                    Files.writeString(
                            locks.resolve(lock + ".json"),
                            SidecarProcess.config(
                                            lock,
                                            column.mode,
                                            LEASE,
                                            nodes.set(),
                                            nodes.set().nodes())
                                    .put("holders", column.holders)
                                    .put("shards", column.shards)
                                    .encode());
                }
            }
            return new SidecarProcess(
                    pod,
                    lock(owners.iterator().next(), Column.LEADER),
                    LEASE,
                    nodes.set(),
                    nodes.set().nodes(),
                    Map.of("HOLDFAST_CONFIG", config.toString()),
                    List.of());
        }

        @Override
        String logs() {
            return "";
        }

        @Override
        public void close() throws IOException {
            super.close();
            a.close();
            b.close();
            nodes.close();
        }
    }
}

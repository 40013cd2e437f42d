package dev.holdfast.sidecar.http;

import static org.assertj.core.api.Assertions.assertThat;

import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Named;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Replays the calls that the last release documented, and expects the responses that it gave. */
@Timeout(120)
class ReleasedRequestsTest {

    private static final Set<String> EXACT_FIELDS =
            Set.of("held", "reason", "renewed", "success", "here", "mode", "of", "code");

    private ApiFixture pods;
    private ShardedPod sharded;
    private String lease = "";
    private long tokenOfShard0;

    static Stream<Named<JsonArray>> scenarios() throws IOException {
        Path folder = Path.of("../compatibility");
        Path file = folder.resolve(Files.readString(folder.resolve("latest")).strip(), "requests.json");
        JsonObject scenarios = new JsonObject(Files.readString(file)).getJsonObject("scenarios");
        return scenarios.fieldNames().stream().map(name -> Named.of(name, scenarios.getJsonArray(name)));
    }

    @BeforeEach
    void start() throws Exception {
        pods = new ApiFixture(10, 10, Duration.ofSeconds(20));
        pods.makePodALeader();
        sharded = new ShardedPod(pods, "pod-c", "jobs", 4, Duration.ofSeconds(20));
    }

    @AfterEach
    void stop() throws Exception {
        sharded.close();
        pods.close();
    }

    @ParameterizedTest
    @MethodSource("scenarios")
    void eachCallGetsItsAnswer(JsonArray scenario) throws Exception {
        List<JsonObject> calls = scenario.stream().map(JsonObject.class::cast).toList();
        assertThat(calls).isNotEmpty();
        for (JsonObject call : calls) {
            replay(call, call);
        }

        lease = pods.acquireKey(pods.portOfA, "without-quorum", "").getString("leaseId");
        pods.cluster.server(0).kill();
        pods.cluster.server(1).kill();
        for (JsonObject call : calls) {
            if (call.containsKey("whileNoQuorum")) {
                replay(call, call.getJsonObject("whileNoQuorum"));
            }
        }
    }

    private void replay(JsonObject call, JsonObject expected) throws Exception {
        String path = call.getString("path").replace("LEASE", lease);
        boolean isForShards = path.startsWith(sharded.path);
        if (isForShards && tokenOfShard0 == 0) {
            tokenOfShard0 = ShardedPod.fieldValues(sharded.awaitAllShards(), "shards", "fencingToken")
                    .getFirst();
        }
        String body = call.getValue("body", "").toString().replace("\"TOKEN\"", Long.toString(tokenOfShard0));
        HttpRequest.Builder request = HttpRequest.newBuilder(
                        ApiFixture.uri(isForShards ? sharded.port : pods.portOfA, path))
                .method(call.getString("method"), BodyPublishers.ofString(body));
        call.getJsonObject("headers", new JsonObject())
                .forEach(header ->
                        request.header(header.getKey(), header.getValue().toString()));
        HttpResponse<Stream<String>> response = pods.client.send(request.build(), BodyHandlers.ofLines());
        try (Stream<String> lines = response.body()) {
            assertThat(response.statusCode()).as("%s", call).isEqualTo(expected.getInteger("status"));
            if (expected.containsKey("firstEvent")) {
                assertThat(lines.filter(line -> line.startsWith("event: ")).findFirst())
                        .as("%s", call)
                        .hasValue("event: " + expected.getString("firstEvent"));
            } else if (expected.containsKey("fields") || EXACT_FIELDS.stream().anyMatch(expected::containsKey)) {
                JsonObject answer = new JsonObject(lines.collect(Collectors.joining()));
                assertFields(answer, expected);
                lease = answer.getString("leaseId", lease);
            }
        }
    }

    private static void assertFields(JsonObject answer, JsonObject expected) {
        for (Object field : expected.getJsonArray("fields", new JsonArray())) {
            assertThat(answer.getMap()).containsKey(field.toString());
        }
        for (Object field : expected.getJsonArray("shardFields", new JsonArray())) {
            assertThat(answer.getJsonArray("shards").getJsonObject(0).getMap()).containsKey(field.toString());
        }
        JsonArray polls = expected.getJsonArray("pollFields", new JsonArray());
        for (int i = 0; i < polls.size(); i++) {
            JsonObject poll = answer.getJsonArray("polls").getJsonObject(i);
            if (polls.hasNull(i)) {
                assertThat(poll).isNull();
            } else {
                assertFields(poll, JsonObject.of("fields", polls.getJsonArray(i)));
            }
        }
        EXACT_FIELDS.stream()
                .filter(expected::containsKey)
                .forEach(field -> assertThat(answer.getMap()).containsEntry(field, expected.getValue(field)));
    }
}

package dev.holdfast.sidecar.http;

import dev.holdfast.kit.FreePorts;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.SystemEnvironment;
import dev.holdfast.redlock.internal.InternalRedlock;
import dev.holdfast.redlock.internal.shards.Shards;
import dev.holdfast.sidecar.http.locks.WorkerSettings;
import io.vertx.core.Future;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import java.util.stream.IntStream;

/**
 * An additional pod on the fixture's Redis nodes, with one lock of mode Shards. It validates each response against the
 * OpenAPI description.
 */
public final class ShardedPod implements AutoCloseable {

    public final int port = FreePorts.pair();
    public final Shards shards;
    public final ApiServer api;
    public final String path;

    private final ApiFixture pods;
    private final OpenApi openApi;

    public ShardedPod(ApiFixture pods, String pod, String lock, int count, Duration lease) throws Exception {
        InternalRedlock redlock = pods.cluster.client(pod);
        this.pods = pods;
        this.path = "/v1/locks/" + lock;
        this.shards = new Shards(redlock, Lock.named(lock, lease), count, "", new SystemEnvironment());
        this.api = new ApiServer(
                pods.vertx, pod, List.of(), List.of(), List.of(shards), pods.keyLeaseRegistry, WorkerSettings.DEFAULT);
        HealthServer health = new HealthServer(pods.vertx, List.of(), () -> "").exposeClusterHolderRoute(api);
        Future.all(api.listen(port), health.listen("127.0.0.1", port + 1))
                .toCompletionStage()
                .toCompletableFuture()
                .get(10, TimeUnit.SECONDS);
        this.openApi = new OpenApi(pods.get(port, "/openapi.yaml").body());
        shards.start();
    }

    public JsonObject poll(String query) throws Exception {
        return new JsonObject(
                checked("GET /v1/locks/{lock}", pods.get(port, path + query)).body());
    }

    /** Asks until the answer matches. */
    public JsonObject await(String query, Predicate<JsonObject> wanted) throws Exception {
        JsonObject state = poll(query);
        while (!wanted.test(state)) {
            Thread.sleep(20);
            state = poll(query);
        }
        return state;
    }

    /** Asks until this pod has all shards. */
    public JsonObject awaitAllShards() throws Exception {
        return await("", ShardedPod::hasAllShards);
    }

    /** The lock in the list of all locks. */
    public JsonObject listEntry() throws Exception {
        return new JsonArray(
                        checked("GET /v1/locks", pods.get(port, "/v1/locks")).body())
                .getJsonObject(0);
    }

    public HttpResponse<String> resign(String body) throws Exception {
        return checked("POST /v1/locks/{lock}/resign", pods.post(port, path + "/resign", body));
    }

    public EventReader events() throws Exception {
        return pods.events(port, path + "/events");
    }

    /** Fails unless an event has the fields of an answer. */
    public void check(EventReader.Event event) {
        openApi.check(
                "GET /v1/locks/{lock}", 200, "application/json", event.data().encode());
    }

    private HttpResponse<String> checked(String call, HttpResponse<String> answer) {
        openApi.check(
                call,
                answer.statusCode(),
                answer.headers().firstValue("content-type").orElse(""),
                answer.body());
        return answer;
    }

    public static boolean hasAllShards(JsonObject state) {
        return state.containsKey("of") && state.getJsonArray("shards").size() == state.getInteger("of");
    }

    /** One field of each shard in {@code shards} or {@code leaving}. */
    public static List<Long> fieldValues(JsonObject state, String list, String field) {
        JsonArray shards = state.getJsonArray(list);
        return IntStream.range(0, shards.size())
                .mapToObj(at -> shards.getJsonObject(at).getLong(field))
                .toList();
    }

    @Override
    public void close() {
        shards.close();
    }
}

package dev.holdfast.sidecar.faults;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.redlock.internal.redis.FaultProxy;
import dev.holdfast.redlock.internal.redis.RedisProcess;
import dev.holdfast.redlock.redis.NodeSet;
import dev.holdfast.redlock.redis.NodeSet.Endpoint;
import dev.holdfast.sidecar.http.EventReader;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Two sidecars with the same pod name share their locks, one in cluster fra and one in dub. */
@Tag("slice-clusters")
@Timeout(180)
class TwoClustersTest {

    private static final Duration LEASE = Duration.ofSeconds(4);
    private static final Duration PATIENCE = Duration.ofSeconds(60);
    private static final String POD = "payments-0";
    private static final String HERE = "/v1/locks/payments/here";

    private final List<AutoCloseable> opened = new ArrayList<>();
    private final List<FaultProxy> proxiesOfFra = new ArrayList<>();
    private Path directory;
    private SidecarProcess fra;
    private SidecarProcess dub;

    /** The list has a third cluster that never comes, so the set cannot start yet. The pod in dub does not campaign. */
    @BeforeEach
    void start(@TempDir Path temporary) throws Exception {
        directory = temporary;
        List<Endpoint> nodes = new ArrayList<>();
        for (int i = 0; i < 3; i++) {
            nodes.add(closedLater(RedisProcess.startAny()).endpoint());
            proxiesOfFra.add(closedLater(new FaultProxy(nodes.getLast())));
        }
        fra = sidecar("fra", proxiesOfFra.stream().map(FaultProxy::endpoint).toList());
        dub = sidecar("dub", nodes);
    }

    @AfterEach
    void stop() throws Exception {
        for (AutoCloseable each : opened.reversed()) {
            each.close();
        }
    }

    /** The scenes are one test, because a shared set takes two leases to start. */
    @Test
    void namesakesShareALockAndTellEachOtherApart() throws Exception {
        long token = startWithoutTheThirdCluster();
        dub.changeSettings(file -> file.put("suspend", false));
        bothSeeTheHolderIn("fra", fra, dub);
        aKeyHasOneHolderInBoth();
        handOverToDub(token);
        bothSeeTheHolderIn("dub", dub, fra);
        noClusterIsHereWithoutAHolder();
        aClusterThatIsCutOffDoesNotKnow();
    }

    private long startWithoutTheThirdCluster() throws Exception {
        fra.await(PATIENCE, _ -> true);
        dub.await(PATIENCE, _ -> true);
        assertThat(fra.apiGet(HERE).statusCode()).isEqualTo(503);

        // One file is enough, of either mode, because both locks have one engine.
        JsonArray two = JsonArray.of("dub", "fra");
        changeNodes("fra", "payments", "clusters", two);
        changeNodes("dub", "orders", "clusters", two);
        changeNodes("fra", "orders", "cluster", "ams");

        long token = fra.await(PATIENCE, state -> state.getBoolean("held")).getLong("fencingToken");
        assertThat(fra.log()).contains("the name of this cluster in lock orders changed; restart");
        assertThat(dub.log()).contains("clusters have changed").doesNotContain("restart the workload");
        return token;
    }

    private static void bothSeeTheHolderIn(String cluster, SidecarProcess active, SidecarProcess passive)
            throws Exception {
        String other = cluster.equals("fra") ? "dub" : "fra";
        JsonObject leading = active.await(PATIENCE, state -> state.getBoolean("held"));
        JsonObject following = passive.await(
                PATIENCE,
                state -> state.getString("state").equals("Following")
                        && holder(state).equals(POD + " in " + cluster));
        assertThat(holder(leading)).isEqualTo(POD + " in " + cluster);
        assertThat(leading.getString("cluster")).isEqualTo(cluster);
        assertThat(following.getString("cluster")).isEqualTo(other);
        assertThat(following.getBoolean("held")).isFalse();

        assertThat(json(200, active.apiGet("/")).getString("name")).isEqualTo(POD);
        assertThat(json(200, passive.apiGet("/")).getString("name")).isEqualTo(POD + "." + cluster);

        assertThat(holder(json(200, active.apiGet(HERE)))).isEqualTo(POD + " in " + cluster);
        assertThat(holder(json(423, passive.apiGet(HERE)))).isEqualTo(POD + " in " + cluster);
        // The whole network can read these, so they have neither a pod nor the time that is in the token.
        String open = "{\"lock\":\"payments\",\"here\":%s,\"cluster\":\"%s\",\"holder\":{\"cluster\":\"%s\"}}";
        assertThat(json(200, active.probe(HERE + "?nocache=1")).encode())
                .isEqualTo(open.formatted(true, cluster, cluster));
        assertThat(json(423, passive.probe(HERE)).encode()).isEqualTo(open.formatted(false, other, cluster));

        assertThat(active.metrics()).contains(elsewhere(cluster, 0));
        assertThat(passive.metrics()).contains(elsewhere(other, 1));
        assertThat(passive.metrics().lines().filter(line -> !line.startsWith("#")))
                .allMatch(line -> line.contains("cluster=\"" + other + "\""));
    }

    private void aKeyHasOneHolderInBoth() throws Exception {
        json(201, dub.acquireAsync("7", "{\"wait\":\"30s\",\"autoRenew\":true}").get());

        JsonObject refusal =
                json(409, fra.acquireAsync("7", "{\"wait\":\"200ms\"}").get());
        assertThat(holder(refusal)).isEqualTo("payments-0 in dub");
        assertThat(refusal.getString("detail")).contains("pod payments-0 of cluster dub");
        assertThat(holder(json(200, fra.apiGet("/v1/locks/orders/keys/7")))).isEqualTo("payments-0 in dub");
        assertThat(json(200, fra.apiGet("/v1/locks/orders")).getString("cluster"))
                .isEqualTo("fra");
        assertThat(json(200, fra.apiGet("/v1/leases")).getJsonArray("leases")).isEmpty();
        assertThat(json(200, dub.apiGet("/v1/leases")).getJsonArray("leases")).hasSize(1);
    }

    private void handOverToDub(long token) throws Exception {
        // A bare name is a pod of the same cluster. The old token makes the request harmless.
        dub.annotate("payments", "1 payments-1");
        try (EventReader events = fra.events();
                EventReader names = new EventReader(HttpClient.newHttpClient(), URI.create(fra.baseUrl() + "/sse"))) {
            assertThat(names.next().data().getString("name")).isEqualTo(POD);
            // From now on only dub campaigns, so that the lock can be without a holder later.
            fra.changeSettings(file -> file.put("suspend", true));
            fra.annotate("payments", token + " .dub");

            assertThat(dub.await(PATIENCE, state -> state.getBoolean("held")).getLong("fencingToken"))
                    .isGreaterThan(token);
            assertThat(fra.log()).contains("\"successor\":\".dub\"", "HANDED_OVER");
            events.await(event -> holder(event.data()).equals("payments-0 in dub"));
            names.await(event -> event.data().getString("name").equals("payments-0.dub"));
        }
        await().atMost(PATIENCE).until(() -> dub.log().contains("\"successor\":\"payments-1.dub\""));
    }

    private void noClusterIsHereWithoutAHolder() throws Exception {
        await().atMost(PATIENCE).until(() -> fra.log().contains("\"suspend\":true"));
        long token = dub.state().orElseThrow().getLong("fencingToken");
        assertThat(dub.resign(new JsonObject().put("fencingToken", token).put("standDown", "1h")))
                .isEqualTo(200);

        for (SidecarProcess each : List.of(fra, dub)) {
            await().atMost(PATIENCE)
                    .until(() -> holder(json(423, each.apiGet(HERE))).equals("none"));
        }
        await().atMost(PATIENCE).until(() -> fra.metrics().contains(elsewhere("fra", 0)));
    }

    private void aClusterThatIsCutOffDoesNotKnow() throws Exception {
        proxiesOfFra.forEach(FaultProxy::dropAllData);

        // The first answer must say so, although the election has not noticed yet.
        assertThat(json(503, fra.probe(HERE)).getBoolean("here")).isFalse();
        assertThat(holder(json(503, fra.apiGet(HERE)))).isEqualTo("none");
    }

    private static String elsewhere(String cluster, int value) {
        return "holdfast_lock_held_elsewhere{cluster=\"" + cluster + "\",lock=\"payments\"} " + value;
    }

    private static JsonObject json(int status, HttpResponse<String> answer) {
        assertThat(answer.statusCode()).as(answer.body()).isEqualTo(status);
        return new JsonObject(answer.body());
    }

    private static String holder(JsonObject answer) {
        JsonObject holder = answer.getJsonObject("holder");
        return holder == null ? "none" : holder.getString("pod") + " in " + holder.getString("cluster");
    }

    private SidecarProcess sidecar(String cluster, List<Endpoint> nodes) throws IOException {
        NodeSet set = new NodeSet("eu", "shared.shop.eu", nodes, LEASE, false, NodeSet.Security.none());
        Files.createDirectories(file(cluster, "payments").getParent());
        for (var lock : Map.of("payments", "Leader", "orders", "Mutex").entrySet()) {
            JsonObject file = SidecarProcess.config(lock.getKey(), lock.getValue(), LEASE, set, nodes);
            JsonObject shared = file.getJsonObject("nodeSet");
            shared.put("sharedNodes", shared.remove("nodes"))
                    .put("external", true)
                    .put("cluster", cluster)
                    .put("clusters", JsonArray.of("ams", "dub", "fra"));
            file.put("suspend", cluster.equals("dub") && lock.getValue().equals("Leader"));
            Files.writeString(file(cluster, lock.getKey()), file.encode());
        }
        Map<String, String> environment =
                Map.of("HOLDFAST_CONFIG", directory.resolve(cluster).toString(), "HOLDFAST_LOG_FORMAT", "json");
        return closedLater(new SidecarProcess(POD, "payments", LEASE, set, nodes, environment, List.of()));
    }

    private void changeNodes(String cluster, String lock, String field, Object value) throws IOException {
        JsonObject json = new JsonObject(Files.readString(file(cluster, lock)));
        json.getJsonObject("nodeSet").put(field, value);
        Path next = Files.writeString(directory.resolve("next"), json.encode());
        Files.move(next, file(cluster, lock), StandardCopyOption.ATOMIC_MOVE);
    }

    private Path file(String cluster, String lock) {
        return directory.resolve(cluster).resolve("locks").resolve(lock + ".json");
    }

    private <T extends AutoCloseable> T closedLater(T resource) {
        opened.add(resource);
        return resource;
    }
}

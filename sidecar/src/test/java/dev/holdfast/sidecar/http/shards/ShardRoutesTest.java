package dev.holdfast.sidecar.http.shards;

import static dev.holdfast.sidecar.http.ApiFixture.assertProblem;
import static dev.holdfast.sidecar.http.ShardedPod.fieldValues;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.redlock.election.Leadership;
import dev.holdfast.redlock.internal.shards.Participation;
import dev.holdfast.sidecar.http.ApiFixture;
import dev.holdfast.sidecar.http.EventReader;
import dev.holdfast.sidecar.http.ShardedPod;
import io.vertx.core.json.JsonObject;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;

/** The calls on locks of mode Shards, on real nodes. Each test has a lock of its own. */
@Timeout(90)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class ShardRoutesTest {

    /** So long that no promise ends during a test. */
    private static final Duration LEASE = Duration.ofSeconds(20);

    private final List<ShardedPod> started = new ArrayList<>();
    private ApiFixture pods;

    @BeforeAll
    void start() throws Exception {
        pods = new ApiFixture(ApiFixture.MAX_WAITING_CALLS, ApiFixture.MAX_KEYS, LEASE);
    }

    @AfterEach
    void endPods() {
        started.forEach(ShardedPod::close);
        started.clear();
    }

    @AfterAll
    void stop() throws Exception {
        pods.close();
    }

    private ShardedPod pod(String lock, int count) throws Exception {
        return pod(lock, count, LEASE);
    }

    private ShardedPod pod(String lock, int count, Duration lease) throws Exception {
        started.add(new ShardedPod(pods, "pod-" + started.size(), lock, count, lease));
        return started.getLast();
    }

    @Test
    void questionGetsShardsWithTokensPromisesAndSelectors() throws Exception {
        ShardedPod pod = pod("asked", 4);

        JsonObject state = pod.awaitAllShards();

        assertThat(state.getString("state")).isEqualTo("Serving");
        assertThat(state.getBoolean("held")).isFalse();
        assertThat(fieldValues(state, "shards", "shard")).containsExactly(0L, 1L, 2L, 3L);
        assertThat(state.getJsonArray("leaving")).isEmpty();
        assertThat(state.getLong("validForMs"))
                .isBetween(1L, 10_000L)
                .isEqualTo(Collections.min(fieldValues(state, "shards", "validForMs")));
        assertThat(state.getJsonArray("shards").getJsonObject(3).getString("shardSelector"))
                .isEqualTo("shardRange(object.metadata.uid, '0xc000000000000000', '0x10000000000000000')");
    }

    /** The application reports Ready after it, and a rollout stops an old pod then. */
    @Test
    void firstAnswerComesWhenThePodIsInTheRoster() throws Exception {
        ShardedPod pod = pod("joined", 4);

        pod.poll("");

        assertThat(pod.shards.participation()).isEqualTo(new Participation.Enlisted());
    }

    @Test
    void listShowsShardsAndPromisesNone() throws Exception {
        ShardedPod pod = pod("listed", 2);
        pod.shards.asked(true);
        await().atMost(LEASE).until(() -> ShardedPod.hasAllShards(pod.listEntry()));
        assertThat(fieldValues(pod.listEntry(), "shards", "validForMs")).containsOnly(0L);

        // After a promise, the shards would be leaving for ten seconds.
        assertThat(new JsonObject(pod.resign("{}").body()).getJsonArray("leaving"))
                .isEmpty();
    }

    @Test
    void callsForOtherModesAndBadInputAreRefusedAndDoNotJoin() throws Exception {
        ShardedPod pod = pod("refused", 4);
        String advice = "ask for this pod's shards with GET /v1/locks/refused";

        for (String rest : List.of("/held", "/here", "/keys/a", "/keys/a/hold")) {
            assertProblem(pods.get(pod.port, pod.path + rest), 404, advice);
        }
        assertProblem(pods.get(pod.port + 1, pod.path + "/here"), 404, advice);
        assertProblem(pods.post(pod.port, pod.path + "/keys/a/acquire", ""), 404, advice);
        assertProblem(pods.post(pod.port, "/v1.0-alpha1/lock/refused", "{}"), 400, advice);
        assertProblem(pods.post(pod.port, "/v1.0-alpha1/unlock/refused", "{}"), 400, advice);
        assertProblem(pods.get(pod.port, pod.path + "?until=held"), 400, advice);
        assertThat(List.of("/held", "?until=held"))
                .allSatisfy(rest ->
                        assertThat(pods.get(pod.port, pod.path + rest).body()).contains("\"code\":\"LockHasShards\""));
        assertProblem(pods.get(pod.port, "/"), 404, "no lock of mode Leader; see /v1/locks");
        assertProblem(pods.get(pod.port, "/sse"), 404, "no lock of mode Leader; see /v1/locks");
        assertProblem(pods.get(pod.port, pod.path + "?finished=2"), 400, "finished is \"2\"; allowed: true, false");
        assertProblem(pods.get(pod.port, pod.path + "?more"), 400, "more is \"\"; allowed: true, false");
        assertProblem(pods.get(pod.port, pod.path + "?done=true"), 400, "known: finished, more");
        assertProblem(pods.get(pod.port, pod.path + "/events?more=false"), 400, "known: none");
        assertProblem(pod.resign("{\"shard\":1}"), 400, "fencingToken is missing");
        assertProblem(pod.resign("{\"fencingToken\":1}"), 400, "shard is missing");
        assertProblem(pod.resign("{\"shard\":4,\"fencingToken\":1}"), 400, "shard is 4; allowed: 0 to 3");
        assertProblem(pod.resign("{\"shard\":-1,\"fencingToken\":1}"), 400, "shard is -1; allowed: 0 to 3");
        assertThat(pod.listEntry().getJsonArray("shards")).isEmpty();

        pod("refused", 4).awaitAllShards();
        assertThat(pod.shards.participation()).isEqualTo(new Participation.Absent());
    }

    @Test
    void shardsLeaveUntilTheApplicationHasFinishedAndThenGoToTheNextPod() throws Exception {
        ShardedPod first = pod("finished", 4);
        List<Long> tokens = fieldValues(first.awaitAllShards(), "shards", "fencingToken");
        assertThat(fieldValues(first.poll("?finished=true"), "shards", "fencingToken"))
                .isEqualTo(tokens);

        HttpResponse<String> resigned = first.resign("{\"standDown\":\"1h\"}");
        assertThat(resigned.statusCode()).isEqualTo(202);
        JsonObject leaving = new JsonObject(resigned.body());
        assertThat(leaving.getJsonArray("shards")).isEmpty();
        assertThat(fieldValues(leaving, "leaving", "fencingToken")).isEqualTo(tokens);
        assertThat(leaving.getLong("validForMs"))
                .isPositive()
                .isEqualTo(Collections.min(fieldValues(leaving, "leaving", "validForMs")));
        assertThat(fieldValues(first.poll("?finished=false"), "leaving", "fencingToken"))
                .isEqualTo(tokens);

        try (EventReader events = first.events()) {
            for (String query : List.of("?finished=true", "")) {
                JsonObject finished = first.poll(query);
                assertThat(finished.getJsonArray("leaving")).isEmpty();
                assertThat(finished.getLong("validForMs")).isZero();
            }
            events.await(event -> event.name().equals("shards")
                    && event.data().getJsonArray("leaving").isEmpty());
        }
        assertThat(first.shards.elections()).noneMatch(shard -> shard.leadership() instanceof Leadership.Leading);
        assertThat(fieldValues(pod("finished", 4).awaitAllShards(), "shards", "fencingToken"))
                .zipSatisfy(tokens, (now, before) -> assertThat(now).isGreaterThan(before));
    }

    @Test
    void podThatWantsNoMoreKeepsItsShardsAndDoesNotGetAResignedOneBack() throws Exception {
        ShardedPod full = pod("full", 3);
        long token =
                fieldValues(full.awaitAllShards(), "shards", "fencingToken").get(1);
        full.poll("?more=false");
        assertProblem(
                full.resign("{\"shard\":1,\"fencingToken\":" + (token - 1) + "}"),
                409,
                "does not hold shard 1 of full with fencing token " + (token - 1));

        HttpResponse<String> released =
                full.resign("{\"shard\":1,\"fencingToken\":" + token + ",\"standDown\":\"1ms\"}");

        assertThat(released.statusCode()).isEqualTo(200);
        assertThat(fieldValues(new JsonObject(released.body()), "shards", "shard"))
                .containsExactly(0L, 2L);
        JsonObject next =
                pod("full", 3).await("", state -> !state.getJsonArray("shards").isEmpty());
        assertThat(fieldValues(next, "shards", "shard")).containsExactly(1L);
        assertThat(fieldValues(full.poll("?more=false"), "shards", "shard")).containsExactly(0L, 2L);
    }

    @Test
    void podWithAnotherNumberOfShardsSaysWhyItHasNone() throws Exception {
        pod("counted", 2).awaitAllShards();

        JsonObject state =
                pod("counted", 4).await("", now -> now.getString("state").equals("OtherShardCount"));

        assertThat(state.getString("message")).contains("this pod has 4 shards of counted, and pod-0 has 2");
        assertThat(state.getJsonArray("shards")).isEmpty();
    }

    @Test
    void streamJoinsAndShowsTheMostShardsUntilThePodStops() throws Exception {
        ShardedPod pod = pod("streamed", 64);
        try (EventReader events = pod.events()) {
            EventReader.Event first = events.next();
            assertThat(first.name()).isEqualTo("state");
            // The pod joins before the first event is written, so that event may already have all shards.
            EventReader.Event all = ShardedPod.hasAllShards(first.data())
                    ? first
                    : events.await(event -> ShardedPod.hasAllShards(event.data()));
            assertThat(all.name()).isEqualTo(all.equals(first) ? "state" : "shards");
            assertThat(all.data().getLong("validForMs")).isPositive();
            pod.check(all);

            pod.shards.stop();

            JsonObject leaving = events.await(event -> event.name().equals("shards")
                            && event.data().getJsonArray("shards").isEmpty())
                    .data();
            assertThat(leaving.getJsonArray("leaving")).hasSize(64);
            assertThat(pod.await("", state -> state.getString("state").equals("Stopping"))
                            .getJsonArray("leaving"))
                    .hasSize(64);
        }
    }

    @Test
    void releaseOfAShardWaitsUntilItsEventIsWritten() throws Exception {
        ShardedPod pod = pod("flushed", 2);
        long token = fieldValues(pod.awaitAllShards(), "shards", "fencingToken").getFirst();
        Semaphore blocked = new Semaphore(0);
        try (EventReader events = pod.events()) {
            events.next();
            pod.api.onApplicationRequest(blocked::acquireUninterruptibly);
            pods.getAsync(pod.port, "/openapi.yaml");
            await().atMost(LEASE).until(blocked::hasQueuedThreads);

            CompletableFuture<Boolean> released =
                    pod.shards.elections().getFirst().resign(token, Optional.of(LEASE));
            Thread.sleep(200);
            boolean wasReleasedEarly = released.isDone();
            blocked.release();

            assertThat(wasReleasedEarly).isFalse();
            assertThat(released.get()).isTrue();
            assertThat(fieldValues(events.await("shards").data(), "shards", "shard"))
                    .containsExactly(1L);
        }
    }

    @Test
    void streamWarnsOfEachShardBeforeItIsLostWithTheQuorum() throws Exception {
        ShardedPod pod = pod("risked", 3, Duration.ofSeconds(4));
        pod.awaitAllShards();
        try (EventReader events = pod.events()) {
            events.next();
            pods.cluster.server(0).freeze();
            pods.cluster.server(1).freeze();

            events.await(event -> event.name().equals("shards")
                    && event.data().getJsonArray("shards").isEmpty());

            assertThat(events.seen())
                    .filteredOn(event -> event.name().equals("at-risk"))
                    .allSatisfy(pod::check)
                    .extracting(event -> event.data().getInteger("shard"))
                    .containsExactlyInAnyOrder(0, 1, 2);
            if (events.seen().stream()
                    .noneMatch(event -> "NoQuorum".equals(event.data().getString("state")))) {
                events.await("no-quorum");
            }
            assertThat(pod.poll("").getString("state")).isEqualTo("NoQuorum");
        } finally {
            pods.cluster.server(0).thaw();
            pods.cluster.server(1).thaw();
        }
    }

    @Test
    void parametersAreAcceptedAsCommonLanguagesWriteThem() throws Exception {
        ShardedPod pod = pod("languages", 2);
        for (String no : List.of("False", "FALSE", "0")) {
            assertThat(pod.poll("?finished=True&more=" + no).getString("message"))
                    .contains("more=false");
        }
        long token = fieldValues(pod.await("?more=1", ShardedPod::hasAllShards), "shards", "fencingToken")
                .getLast();

        HttpResponse<String> resigned =
                pod.resign("{\"shard\":1.0,\"fencingToken\":\"" + token + "\",\"standDown\":\"0:01:30.500000\"}");

        assertThat(fieldValues(new JsonObject(resigned.body()), "shards", "shard"))
                .containsExactly(0L);
        assertProblem(pod.resign("{\"shard\":0.5,\"fencingToken\":1}"), 400, "give a whole number");
    }

    @Test
    void pausedPodSaysSoAndGoesOnWithAnotherNumber() throws Exception {
        ShardedPod pod = pod("resized", 2);
        pod.awaitAllShards();

        pod.shards.suspend(true);
        assertThat(pod.await(
                                "?finished=true",
                                state -> state.getJsonArray("shards").isEmpty())
                        .getString("message"))
                .contains("paused");
        pod.shards.resize(4);
        pod.shards.suspend(false);

        JsonObject state = pod.await("", now -> now.getJsonArray("shards").size() == 4);
        assertThat(state.getInteger("of")).isEqualTo(4);
        assertThat(state.containsKey("message")).isFalse();
        assertThat(state.getJsonArray("shards").getJsonObject(0).getString("shardSelector"))
                .endsWith("'0x4000000000000000')");
    }

    @Test
    void applicationThatOnlyPollsWorksOnAMovingShardUntilItsPromiseNearlyEnds() throws Exception {
        ShardedPod pod = pod("moving", 2);
        pod.awaitAllShards();

        pod.shards.suspend(true);

        JsonObject told = pod.await("", state -> !state.getJsonArray("leaving").isEmpty());
        assertThat(told.getLong("validForMs")).as("of a promise of 10 s").isLessThan(5000);
    }
}

package dev.holdfast.sidecar.http;

import static dev.holdfast.sidecar.http.ApiFixture.assertProblem;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.kit.FreePorts;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.internal.election.ActiveTerm;
import dev.holdfast.redlock.internal.election.InternalElection;
import dev.holdfast.sidecar.http.locks.WorkerSettings;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The workers a and b of one process, on real nodes. {@code WorkerRoutesTest} has the rules for each worker. */
@Timeout(60)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class ProcessRoutesTest {

    /** No validity ends by itself during a test. */
    private static final Duration LONG = Duration.ofSeconds(30);

    private static final String PROCESS = "/v1/processes/p";

    private ApiFixture pods;
    private int locks;

    @BeforeAll
    void start() throws Exception {
        pods = new ApiFixture(ApiFixture.MAX_WAITING_CALLS, ApiFixture.MAX_KEYS, LONG);
    }

    @AfterAll
    void stop() throws Exception {
        pods.close();
    }

    /** It holds two locks when it has been created. */
    private final class Pod implements AutoCloseable {
        final int port = FreePorts.pair();
        final String first = "lock-" + ++locks;
        final String second = "lock-" + ++locks;
        final List<InternalElection> elections;
        final ApiServer api;

        Pod(Duration lease) throws Exception {
            var engine = pods.cluster.client("pod-c");
            elections = Stream.of(first, second)
                    .map(name -> new InternalElection(engine, Lock.named(name, lease)))
                    .toList();
            api = new ApiServer(
                    pods.vertx,
                    "pod-c",
                    elections,
                    List.of(),
                    List.of(),
                    pods.keyLeaseRegistry,
                    WorkerSettings.DEFAULT);
            api.listen(port).await();
            elections.forEach(InternalElection::start);
            await().until(() -> elections.stream().allMatch(it -> it.term().isPresent()));
        }

        DedicatedConnection connect() throws IOException {
            var connection = new DedicatedConnection(ApiFixture.uri(port, PROCESS + "/events"), "unused");
            await().pollInterval(Duration.ofMillis(5)).until(connection::hasEvent);
            return connection;
        }

        JsonArray send(JsonObject... polls) throws Exception {
            String body = JsonObject.of("polls", new JsonArray(List.of(polls))).encode();
            return new JsonObject(pods.post(port, PROCESS + "/polls", body).body()).getJsonArray("polls");
        }

        /** Returns the tokens of the workers a and b. */
        List<Long> lead() throws Exception {
            return send(poll(first, "a"), poll(second, "b")).stream()
                    .map(response -> ((JsonObject) response).getLong("fencingToken"))
                    .toList();
        }

        HttpWorker alone(String lock, String id) {
            return new HttpWorker(pods, port, "/v1/locks/" + lock, id);
        }

        void awaitConnections(int count) {
            await().pollInterval(Duration.ofMillis(5)).until(() -> api.waitingCallCount() == count);
        }

        @Override
        public void close() {
            elections.forEach(InternalElection::close);
        }
    }

    private static JsonObject poll(String lock, String worker) {
        return JsonObject.of("lock", lock, "worker", worker);
    }

    @Test
    void closeByTheProcessEndsAllItsWorkers() throws Exception {
        try (Pod pod = new Pod(LONG)) {
            DedicatedConnection connection = pod.connect();
            List<Long> tokens = pod.lead();

            connection.close();
            pod.awaitConnections(0);

            await().atMost(LONG.dividedBy(4)).untilAsserted(() -> {
                assertThat(pod.alone(pod.first, "c").poll().getLong("fencingToken"))
                        .isGreaterThan(tokens.get(0));
                assertThat(pod.alone(pod.second, "d").poll().getLong("fencingToken"))
                        .isGreaterThan(tokens.get(1));
            });
        }
    }

    @Test
    void workerThatEndsResignsOnlyItsOwnTerm() throws Exception {
        try (Pod pod = new Pod(LONG);
                DedicatedConnection _ = pod.connect()) {
            List<Long> tokens = pod.lead();

            pod.send(
                    poll(pod.first, "a").put("ended", true),
                    poll(pod.second, "a").put("ended", true));

            await().atMost(LONG.dividedBy(4))
                    .until(() -> pod.elections
                                    .getFirst()
                                    .term()
                                    .map(ActiveTerm::fencingToken)
                                    .orElse(0L)
                            > tokens.get(0));
            assertThat(pod.alone(pod.second, "d").poll().getBoolean("held")).isFalse();
            assertThat(pod.lead().get(1)).isEqualTo(tokens.get(1));
        }
    }

    @Test
    void secondWorkerForALockProvesNoEndOfTheFirst() throws Exception {
        try (Pod pod = new Pod(LONG);
                DedicatedConnection _ = pod.connect()) {
            pod.lead();

            pod.send(poll(pod.first, "c"));

            assertThat(pod.alone(pod.first, "d").poll().getBoolean("held")).isFalse();
        }
    }

    @Test
    void silentWorkerDoesNotLiveOnThroughThePollsOfAnother() throws Exception {
        try (Pod pod = new Pod(Duration.ofSeconds(2));
                DedicatedConnection _ = pod.connect()) {
            List<Long> tokens = pod.lead();
            JsonObject ofB = poll(pod.second, "b").put("fencingToken", tokens.get(1));

            JsonObject standby;
            do {
                Thread.sleep(20);
                assertThat(pod.send(ofB).getJsonObject(0).getLong("fencingToken"))
                        .isEqualTo(tokens.get(1));
                standby = pod.alone(pod.first, "c").poll();
            } while (!standby.getBoolean("held"));

            assertThat(standby.getLong("fencingToken")).isGreaterThan(tokens.get(0));
        }
    }

    @Test
    void sidecarEndsADedicatedConnectionThatTheProcessReplaces() throws Exception {
        try (Pod pod = new Pod(LONG);
                DedicatedConnection _ = pod.connect()) {
            DedicatedConnection dedicated = pod.alone(pod.first, "a").connect();
            long token = pod.alone(pod.first, "a").lead();

            assertThat(pod.lead()).startsWith(token);

            pod.awaitConnections(1);
            dedicated.close();
            assertThat(pod.alone(pod.first, "c").poll().getBoolean("held")).isFalse();
        }
    }

    @Test
    void eventNamesOnlyTheLockThatHasChanged() throws Exception {
        try (Pod pod = new Pod(LONG);
                EventReader events = pods.events(pod.port, PROCESS + "/events")) {
            assertThat(events.next().data().getJsonArray("locks")).isEmpty();
            // These polls settle the new terms, before a and b use the connection.
            pod.alone(pod.first, "a").lead();
            long token = pod.alone(pod.second, "b").lead();
            pod.lead();

            pod.alone(pod.second, "b").resign("{}");

            assertThat(events.next().data().getJsonArray("locks")).containsExactly(pod.second);
            assertThat(pod.send(poll(pod.second, "b").put("fencingToken", token))
                            .getJsonObject(0)
                            .getMap())
                    .containsEntry("fencingToken", token)
                    .containsEntry("handingOver", true);
        }
    }

    @Test
    void unknownLockAffectsNoOtherPoll() throws Exception {
        try (Pod pod = new Pod(LONG)) {
            JsonArray responses = pod.send(poll("unknown", "a"), poll(pod.first, "b"));

            assertThat(responses.hasNull(0)).isTrue();
            assertThat(responses.getJsonObject(1).getLong("validForMs")).isPositive();
        }
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            {}                                                   | polls must be a list of objects
            {"polls":["payments"]}                               | polls must be a list of objects
            {"polls":[{"worker":"a"}]}                           | a poll has no lock
            {"polls":[{"lock":"payments"}]}                      | worker is invalid
            {"polls":[{"lock":"payments","worker":"a","x":1}]}   | unknown field "x"
            """)
    void mistakeIsExplained(String body, String detail) throws Exception {
        assertProblem(pods.post(pods.portOfA, PROCESS + "/polls", body), 400, detail);
    }
}

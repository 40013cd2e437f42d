package dev.holdfast.sidecar.http;

import static dev.holdfast.sidecar.http.ApiFixture.assertProblem;
import static dev.holdfast.sidecar.http.ShardedPod.fieldValues;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.kit.FreePorts;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.election.Leadership;
import dev.holdfast.redlock.internal.election.InternalElection;
import dev.holdfast.redlock.internal.protocol.CandidatePriority;
import dev.holdfast.redlock.internal.shards.Shards;
import dev.holdfast.sidecar.http.locks.WorkerSettings;
import dev.holdfast.sidecar.workers.WorkerCoordinator;
import dev.holdfast.sidecar.workers.WorkerReport;
import dev.holdfast.sidecar.workers.WorkerReport.Status;
import io.vertx.core.Future;
import io.vertx.core.http.HttpServer;
import io.vertx.core.json.JsonObject;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** The requests of workers, on real nodes. Each test has a lock of its own. */
@Timeout(60)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class WorkerRoutesTest {

    /** No validity ends by itself during a test. */
    private static final Duration LONG = Duration.ofSeconds(30);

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

    private final class LeaderPod implements AutoCloseable {
        final int port = FreePorts.pair();
        final List<Status> statuses = new CopyOnWriteArrayList<>();
        final InternalElection election;
        final ApiServer api;
        final HttpServer server;
        final String path;
        volatile boolean lacksCpu;
        volatile WorkerReport.Demand demand = WorkerReport.Demand.NONE;

        LeaderPod(Duration lease) throws Exception {
            election = new InternalElection(pods.cluster.client("pod-c"), Lock.named("lock-" + ++locks, lease));
            path = "/v1/locks/" + election.lock();
            var settings = new WorkerSettings(
                    WorkerCoordinator.LockKind.LEADER, Map.of(), () -> lacksCpu, _ -> Optional.empty(), this::onReport);
            api = new ApiServer(
                    pods.vertx, "pod-c", List.of(election), List.of(), List.of(), pods.keyLeaseRegistry, settings);
            server = join(api.listen(port));
            election.start();
        }

        /** Lowers the priority as a sidecar does. Otherwise this pod would win its own hand-overs. */
        private void onReport(String lock, WorkerReport report) {
            demand = report.demand();
            statuses.add(report.status());
            election.setPriority(report.areAllWorkersGone() ? CandidatePriority.FAILING : CandidatePriority.WORKS);
        }

        HttpWorker worker(String id) {
            return new HttpWorker(pods, port, path, id);
        }

        JsonObject withoutId(String query) throws Exception {
            return new JsonObject(pods.get(port, path + query).body());
        }

        void awaitConnections(int count) {
            await().pollInterval(Duration.ofMillis(5)).until(() -> api.waitingCallCount() == count);
        }

        @Override
        public void close() {
            election.close();
        }
    }

    private static <T> T join(Future<T> future) throws Exception {
        return future.toCompletionStage().toCompletableFuture().get(10, TimeUnit.SECONDS);
    }

    @Test
    void pollReportsTheSettingsThatApply() throws Exception {
        try (LeaderPod pod = new LeaderPod(LONG)) {
            JsonObject usual = pod.worker("a").poll();
            pod.election.setHandOverTimeout(Optional.of(Duration.ofMinutes(5)));

            assertThat(usual.getLong("leaseDurationMs")).isEqualTo(LONG.toMillis());
            assertThat(Duration.ofMillis(usual.getLong("handOverTimeoutMs"))).hasDays(3650);
            assertThat(pod.worker("a").poll().getLong("handOverTimeoutMs")).isEqualTo(300_000);
        }
    }

    @Test
    void leaderSeesAStandbyOnlyWhileThatCouldWork() throws Exception {
        try (LeaderPod pod = new LeaderPod(LONG);
                InternalElection other = new InternalElection(pods.cluster.client("pod-d"), pod.election.settings())) {
            pod.worker("a").lead();
            Callable<Boolean> hasStandby = () -> pod.withoutId("/standby").getBoolean("hasStandby");
            assertThat(hasStandby.call()).isFalse();
            other.start();

            for (CandidatePriority unable : List.of(CandidatePriority.IDLE, CandidatePriority.FAILING)) {
                other.setPriority(CandidatePriority.DEGRADED);
                await().until(hasStandby);
                other.setPriority(unable);
                await().until(hasStandby, Boolean.FALSE::equals);
            }
        }
    }

    @Test
    void oneWorkerLeadsAndRequestsWithoutAnIdSeeThePod() throws Exception {
        try (LeaderPod pod = new LeaderPod(LONG)) {
            long token = pod.worker("a").lead();

            // A response that waited would outlast this test.
            JsonObject standby = new JsonObject(
                    pod.worker("b").get("?until=held&timeout=5m", token).body());

            assertThat(standby.getString("state")).isEqualTo("Following");
            assertThat(standby.getJsonObject("holder").getString("pod")).isEqualTo("pod-c");
            assertThat(standby.getLong("pollAfterMs")).isEqualTo(3400);
            assertThat(pod.worker("b").get("/held").statusCode()).isEqualTo(423);
            assertThat(pod.withoutId("").getMap())
                    .containsEntry("fencingToken", token)
                    .doesNotContainKey("pollAfterMs");
        }
    }

    @ParameterizedTest
    @CsvSource({
        "LOCK, OCCASIONAL",
        "LOCK/held, OCCASIONAL",
        "LOCK?until=held, OCCASIONAL",
        "/, OCCASIONAL",
        "/v1/locks, NONE",
        "LOCK/status, NONE",
        "LOCK/here, NONE"
    })
    void healthChecksAndStatusPagesDoNotCountAsAsking(String path, WorkerReport.Demand expected) throws Exception {
        try (LeaderPod pod = new LeaderPod(LONG)) {
            await().until(() -> pod.election.term().isPresent());

            assertThat(pods.get(pod.port, path.replace("LOCK", pod.path)).statusCode())
                    .isEqualTo(200);

            assertThat(pod.demand).isEqualTo(expected);
        }
    }

    @Test
    void resignationAffectsOnlyItsWorker() throws Exception {
        try (LeaderPod pod = new LeaderPod(LONG)) {
            long token = pod.worker("a").lead();
            HttpWorker standby = pod.worker("b");
            String resignation = "{\"fencingToken\":" + token + ",\"standDown\":\"1h\"}";
            try (DedicatedConnection events = standby.connect()) {
                assertProblem(standby.resign("{}"), 409, "this worker does not hold");
                assertProblem(standby.resign(resignation), 409, "this worker does not hold");
                standby.poll();

                assertThat(pod.worker("a").resign(resignation).statusCode()).isEqualTo(200);

                await().until(events::hasEvent);
                assertThat(standby.lead()).isGreaterThan(token);
            }
        }
    }

    @Test
    void newTermAfterACrashGoesToThisPodAlthoughAnotherHasWaitedLonger() throws Exception {
        try (LeaderPod pod = new LeaderPod(LONG);
                InternalElection standby =
                        new InternalElection(pods.cluster.client("pod-d"), Lock.named(pod.election.lock(), LONG))) {
            DedicatedConnection crashing = pod.worker("a").connect();
            long token = pod.worker("a").lead();
            standby.start();
            await().until(() -> standby.leadership() instanceof Leadership.Following(var holder) && holder.isPresent());

            crashing.close();
            pod.awaitConnections(0);

            assertThat(pod.worker("b").lead()).isGreaterThan(token);
            assertThat(standby.term()).isEmpty();
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void onlyAWorkerThatAppearsAfterACrashGetsANewTermAtOnce(boolean isReset) throws Exception {
        try (LeaderPod pod = new LeaderPod(LONG)) {
            DedicatedConnection crashing = pod.worker("a").connect();
            long token = pod.worker("a").lead();
            try (DedicatedConnection _ = pod.worker("b").connect()) {
                if (isReset) {
                    crashing.reset();
                } else {
                    crashing.close();
                }
                pod.awaitConnections(1);

                assertThat(pod.worker("b").poll().getBoolean("held")).isFalse();
                assertThat(pod.election.term().orElseThrow().isHandingOver()).isFalse();
                assertThat(pod.worker("c").lead()).isGreaterThan(token);
            }
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void processThatSaysThatItExitsHasNotCrashed(boolean saysSo) throws Exception {
        try (LeaderPod pod = new LeaderPod(LONG)) {
            DedicatedConnection first = pod.worker("a").connect();
            pod.worker("a").lead();
            first.close();
            pod.awaitConnections(0);
            DedicatedConnection second = pod.worker("b").connect();
            long token = pod.worker("b").lead();
            Thread.sleep(1000); // An earlier exit counts as a crash.

            if (saysSo) {
                second.announceExit();
            }
            second.reset();
            pod.awaitConnections(0);

            pod.worker("c").poll();
            if (saysSo) {
                assertThat(pod.worker("c").lead()).isGreaterThan(token);
            } else {
                await().during(Duration.ofMillis(500))
                        .until(() -> !pod.election.term().orElseThrow().isHandingOver());
                assertThat(pod.worker("c").poll().getBoolean("held")).isFalse();
            }
        }
    }

    @Test
    void statusOfALeaderLockGivesNoValidity() throws Exception {
        try (LeaderPod pod = new LeaderPod(LONG)) {
            await().until(() -> pod.election.term().isPresent());

            JsonObject status = pod.withoutId("/status");

            assertThat(status.getMap()).containsEntry("state", "Leading").containsEntry("validForMs", 0);
            assertThat(pod.election.promisedFor()).isZero();
        }
    }

    @Test
    void starvedPodWithASilentWorkerHandsOverOnlyToAPodWithEnoughCpu() throws Exception {
        try (LeaderPod pod = new LeaderPod(Duration.ofSeconds(1));
                InternalElection other = new InternalElection(pods.cluster.client("pod-d"), pod.election.settings())) {
            pod.lacksCpu = true;
            pod.worker("a").lead();
            other.setPriority(CandidatePriority.DEGRADED);
            other.start();

            await().until(() -> pod.statuses.contains(Status.WORKERS_GONE));
            await().during(Duration.ofSeconds(2)).until(() -> pod.election.leadership() instanceof Leadership.Leading);
            other.setPriority(CandidatePriority.WORKS);

            await().until(() -> other.leadership() instanceof Leadership.Leading);
        }
    }

    /** Otherwise nobody would work for as long as all pods lack CPU. */
    @Test
    @Tag("slice-workers")
    @Timeout(90)
    void starvedPodWithASilentWorkerHandsOverToAnotherStarvedPodInTheEnd() throws Exception {
        try (LeaderPod pod = new LeaderPod(Duration.ofSeconds(1));
                InternalElection other = new InternalElection(pods.cluster.client("pod-d"), pod.election.settings())) {
            pod.lacksCpu = true;
            pod.worker("a").lead();
            other.setPriority(CandidatePriority.DEGRADED);
            other.start();

            await().atMost(Duration.ofSeconds(60)).until(() -> other.leadership() instanceof Leadership.Leading);
        }
    }

    @Test
    void closeByTheSidecarIsOnlySilence() throws Exception {
        try (LeaderPod pod = new LeaderPod(LONG);
                DedicatedConnection _ = pod.worker("a").connect()) {
            long token = pod.worker("a").lead();

            join(pod.server.close());
            pod.awaitConnections(0);
            int port = FreePorts.pair();
            join(pod.api.listen(port));

            assertThat(new HttpWorker(pods, port, pod.path, "b").poll().getBoolean("held"))
                    .isFalse();
            assertThat(new HttpWorker(pods, port, pod.path, "a").poll(token).getLong("fencingToken"))
                    .isEqualTo(token);
        }
    }

    @Test
    void lonePodKeepsTheLockOfAFrozenWorkerUntilAnotherWorkerPolls() throws Exception {
        try (LeaderPod pod = new LeaderPod(Duration.ofSeconds(2));
                DedicatedConnection _ = pod.worker("a").connect()) {
            long token = pod.worker("a").lead();
            pod.worker("a").poll(token);

            await().until(() -> pod.statuses.contains(Status.WORKERS_GONE));

            assertThat(pod.statuses)
                    .containsExactly(Status.WORKER_AVAILABLE, Status.WORKERS_GONE_SEEKING_STANDBY, Status.WORKERS_GONE);
            assertThat(pod.withoutId("").getLong("fencingToken")).isEqualTo(token);
            assertThat(pod.worker("b").lead()).isGreaterThan(token);
        }
    }

    @Test
    void handOverGoesOnOnlyForTheWorkerThatIsStopping() throws Exception {
        try (LeaderPod pod = new LeaderPod(Duration.ofSeconds(2))) {
            HttpWorker worker = pod.worker("a");
            long token = worker.lead();
            assertThat(worker.resign("{\"standDown\":\"1h\"}").statusCode()).isEqualTo(202);
            while (pod.withoutId("").getBoolean("held")) {
                worker.poll(token);
                Thread.sleep(20);
            }

            JsonObject waited = pod.withoutId("?until=held&timeout=100ms");

            assertThat(waited.getBoolean("held")).isFalse();
            assertThat(waited.getLong("waitedMs")).isGreaterThanOrEqualTo(90);
            assertThat(worker.poll(token).getMap())
                    .containsEntry("fencingToken", token)
                    .containsEntry("handingOver", true);
        }
    }

    @Test
    void invalidIdIsRefused() throws Exception {
        var worker = new HttpWorker(pods, pods.portOfA, "/v1/locks/payments", "a b");

        assertProblem(worker.get(""), 400, "Holdfast-Worker is invalid");
    }

    private ShardedPod shardedPod() throws Exception {
        return new ShardedPod(pods, "pod-c", "lock-" + ++locks, 2, LONG);
    }

    private HttpWorker worker(ShardedPod pod, String id) {
        return new HttpWorker(pods, pod.port, pod.path, id);
    }

    @Test
    void statusOfShardsDoesNotJoin() throws Exception {
        try (ShardedPod pod = shardedPod()) {
            JsonObject status =
                    new JsonObject(pods.get(pod.port, pod.path + "/status").body());

            pod.check(new EventReader.Event("", status));
            assertThat(pod.shards.asked(true)).as("only this joins").isTrue();
        }
    }

    @Test
    void pollForShardsReportsTheHandOverTimeout() throws Exception {
        try (ShardedPod pod = shardedPod()) {
            assertThat(worker(pod, "a").poll().getLong("handOverTimeoutMs")).isEqualTo(30_000);

            pod.shards.setHandOverTimeout(Optional.of(Duration.ofMinutes(5)));

            assertThat(worker(pod, "a").poll().getLong("handOverTimeoutMs")).isEqualTo(300_000);
        }
    }

    @Test
    void standbyCannotGiveAwayTheShardsOfAnotherWorker() throws Exception {
        try (ShardedPod pod = shardedPod()) {
            List<Long> tokens =
                    fieldValues(worker(pod, "a").pollUntil(ShardedPod::hasAllShards), "shards", "fencingToken");
            HttpWorker standby = worker(pod, "b");

            JsonObject state =
                    new JsonObject(standby.get("?more=false&finished=true").body());
            pod.check(new EventReader.Event("", state));
            assertThat(state.getJsonArray("shards")).isEmpty();
            assertThat(state.getString("message")).startsWith("another worker");
            assertProblem(standby.resign(resignation(0, tokens)), 409, "this worker does not hold shard 0");
            assertThat(standby.resign("{}").statusCode()).isEqualTo(202);

            assertThat(pod.shards.obstacle()).isEmpty();
            assertThat(fieldValues(worker(pod, "a").poll(), "shards", "fencingToken"))
                    .isEqualTo(tokens);
        }
    }

    @Test
    void shardsOfAWorkerThatStopsGoToTheNextOneAndThePodLeavesWithTheLast() throws Exception {
        try (ShardedPod pod = shardedPod()) {
            HttpWorker first = worker(pod, "a");
            HttpWorker second = worker(pod, "b");
            List<Long> tokens = fieldValues(first.pollUntil(ShardedPod::hasAllShards), "shards", "fencingToken");
            second.poll();

            first.get("?more=false");
            assertThat(first.resign(resignation(0, tokens)).statusCode()).isEqualTo(200);
            assertThat(first.resign(resignation(1, tokens)).statusCode()).isEqualTo(200);
            first.resign("{}");

            assertThat(pod.shards.obstacle()).isEmpty();
            assertThat(fieldValues(second.pollUntil(ShardedPod::hasAllShards), "shards", "fencingToken"))
                    .doesNotContainAnyElementsOf(tokens);
            assertThat(new JsonObject(second.resign("{}").body()).getJsonArray("leaving"))
                    .hasSize(2);
            assertThat(pod.shards.obstacle()).isEqualTo(Optional.of(Shards.Obstacle.RESIGNED));
            assertThat(worker(pod, "c").poll().getLong("pollAfterMs")).isEqualTo(500);
        }
    }

    private static String resignation(int shard, List<Long> tokens) {
        return "{\"shard\":" + shard + ",\"fencingToken\":" + tokens.get(shard) + "}";
    }
}

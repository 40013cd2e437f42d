package dev.holdfast.sidecar.faults;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.redlock.internal.redis.FaultProxy;
import dev.holdfast.redlock.internal.redis.RedisCluster;
import dev.holdfast.redlock.redis.NodeSet.Endpoint;
import dev.holdfast.sidecar.kubernetes.NeedsApiServer;
import dev.holdfast.sidecar.kubernetes.TestApiServer;
import dev.holdfast.sidecar.kubernetes.TestPod;
import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** A real sidecar with real nodes and a real API server, and faults on both sides. */
@Tag("slice-sidecar")
@NeedsApiServer
@Timeout(120)
class PodConditionFaultsTest {

    private static final Duration LEASE = Duration.ofSeconds(2);
    private static final Duration PATIENCE = Duration.ofSeconds(40);

    private RedisCluster cluster;
    private FaultProxy apiServer;
    private TestPod pod;
    private SidecarProcess sidecar;

    @BeforeEach
    void start() throws Exception {
        TestApiServer server = TestApiServer.running();
        cluster = new RedisCluster(3, LEASE);
        apiServer = new FaultProxy(new Endpoint(server.host(), server.port()));
        pod = new TestPod(server);
        sidecar = startSidecar();
    }

    private SidecarProcess startSidecar() throws IOException {
        Map<String, String> environment =
                pod.environment("127.0.0.1", apiServer.endpoint().port());
        return new SidecarProcess(
                "shop-0", "payments", LEASE, cluster.set(), cluster.set().nodes(), environment, List.of());
    }

    @AfterEach
    void stop() throws Exception {
        sidecar.close();
        apiServer.close();
        cluster.close();
    }

    private long awaitHeld() throws Exception {
        return sidecar.await(PATIENCE, state -> state.getBoolean("held")).getLong("fencingToken");
    }

    private void awaitCondition(String expected) {
        await().atMost(PATIENCE)
                .pollInterval(Duration.ofMillis(20))
                .untilAsserted(() -> assertThat(pod.condition("payments")).isEqualTo(expected));
    }

    @Test
    void suspendedSidecarKeepsItsLeaseButThenDoesNotCampaignUntilTheLockResumes() throws Exception {
        long token = awaitHeld();
        sidecar.changeSettings(settings -> settings.put("suspend", true));
        await().atMost(PATIENCE)
                .until(() -> sidecar.metrics().contains("holdfast_lock_suspended{lock=\"payments\"} 1"));
        awaitCondition(held(token));

        sidecar.annotate("payments", token + " holdfast-suspend");
        awaitCondition("False/Suspended/format 8, the lock is suspended, so it does not campaign");

        sidecar.changeSettings(settings -> settings.put("suspend", false));
        assertThat(awaitHeld()).isGreaterThan(token);
    }

    @Test
    void sidecarConfirmsTheRevisionThatItHasApplied() throws Exception {
        long token = awaitHeld();

        sidecar.changeSettings(settings -> settings.put("revision", "0123abcd"));
        awaitCondition(held(token).replace("format 8", "settings 0123abcd, format 8"));

        // After a rollback, the operator writes no revision.
        sidecar.changeSettings(settings -> settings.putNull("revision"));
        awaitCondition(held(token));
    }

    @Test
    @Timeout(180)
    void keyIsReportedAsStuckAfterAMinuteUntilItIsRevoked() throws Exception {
        String onDemand = "False/OnDemand/format 8, acquires keys on demand";
        awaitHeld();
        String holding = sidecar.acquireAsync("k", "{\"autoRenew\":true,\"wait\":\"20s\"}")
                .join()
                .body();
        long token = new JsonObject(holding).getLong("fencingToken");
        await().atMost(PATIENCE).until(() -> onDemand.equals(pod.condition(SidecarProcess.MUTEX)));

        var waiting = sidecar.acquireAsync("k", "{\"wait\":\"150s\"}");

        await().atLeast(Duration.ofMinutes(1))
                .atMost(PATIENCE.plusMinutes(1))
                .pollInterval(Duration.ofSeconds(1))
                .until(() -> !onDemand.equals(pod.condition(SidecarProcess.MUTEX)));
        assertThat(pod.condition(SidecarProcess.MUTEX))
                .isEqualTo(
                        "False/KeyStuck/format 8, its calls have waited over a minute for a key that pod shop-0 holds");
        assertThat(sidecar.metrics()).containsPattern("holdfast_key_blocked_seconds\\{lock=\"orders\"} [6-9]\\d");

        String revocation = "{\"key\":\"k\",\"fencingToken\":" + token + "}";
        assertThat(sidecar.send("POST", "/v1/locks/orders/revoke", revocation)
                        .join()
                        .statusCode())
                .isEqualTo(200);

        assertThat(waiting.join().body()).contains("leaseId");
        await().atMost(PATIENCE).until(() -> onDemand.equals(pod.condition(SidecarProcess.MUTEX)));
    }

    private static String held(long token) {
        return "True/Held/format 8, holds payments with fencing token " + token;
    }

    /** The quickest of three times counts, because a busy machine may pause. So one time within the bound is enough. */
    private static boolean needsAnotherTry(List<Duration> times, Duration bound) {
        return times.size() < 3 && times.stream().noneMatch(time -> time.compareTo(bound) < 0);
    }

    private static Duration elapsed(ThrowingCallable action) throws Exception {
        Instant start = Instant.now();
        try {
            action.call();
        } catch (Exception | Error e) {
            throw e;
        } catch (Throwable e) {
            throw new AssertionError(e);
        }
        return Duration.between(start, Instant.now());
    }

    @Test
    void restartedContainerReplacesTheOldCondition() throws Exception {
        long token = awaitHeld();
        awaitCondition(held(token));
        sidecar.close();
        try (TestPod.History history = pod.history("payments")) {
            sidecar = startSidecar();
            long next = awaitHeld();
            awaitCondition(held(next));
            assertThat(next).isGreaterThan(token);
            await().until(() -> history.entries().contains(held(next)));
            assertThat(history.entries().getFirst()).startsWith("False/");
            assertThat(history.entries()).doesNotContain(held(token));
        }
    }

    @Test
    void conditionFollowsTheLossAndTheReturnOfAQuorum() throws Exception {
        long token = awaitHeld();
        awaitCondition(held(token));

        cluster.server(0).kill();
        cluster.server(1).kill();
        sidecar.await(PATIENCE, state -> !state.getBoolean("held"));
        awaitCondition("False/NoQuorum/format 8, no quorum: 1 of 3 Redis nodes vote, 2 needed (connection refused)");

        cluster.server(0).start();
        cluster.server(1).start();
        long next = awaitHeld();
        assertThat(next).isGreaterThan(token);
        awaitCondition(held(next));
    }

    @Test
    void terminatedSidecarReportsThatItStops() throws Exception {
        awaitCondition(held(awaitHeld()));
        int code = sidecar.terminate();
        assertThat(code).isZero();
        assertThat(pod.condition("payments")).isEqualTo("False/NotHeld/format 8, stopping");
    }

    @Test
    void silentApiServerAndNodesDoNotBlockTheShutdown() throws Exception {
        Duration bound = Duration.ofSeconds(3);
        List<Duration> took = new ArrayList<>();
        while (needsAnotherTry(took, bound)) {
            awaitCondition(held(awaitHeld()));
            apiServer.dropAllData();
            for (int slot = 0; slot < 3; slot++) {
                cluster.server(slot).freeze();
            }
            took.add(elapsed(() -> assertThat(sidecar.terminate()).isZero()));
            apiServer.heal();
            for (int slot = 0; slot < 3; slot++) {
                cluster.server(slot).thaw();
            }
            sidecar.close();
            sidecar = startSidecar();
        }
        assertThat(Collections.min(took)).isLessThan(bound);
    }

    @Test
    void unreachableApiServerDelaysTheShutdownByASecondAtMost() throws Exception {
        Duration bound = Duration.ofMillis(1900);
        List<Duration> took = new ArrayList<>();
        while (needsAnotherTry(took, bound)) {
            awaitCondition(held(awaitHeld()));
            apiServer.stop();
            took.add(elapsed(() -> assertThat(sidecar.terminate()).isZero()));
            apiServer.start();
            sidecar.close();
            sidecar = startSidecar();
        }
        assertThat(Collections.min(took)).isLessThan(bound);
    }

    @Test
    void electionsDoNotNeedTheApiServer() throws Exception {
        awaitHeld();
        sidecar.close();
        apiServer.stop();
        sidecar = startSidecar();
        long token = awaitHeld();
        for (Instant until = Instant.now().plus(LEASE.multipliedBy(2));
                Instant.now().isBefore(until); ) {
            assertThat(sidecar.state().map(state -> state.getLong("fencingToken")))
                    .hasValue(token);
        }
        assertThat(sidecar.metrics()).contains("holdfast_lock_held{lock=\"payments\"} 1");
        apiServer.start();
        awaitCondition(held(token));
        assertThat(failures(sidecar.metrics())).isPositive();
        await().atMost(PATIENCE).until(() -> sidecar.log().contains("patched again"));
        // Every token of a service account is a JWT, which begins with {" in Base64.
        assertThat(sidecar.log())
                .contains("cannot be patched", "patched again")
                .doesNotContain("eyJ")
                .doesNotContain("Bearer");
    }

    private static double failures(String metrics) {
        return metrics.lines()
                .filter(line -> line.startsWith("holdfast_pod_condition_failures_total "))
                .mapToDouble(line -> Double.parseDouble(line.substring(line.indexOf(' '))))
                .sum();
    }
}

package dev.holdfast.sidecar.faults;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;

import dev.holdfast.redlock.internal.redis.RedisCluster;
import dev.holdfast.sidecar.kubernetes.NeedsApiServer;
import dev.holdfast.sidecar.kubernetes.TestApiServer;
import dev.holdfast.sidecar.kubernetes.TestPod;
import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The lock goes to a pod that can work. Uses real sidecars, nodes and an API server, and plays the kubelet. */
@Tag("slice-rollouts")
@NeedsApiServer
@Timeout(120)
class WorkingPodTest {

    private static final Duration LEASE = Duration.ofSeconds(10);
    private static final Duration PATIENCE = Duration.ofSeconds(40);

    private final List<SidecarProcess> sidecars = new ArrayList<>();
    private RedisCluster cluster;
    private TestPod pod;

    @BeforeEach
    void start() throws Exception {
        cluster = new RedisCluster(3, LEASE);
        pod = new TestPod(TestApiServer.running());
    }

    @AfterEach
    void stop() throws Exception {
        sidecars.forEach(SidecarProcess::close);
        cluster.close();
    }

    private SidecarProcess inPod(String start) throws IOException {
        TestApiServer server = TestApiServer.running();
        Map<String, String> environment = new HashMap<>(pod.environment(server.host(), server.port()));
        environment.put("HOLDFAST_START", start);
        return sidecar("shop-0", environment);
    }

    private SidecarProcess inPodWith(Duration lockDelay) throws Exception {
        JsonObject settings = SidecarProcess.config(
                        "payments",
                        "Leader",
                        LEASE,
                        cluster.set(),
                        cluster.set().nodes())
                .put("lockDelay", lockDelay.toSeconds() + "s");
        Files.writeString(
                Files.createDirectories(pod.directory().resolve("locks")).resolve("payments.json"), settings.encode());
        SidecarProcess holder = inPod("Always");
        awaitCondition("True/");
        return holder;
    }

    private SidecarProcess sidecar(String name, Map<String, String> environment) throws IOException {
        sidecars.add(new SidecarProcess(
                name, "payments", LEASE, cluster.set(), cluster.set().nodes(), environment, List.of()));
        return sidecars.getLast();
    }

    private SidecarProcess follower() throws Exception {
        SidecarProcess follower = sidecar("shop-1", Map.of());
        follower.await(PATIENCE, state -> TwoSidecars.holderIs(state, "shop-0"));
        return follower;
    }

    /** Does not call the sidecar, because that would be a sign of life. */
    private void awaitCondition(String start) {
        await().atMost(PATIENCE).until(() -> pod.condition("payments").startsWith(start));
    }

    @Test
    void crashingPodHoldsWhileItIsAloneAndThenLetsAWorkingOneGoFirst() throws Exception {
        pod.reportCrashLoop();
        inPod("Always");
        awaitCondition("True/");
        await().during(Duration.ofSeconds(2)).until(() -> pod.condition("payments"), now -> now.startsWith("True/"));

        SidecarProcess good = sidecar("shop-1", Map.of());
        good.await(PATIENCE, state -> state.getBoolean("held"));
        awaitCondition("False/Campaigning/failing, never asked, follows pod shop-1");
        SidecarProcess later = sidecar("shop-2", Map.of());
        later.await(PATIENCE, state -> TwoSidecars.holderIs(state, "shop-1"));
        try (TestPod.History history = pod.history("payments")) {
            assertThat(good.resign(new JsonObject().put("fencingToken", token(good))))
                    .isEqualTo(200);
            awaitCondition("False/Campaigning/failing, never asked, follows pod shop-2");
            assertThat(history.entries()).noneMatch(entry -> entry.startsWith("True/"));
        }
    }

    /** A container that started with the lock is restarted without asking for it. */
    @Test
    void crashingApplicationThatStartedWithTheLockKeepsIt() throws Exception {
        pod.reportCrashLoop();
        inPod("WhenHeld");
        awaitCondition("True/");
        follower();

        await().during(Duration.ofSeconds(3)).until(() -> pod.condition("payments"), now -> now.startsWith("True/"));
    }

    @Test
    void promisesEndWithTheGracePeriodAndTheNextPodBeginsThen() throws Exception {
        Duration grace = Duration.ofSeconds(3);
        SidecarProcess holder = inPod("Always");
        awaitCondition("True/");
        SidecarProcess next = follower();

        pod.deleteWithin(grace);
        long hook = System.nanoTime();
        assertThat(holder.probe("/ending").statusCode()).isEqualTo(200);
        await().atMost(PATIENCE).until(() -> holder.log().contains("this pod ends"));
        long asked = System.nanoTime();
        Duration promised = Duration.ofMillis(holder.state().orElseThrow().getLong("validForMs"));
        CompletableFuture<Long> began =
                next.stateAsync("?until=held&timeout=30s").thenApply(_ -> System.nanoTime());

        assertThat(promised).isPositive().isLessThan(grace.plusMillis(501));
        // No signal follows, as when the kubelet hangs.
        assertThat(began.join()).isGreaterThan(Math.max(asked + promised.toNanos(), hook + grace.toNanos()));
        assertThat(next.isHolder()).isTrue();
        await().until(() ->
                next.metrics().contains("holdfast_lock_handover_duration_seconds_count{lock=\"payments\"} 1"));
    }

    /** The kubelet signals the sidecar of a deleted pod when the application has exited, but a query of it may still run. */
    @ParameterizedTest
    @ValueSource(ints = {0, 2, 300})
    void podThatEndsKeepsItsLastValidityForLockDelayAtMost(int seconds) throws Exception {
        Duration lockDelay = Duration.ofSeconds(seconds);
        SidecarProcess holder = inPodWith(lockDelay);
        token(holder); // A holder that has never asked would hand over to a follower that starts slowly.
        SidecarProcess next = follower();
        pod.deleteWithin(Duration.ofSeconds(30));
        long asked;
        Duration validity;
        do { // Just after a renewal, the validity is much longer than a hand-over.
            asked = System.nanoTime();
            validity = Duration.ofMillis(holder.state().orElseThrow().getLong("validForMs"));
            assertThat(validity)
                    .as(() -> "the holder's validity; its log:\n" + assertDoesNotThrow(holder::log))
                    .isPositive();
        } while (validity.toSeconds() < 7);
        long signal = System.nanoTime();

        holder.signal("TERM");

        token(next);
        long began = System.nanoTime();
        if (lockDelay.compareTo(validity) < 0) {
            assertThat(began).isBetween(signal + lockDelay.toNanos(), asked + validity.toNanos());
        } else {
            assertThat(began).isGreaterThan(asked + validity.toNanos());
        }
    }

    @Test
    void finishedJobReleasesItsLockAlthoughItsStatusArrivesAfterTheSignal() throws Exception {
        SidecarProcess holder = inPod("WhenHeld");
        token(holder);
        SidecarProcess next = follower();
        long promisedUntil = System.nanoTime()
                + Duration.ofMillis(holder.state().orElseThrow().getLong("validForMs"))
                        .toNanos();
        holder.signal("TERM");
        awaitCondition("False/NotHeld/format 8, stopping");

        pod.reportCompleted();

        token(next);
        assertThat(System.nanoTime()).as("the end of the last promise").isLessThan(promisedUntil);
    }

    @Test
    void callOfAStrangerChangesNothing() throws Exception {
        SidecarProcess holder = inPod("Always");
        long token = token(holder);

        assertThat(holder.probe("/ending").statusCode()).isEqualTo(200);

        await().during(Duration.ofSeconds(2)).until(() -> token(holder) == token);
        assertThat(holder.log()).doesNotContain("this pod ends", "leaving");
    }

    private static long token(SidecarProcess sidecar) throws Exception {
        return sidecar.await(PATIENCE, state -> state.getBoolean("held")).getLong("fencingToken");
    }
}

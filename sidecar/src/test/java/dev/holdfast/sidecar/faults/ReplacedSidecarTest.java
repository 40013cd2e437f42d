package dev.holdfast.sidecar.faults;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.redlock.Acquisition;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.internal.InternalRedlock;
import dev.holdfast.redlock.internal.redis.FaultProxy;
import dev.holdfast.redlock.internal.redis.RedisCluster;
import dev.holdfast.redlock.redis.NodeSet;
import dev.holdfast.sidecar.kubernetes.NeedsApiServer;
import dev.holdfast.sidecar.kubernetes.TestApiServer;
import dev.holdfast.sidecar.kubernetes.TestPod;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.api.model.PodBuilder;
import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A real sidecar receives SIGTERM, and a real API server tells it whether only its container ends. */
@Tag("slice-sidecar")
@NeedsApiServer
@Timeout(120)
class ReplacedSidecarTest {

    private static final Duration PATIENCE = Duration.ofSeconds(40);

    private RedisCluster cluster;
    private TestPod pod;
    private FaultProxy api;
    private final List<SidecarProcess> sidecars = new ArrayList<>();

    @TempDir
    private Path state;

    @BeforeEach
    void startNodesAndPod() throws Exception {
        cluster = new RedisCluster(3, PATIENCE);
        pod = new TestPod(TestApiServer.running());
        api = new FaultProxy(new NodeSet.Endpoint(
                TestApiServer.running().host(), TestApiServer.running().port()));
    }

    /** Returns when the pod's condition shows the lock as held. */
    private SidecarProcess start(Duration lease, Path directory) throws Exception {
        TestApiServer server = TestApiServer.running();
        Map<String, String> environment =
                new HashMap<>(pod.environment(server.host(), api.endpoint().port()));
        environment.put("HOLDFAST_POD_UID", recreateWithSidecar(server));
        environment.put("HOLDFAST_SHARED_MEMORY", directory.toString());
        SidecarProcess sidecar = new SidecarProcess(
                "shop-0", "payments", lease, cluster.set(), cluster.set().nodes(), environment, List.of());
        sidecars.add(sidecar);
        await().atMost(PATIENCE).until(() -> pod.condition("payments").startsWith("True/"));
        return sidecar;
    }

    /** Returns the new uid. The pod also gets a machine, or a deletion would have no grace period. */
    private String recreateWithSidecar(TestApiServer server) throws IOException {
        Pod injected = new PodBuilder(pod.resource().get())
                .editMetadata()
                .withUid(null)
                .withResourceVersion(null)
                .endMetadata()
                .editSpec()
                .withNodeName("machine")
                .addNewInitContainer()
                .withName("holdfast")
                .withImage("sidecar")
                .withRestartPolicy("Always")
                .endInitContainer()
                .endSpec()
                .build();
        pod.resource().withGracePeriod(0).delete();
        String token = server.client()
                .serviceAccounts()
                .inNamespace(injected.getMetadata().getNamespace())
                .withName(injected.getSpec().getServiceAccountName())
                .tokenRequest()
                .getStatus()
                .getToken();
        Files.writeString(pod.directory().resolve("kubernetes/token"), token);
        return server.client().resource(injected).create().getMetadata().getUid();
    }

    @AfterEach
    void stop() throws Exception {
        sidecars.forEach(SidecarProcess::close);
        api.close();
        cluster.close();
    }

    private void patchImage() {
        pod.resource().unlock().edit(now -> {
            now.getSpec().getInitContainers().getFirst().setImage("sidecar:next");
            return now;
        });
    }

    /** The plugin counts on the restart, and cannot know that the application has cleaned its shared memory. */
    @Test
    void leasesAndConditionOutlastANewImageEvenIfTheirFileWasDeleted() throws Exception {
        SidecarProcess sidecar = start(PATIENCE, state);
        long token = sidecar.state().orElseThrow().getLong("fencingToken");
        String held =
                await().atMost(PATIENCE).until(() -> pod.condition("payments"), it -> !it.contains("never asked"));
        String key = new JsonObject(sidecar.acquireAsync("key", "{}").get().body()).getString("leaseId");
        try (TestPod.History history = pod.history("payments")) {
            Files.delete(state.resolve(
                    ".holdfast-" + pod.resource().get().getMetadata().getUid()));
            patchImage();

            assertThat(sidecar.terminate()).isZero();

            assertThat(sidecar.log()).contains("only the sidecar is replaced").doesNotContain("handing over");
            sidecar.restart();
            JsonObject first = sidecar.await(PATIENCE, _ -> true);
            assertThat(first.getLong("fencingToken")).isEqualTo(token);
            assertThat(first.containsKey("handingOver")).isFalse();
            assertThat(sidecar.leaseAsync(key).get().statusCode()).isEqualTo(200);

            // Only the new process can report the end of the term, so it has reached the API server by then.
            await().during(Duration.ofSeconds(1))
                    .until(() -> history.entries().stream().allMatch(held::equals));
            sidecar.resign(new JsonObject().put("fencingToken", token).put("standDown", "1h"));
            await().atMost(PATIENCE).until(() -> history.entries().getLast().startsWith("False/"));
            assertThat(history.entries().stream().dropWhile(held::equals))
                    .allMatch(entry -> entry.startsWith("False/Campaigning"));
        }
    }

    @Test
    void shardsOutlastANewImageAndAreReleasedWhenThePodEnds() throws Exception {
        JsonObject jobs = SidecarProcess.config(
                        "jobs", "Shards", PATIENCE, cluster.set(), cluster.set().nodes())
                .put("shards", 4);
        Files.writeString(
                Files.createDirectories(pod.directory().resolve("locks")).resolve("jobs.json"), jobs.encode());
        SidecarProcess sidecar = start(PATIENCE, state);
        List<Long> tokens = await().atMost(PATIENCE).until(() -> tokensOfShards(sidecar), all -> all.size() == 4);
        patchImage();

        assertThat(sidecar.terminate()).isZero();

        assertThat(sidecar.log()).contains("only the sidecar is replaced").doesNotContain("shard given up");
        sidecar.restart();
        sidecar.await(PATIENCE, _ -> true);
        assertThat(tokensOfShards(sidecar)).isEqualTo(tokens);

        pod.resource().withGracePeriod(30).delete();
        sidecar.signal("TERM");
        await().atMost(PATIENCE).until(() -> sidecar.log().contains("shard given up"));
        assertThat(sidecar.terminate()).isZero();
        for (int slot = 0; slot < 3; slot++) {
            assertThat(cluster.server(slot).heldBy("shop-0")).isEmpty();
        }
    }

    private static List<Long> tokensOfShards(SidecarProcess sidecar) throws Exception {
        return new JsonObject(sidecar.apiGet("/v1/locks/jobs").body())
                .getJsonArray("shards").stream()
                        .map(shard -> ((JsonObject) shard).getLong("fencingToken"))
                        .toList();
    }

    /** The pod of a finished Job is not deleted, and has the same image. */
    @ParameterizedTest
    @ValueSource(strings = {"same image", "deleted", "unusable state"})
    void sidecarHandsOverIfNoProcessMayResume(String why) throws Exception {
        SidecarProcess sidecar =
                start(Duration.ofSeconds(5), why.equals("unusable state") ? state.resolve("missing") : state);
        if (!why.equals("same image")) {
            patchImage();
        }
        if (why.equals("deleted")) {
            pod.resource().withGracePeriod(30).delete();
        }

        assertThat(sidecar.terminate()).isZero();

        assertThat(sidecar.log()).contains("stopped leading").doesNotContain("only the sidecar is replaced");
        assertThat(state.toFile().list())
                .as("the room stays reserved only if another sidecar may follow")
                .hasSize(why.equals("same image") ? 1 : 0);
        for (int slot = 0; slot < 3; slot++) {
            assertThat(cluster.server(slot).heldBy("shop-0")).isEmpty();
        }
    }

    /** The kubelet stops a sidecar for its new image while the application runs, even if the pod is deleted just then. */
    @Test
    void deletionDuringAReplacementDoesNotCutTheValidityShort() throws Exception {
        SidecarProcess sidecar = start(Duration.ofSeconds(6), state);
        patchImage();
        pod.resource().withGracePeriod(30).delete();
        long askedAt = System.nanoTime();
        long validFor = sidecar.state().orElseThrow().getLong("validForMs");

        sidecar.signal("TERM");

        try (InternalRedlock next = cluster.client("shop-1")) {
            assertThat(next.acquire(Lock.named("payments", PATIENCE), PATIENCE))
                    .isInstanceOf(Acquisition.Acquired.class);
        }
        assertThat(Duration.ofNanos(System.nanoTime() - askedAt)).isGreaterThan(Duration.ofMillis(validFor));
    }

    /** Only the SIGTERM of a pod that is ending proves that the kubelet has stopped the application. */
    @ParameterizedTest
    @ValueSource(strings = {"deleted", "finished", "still running", "deleted during a replacement"})
    void pinnedKeyEndsAtSigtermOnlyIfTheApplicationHasEnded(String situation) throws Exception {
        Duration lease = Duration.ofSeconds(3);
        SidecarProcess sidecar = start(lease, state);
        String id = new JsonObject(sidecar.acquireAsync("task", "{\"pinFor\":\"1h\"}")
                        .get()
                        .body())
                .getString("leaseId");
        if (situation.endsWith("replacement")) {
            patchImage();
        }
        if (situation.startsWith("deleted")) {
            pod.resource().withGracePeriod(30).delete();
        } else if (situation.equals("finished")) {
            pod.reportCompleted();
        }

        sidecar.signal("TERM");

        try (InternalRedlock next = cluster.client("shop-1")) {
            Lock key = Lock.key("orders/task", lease);
            if (!situation.equals("deleted") && !situation.equals("finished")) {
                assertThat(next.acquire(key, lease.multipliedBy(3))).isInstanceOf(Acquisition.HeldByAnother.class);
                sidecar.releaseAsync(id);
            }
            assertThat(next.acquire(key, PATIENCE)).isInstanceOf(Acquisition.Acquired.class);
        }
        assertThat(sidecar.awaitExit(PATIENCE)).isZero();
    }

    @Test
    void slowSidecarStillLeavesItsLeaseToTheNextProcess() throws Exception {
        SidecarProcess sidecar = start(PATIENCE, state);
        patchImage();
        api.delay(700);

        assertThat(sidecar.terminate()).isZero();

        assertThat(sidecar.log()).contains("only the sidecar is replaced").doesNotContain("handing over");
    }

    @Test
    void lockOfADeletedPodMovesAlthoughItsSidecarIsKilledBeforeItsRelease() throws Exception {
        SidecarProcess sidecar = start(PATIENCE, state);
        pod.resource().withGracePeriod(5).delete();
        sidecar.probe("/ending");
        await().atMost(PATIENCE)
                .during(Duration.ofSeconds(1))
                .until(() -> sidecar.log().contains("this pod ends"));

        sidecar.kill();

        try (InternalRedlock next = cluster.client("shop-1")) {
            assertThat(next.acquire(Lock.named("payments", PATIENCE), PATIENCE.dividedBy(2)))
                    .isInstanceOf(Acquisition.Acquired.class);
        }
    }
}

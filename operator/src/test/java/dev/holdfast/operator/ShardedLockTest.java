package dev.holdfast.operator;

import static dev.holdfast.operator.TestNamespace.AWAIT_TIMEOUT;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.crds.DistributedLockStatus;
import dev.holdfast.operator.api.Json;
import io.fabric8.kubernetes.api.model.Event;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** The status shows the shards that pods report, and the pods of a lock never get two ways to divide its work. */
@ExtendWith(RealApiServer.class)
@Tag("thorough")
class ShardedLockTest {

    private static final String LOCK = "orders";

    private ApiServer server;
    private TestNamespace namespace;
    private TestPods pods;
    private TestReconcileLoops loops;

    @BeforeEach
    void start(ApiServer server) {
        this.server = server;
        namespace = TestNamespace.create(server.client());
        pods = namespace.pods();
        loops = TestReconcileLoops.start(server, namespace);
        namespace.createNodeSet("default", "{maxLeaseDuration: 1s}");
        namespace.bringUpNodes();
    }

    @AfterEach
    void stop() {
        loops.close();
    }

    @Test
    void statusHistoryAndEventsFollowTheShards() {
        createLock(4);
        pods.create("a", "10.1.1.1", LOCK);
        pods.create("b", "10.1.1.2", LOCK);
        pods.reportShards("a", LOCK, 4, 100, 0, 1, 2, 3);
        awaitHeldBy("a (4)");

        // The new owner reports before the old one.
        pods.reportShards("b", LOCK, 4, 200, 2, 3);
        awaitHeldBy("a (2), b (2)");

        assertThat(status().holders())
                .extracting(owner -> owner.slot() + " " + owner.pod() + ' ' + owner.fencingToken())
                .containsExactly("0 a 100", "1 a 100", "2 b 200", "3 b 200");
        assertThat(status().holder()).isNull();
        assertThat(status().shards()).isEqualTo(4);
        assertThat(status().transitions()).isEqualTo(6);
        assertThat(namespace.lockCondition(LOCK, "Held").getStatus()).isEqualTo("True");
        assertThat(pods.condition("a", LOCK).getStatus()).isEqualTo("True");

        // Pod a is cut off, and still claims all four.
        pods.delete("b");
        awaitHeldBy("a (2)");

        assertThat(namespace.lockCondition(LOCK, "Held"))
                .returns("ShardsWithoutOwner", it -> it.getReason())
                .returns("no pod owns shards 2, 3 of 4", it -> it.getMessage());
        assertThat(status().history())
                .extracting(turn -> turn.slot() + " " + turn.pod() + ' ' + turn.ended())
                .containsExactly(
                        "0 a null", "1 a null", "2 a Vanished", "3 a Vanished", "2 b PodDeleted", "3 b PodDeleted");

        pods.create("c", "10.1.1.3", LOCK);
        pods.reportShards("c", LOCK, 4, 300, 0, 1, 2, 3);
        awaitHeldBy("c (4)");

        assertThat(pods.condition("a", LOCK).getReason()).isEqualTo("Superseded");
        assertThat(pods.annotation("a", "shards.holdfast.dev/orders")).isEmpty();
        assertThat(pods.podsWithHolderLabel(LOCK)).isEmpty();
        await().atMost(AWAIT_TIMEOUT)
                .untilAsserted(() -> assertThat(namespace.list(Event.class))
                        .filteredOn(event -> event.getInvolvedObject().getName().equals(LOCK))
                        .extracting(Event::getMessage)
                        .containsExactlyInAnyOrder(
                                "a acquired shards 0, 1, 2, 3",
                                "b acquired shards 2, 3",
                                "b no longer holds shards 2, 3",
                                "c acquired shards 0, 1, 2, 3"));
    }

    @Test
    void statusNamesThePodThatDelaysAHandOver() {
        namespace.createLock(LOCK, "{mode: Shards, shards: 4, leaseDuration: 1s}");
        pods.create("slow", "10.1.1.1", LOCK);
        pods.reportShards("slow", LOCK, 4, 7, 0, 1);
        pods.report("slow", LOCK, "Held", "handing over, overdue, holds 2 of 4 shards of " + LOCK);

        namespace.awaitLock(LOCK, "Degraded", "HandOverDelayed");
        assertThat(namespace.lockCondition(LOCK, "Degraded").getMessage()).contains("to stop: slow;");
    }

    /** The annotation, the holders and the history pass the API server's limits and the operator's cache whole. */
    @Test
    void theLargestLockKeepsAllItsTurns() {
        createLock(64);
        int[] all = IntStream.range(0, 64).toArray();
        List<String> names = List.of("a".repeat(253), "b".repeat(253));
        for (int i = 0; i < names.size(); i++) {
            pods.create(names.get(i), "10.1.1." + (i + 1), LOCK);
            pods.reportShards(names.get(i), LOCK, 64, 1_798_013_795_033_411L + i, all);
            awaitHeldBy(names.get(i) + " (64)");
        }

        pods.create("c", "10.1.1.3", LOCK);
        await().atMost(AWAIT_TIMEOUT).until(() -> status().candidates() == 3);

        assertThat(status().transitions()).isEqualTo(128);
        assertThat(status().history())
                .hasSize(96)
                .filteredOn(turn -> turn.ended() == null)
                .hasSize(64);
    }

    @Test
    void withOlderSidecarsAnotherNumberWaitsUntilNoPodLives() {
        createLock(2);
        pods.create("a", "10.1.1.1", LOCK);
        pods.create("b", "10.1.1.2", LOCK);
        pods.create("c", "10.1.1.3", LOCK);
        await().atMost(AWAIT_TIMEOUT).until(() -> ready().contains("3 pods share 2 shards"));
        assertThat(namespace.lockCondition(LOCK, "Ready").getStatus()).isEqualTo("True");

        namespace.createLock(LOCK, "{mode: Shards, shards: 8, leaseDuration: 1s, lockDelay: 3s}");

        namespace.awaitLock(LOCK, "Ready", "ShardCountChanging");
        assertThat(ready()).contains("keeps 2 shards until the sidecars of these pods are ready for 8: a, b, c;");
        assertThat(configuration().get("shards")).isEqualTo(2);
        assertThat(configuration().get("lockDelay")).isEqualTo("3s");
        assertThat(status().shards()).isEqualTo(2);

        List.of("a", "b", "c").forEach(pods::delete);

        namespace.awaitLock(LOCK, "Ready", "Ready");
        assertThat(configuration().get("shards")).isEqualTo(8);
        assertThat(status().shards()).isEqualTo(8);
    }

    /** A held lease keeps its length, and its pod may still work after it was deleted by force. */
    @Test
    void anotherNumberWaitsForALeaseFromBeforeTheSettingWasShortenedAlsoInAnotherReplica() {
        namespace.createNodeSet("long", "{maxLeaseDuration: 5m}");
        namespace.bringUpNodes("long", 3);
        namespace.createLock(LOCK, "{nodeSet: long, mode: Shards, shards: 16, leaseDuration: 50s}");
        namespace.awaitLock(LOCK, "Ready", "Ready");
        pods.create("a", "10.1.1.1", LOCK);
        namespace.createLock(LOCK, "{nodeSet: long, mode: Shards, shards: 16, leaseDuration: 10s}");
        await().atMost(AWAIT_TIMEOUT).until(() -> "10s".equals(configuration().get("leaseDuration")));
        loops.close();
        pods.delete("a");
        namespace.createLock(LOCK, "{nodeSet: long, mode: Shards, shards: 32, leaseDuration: 10s}");

        loops = TestReconcileLoops.start(server, namespace, loops.nodes);

        namespace.awaitLock(LOCK, "Ready", "ShardCountChanging");
        assertThat(ready()).contains("when all old leases have expired, in about 50s");
    }

    @Test
    void aLockThatIsAppliedAgainKeepsTheNumberOfItsPodsAndWaitsForAnotherMode() {
        createLock(4);
        pods.create("a", "10.1.1.1", LOCK);
        pods.reportShards("a", LOCK, 4, 100, 0, 1, 2, 3);
        awaitHeldBy("a (4)");
        Instant nextSecond = Instant.now().plusSeconds(1);

        deleteLock();
        namespace.createLock(LOCK, "{mode: Shards, shards: 8, leaseDuration: 1s}");

        namespace.awaitLock(LOCK, "Ready", "ShardCountChanging");
        assertThat(configuration().get("shards")).isEqualTo(4);

        // The times of objects have whole seconds.
        await().atMost(AWAIT_TIMEOUT).until(() -> Instant.now().isAfter(nextSecond));
        deleteLock();
        namespace.createLock(LOCK, "{leaseDuration: 1s}");

        namespace.awaitLock(LOCK, "Ready", "ModeChanging");
        assertThat(namespace.configuration(LOCK)).isNull();
        assertThat(status().holders()).isEmpty();
        assertThat(pods.podsWithHolderLabel(LOCK)).isEmpty();

        pods.delete("a");

        namespace.awaitLock(LOCK, "Ready", "Ready");
        assertThat(configuration().get("mode")).isEqualTo("Leader");
    }

    private void createLock(int shards) {
        namespace.createLock(LOCK, "{mode: Shards, shards: " + shards + ", leaseDuration: 1s}");
        namespace.awaitLock(LOCK, "Ready", "Ready");
    }

    /** With its Secret, as the garbage collector does. The operator rests meanwhile, so that it writes none again. */
    private void deleteLock() {
        loops.close();
        namespace.client().resource(namespace.lock(LOCK)).delete();
        namespace
                .client()
                .resource(requireNonNull(namespace.secret("holdfast-orders-lock")))
                .delete();
        loops = TestReconcileLoops.start(server, namespace, loops.nodes);
    }

    private void awaitHeldBy(String pods) {
        await().atMost(AWAIT_TIMEOUT)
                .untilAsserted(() -> assertThat(status().heldBy()).isEqualTo(pods));
    }

    private DistributedLockStatus status() {
        return namespace.status(LOCK).orElseThrow();
    }

    private String ready() {
        return namespace.lockCondition(LOCK, "Ready").getMessage();
    }

    private Map<?, ?> configuration() {
        return Json.parseObject(requireNonNull(namespace.configuration(LOCK)));
    }
}

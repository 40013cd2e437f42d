package dev.holdfast.operator;

import static dev.holdfast.operator.SharedInstallation.NODES;
import static dev.holdfast.operator.TestNamespace.AWAIT_TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.DistributedLockStatus.TermRecord;
import dev.holdfast.redlock.Acquisition;
import dev.holdfast.redlock.Acquisition.Acquired;
import dev.holdfast.redlock.Lease;
import dev.holdfast.redlock.Lease.Departure;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.NodeStatus.State;
import dev.holdfast.redlock.Redlock;
import io.fabric8.kubernetes.api.model.Condition;
import io.fabric8.kubernetes.api.model.Event;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.api.model.Secret;
import io.fabric8.kubernetes.client.dsl.base.PatchContext;
import io.fabric8.kubernetes.client.dsl.base.PatchType;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;

/**
 * Pauses locks on real nodes, with the operator's own rights. The clients of the engine know nothing of {@code suspend},
 * like sidecars whose file is late.
 */
@Tag("slice-operator")
@Timeout(120)
@ExtendWith(RealApiServer.class)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class SuspensionTest {

    private static final Duration LEASE = Duration.ofSeconds(3);

    /** For a lease that must outlast the timeout of a pause, even if a busy machine stalls for some seconds. */
    private static final Duration LONG_LEASE = Duration.ofSeconds(10);

    private static final String SPEC = "{leaseDuration: 3s}";
    private static final String SUSPENDED = "{leaseDuration: 3s, suspend: true}";

    private SharedInstallation cluster;
    private Tenant team;
    private TestPods pods;

    @BeforeAll
    void install(ApiServer server) throws Exception {
        cluster = new SharedInstallation(server, "{\"maxLeaseDuration\":\"10s\"}");
        cluster.install();
        team = cluster.a;
        pods = team.asAdmin.pods();
        team.asTeam.apply("apiVersion: v1\nkind: ServiceAccount\nmetadata: {name: default}");
    }

    @AfterAll
    void uninstall() {
        if (cluster != null) {
            cluster.close();
        }
    }

    @Test
    void theHolderHandsOverAndNoPodAcquiresAnySlotUntilTheLockResumes() throws Exception {
        team.createReadyLock("web", SPEC);
        cluster.b.createReadyLock("web", SPEC);
        try (Redlock holder = start("web-1", "web");
                Redlock waiter = start("web-2", "web");
                Redlock neighbour = cluster.b.nodes("web").open("web-1")) {
            Lease first = hold(holder, "web", LEASE);
            pods.report("web-2", "web", "Campaigning", "follows pod web-1");
            CompletableFuture<Lease> next = acquireLater(waiter, "web");

            suspend("web", true);

            await().atMost(AWAIT_TIMEOUT)
                    .until(() ->
                            pods.handoverAnnotation("web-1", "web").equals(first.fencingToken() + " holdfast-suspend"));
            team.asTeam.awaitLock("web", "Suspended", "HandingOver");
            assertThat(suspended("web").getMessage()).contains("pod web-1");
            assertThat(team.asTeam.configuration("web")).containsIgnoringWhitespaces("\"suspend\": true");
            assertThat(pods.annotation("web-2", "nudge.holdfast.dev/web")).startsWith("2 ");
            await().atMost(AWAIT_TIMEOUT)
                    .until(
                            () -> pods.annotation("web-1", "nudge.holdfast.dev/web"),
                            it -> it.startsWith("2/" + first.fencingToken() + ' '));

            pods.report("web-1", "web", "Suspended", "the lock is suspended");
            assertThat(first.release("holdfast-suspend", Departure.IN_ORDER).get())
                    .isTrue();

            team.asTeam.awaitLock("web", "Suspended", "Suspended");
            assertThat(suspended("web").getObservedGeneration()).isEqualTo(2);
            assertThat(holder.acquire(Lock.named("web", LEASE).withHolders(50), Duration.ZERO))
                    .isNotInstanceOf(Acquired.class);
            assertThat(next).isNotDone();
            assertThat(team.asTeam.status("web").orElseThrow().history())
                    .extracting(TermRecord::ended)
                    .containsExactly("Suspended");
            acquire(neighbour, "web").close();

            suspend("web", false);

            assertThat(next.get().fencingToken()).isGreaterThan(first.fencingToken());
            assertThat(suspended("web").getStatus()).isEmpty();
            assertThat(pods.annotation("web-1", "nudge.holdfast.dev/web")).startsWith("3 ");
            await().atMost(AWAIT_TIMEOUT)
                    .until(() -> team.asTeam.status("web").orElseThrow().barred() == null);
            assertThat(events("web")).contains("Suspended", "Resumed").doesNotContain("SuspensionBroken");
        }
    }

    @Test
    void aWhenHeldPodWithoutStopDelaysThePauseUntilItEnds() throws Exception {
        team.createReadyLock("job", SPEC);
        try (Redlock holder = start("job-1", "job")) {
            pods.annotate("job-1", "holdfast.dev/start", "WhenHeld");
            Lease lease = hold(holder, "job", LEASE);

            suspend("job", true);

            team.asTeam.awaitLock("job", "Suspended", "PodKeepsLock");
            assertThat(suspended("job").getMessage()).contains("pod job-1", "delete it");
            assertThat(pods.handoverAnnotation("job-1", "job")).isEmpty();

            showContainer("job-1", "{\"running\":{\"startedAt\":\"2026-01-01T12:00:00Z\"}}");
            // The pod's condition stays, as if its machine had failed.
            assertThat(lease.release().get()).isTrue();
            await().atMost(AWAIT_TIMEOUT)
                    .until(() -> suspended("job").getMessage(), it -> it.contains("containers of pod job-1 still run"));
            assertThat(suspended("job").getStatus()).isEqualTo("False");
            assertThat(events("job")).doesNotContain("Suspended");

            showContainer("job-1", "{\"terminated\":{\"exitCode\":0}}");
            team.asTeam.awaitLock("job", "Suspended", "Suspended");
            assertThat(pods.condition("job-1", "job").getReason()).isEqualTo("Superseded");
        }
    }

    @Test
    void onlyAHolderThatWaitsForItsWorkOutlastsTheTimeoutOfAPause() throws Exception {
        team.createReadyLock("slow", "{leaseDuration: 10s}");
        team.createReadyLock("deaf", "{leaseDuration: 10s}");
        try (Redlock slow = start("slow-1", "slow");
                Redlock deaf = start("deaf-1", "deaf")) {
            Lease stopping = hold(slow, "slow", LONG_LEASE);
            Lease ignoring = hold(deaf, "deaf", LONG_LEASE);
            String report = "holds slow with fencing token " + stopping.fencingToken();
            pods.report("slow-1", "slow", "Held", "handing over, " + report);

            suspend("slow", true);
            team.asTeam.awaitLock("slow", "Suspended", "HandingOver");
            suspend("deaf", true);

            ignoring.ended().get();
            team.asTeam.awaitLock("deaf", "Suspended", "Suspended");
            assertThat(stopping.isHeld()).isTrue();
            pods.report("slow-1", "slow", "Held", "handing over, overdue, " + report);
            team.asTeam.awaitLock("slow", "Degraded", "HandOverDelayed");
            assertThat(team.asTeam.status("slow").orElseThrow().degradedPods()).containsExactly("slow-1");
            assertThat(suspended("slow").getStatus()).isEqualTo("False");

            pods.report("slow-1", "slow", "Suspended", "the lock is suspended");
            stopping.release("holdfast-suspend", Departure.IN_ORDER).get();
            team.asTeam.awaitLock("slow", "Suspended", "Suspended");
        }
    }

    @Test
    void thePauseOutlastsTheLossOfAMajorityButDoesNotReachALaterLockOfTheSameName() throws Exception {
        team.createReadyLock("books", SUSPENDED);
        team.asTeam.awaitLock("books", "Suspended", "Suspended");
        try (Redlock sidecar = start("books-1", "books")) {
            CompletableFuture<Lease> next = acquireLater(sidecar, "books");

            loseAMajority(sidecar);

            await().atMost(AWAIT_TIMEOUT).until(() -> tryToAcquire(sidecar, "books") instanceof Acquisition.Kept);
            assertThat(next).isNotDone();
            assertThat(events("books")).containsExactly("Suspended");

            team.delete(DistributedLock.class, "books");
            team.asAdmin
                    .client()
                    .secrets()
                    .inNamespace(team.name())
                    .withName("holdfast-books-lock")
                    .delete();
            team.createReadyLock("books", SPEC);
            pods.report("books-1", "books", "Campaigning", "no pod holds it");

            assertThat(next.get().isHeld()).isTrue();
        }
    }

    @Test
    void withoutTheOperatorOnlyTheLossOfAMajorityEndsThePauseAndTheNextOperatorRestoresIt() throws Exception {
        team.createReadyLock("mail", SUSPENDED);
        team.asTeam.awaitLock("mail", "Suspended", "Suspended");
        try (Redlock sidecar = start("mail-1", "mail")) {
            cluster.stopOperator();
            Lease lease;
            try {
                cluster.redis.replace(NODES.getFirst());
                awaitQuarantine(sidecar);
                assertThat(sidecar.acquire(Lock.named("mail", LEASE), LEASE.multipliedBy(2)))
                        .isNotInstanceOf(Acquired.class);
                loseAMajority(sidecar);
                lease = acquire(sidecar, "mail");
            } finally {
                cluster.startOperator();
            }

            // This holder reports nothing, and ignores the request to hand over.
            team.asTeam.awaitLock("mail", "Suspended", "HandingOver");
            assertThat(suspended("mail").getMessage()).contains("pod mail-1");
            await().atMost(AWAIT_TIMEOUT).until(() -> events("mail").contains("SuspensionBroken"));
            team.asTeam.awaitLock("mail", "Suspended", "LeaseExpiring");
            team.asTeam.awaitLock("mail", "Suspended", "Suspended");
            assertThat(lease.isHeld()).isFalse();
        }
    }

    @Test
    void aLockOnOwnNodesIsPausedOnlyWhileTheyAnswer() throws Exception {
        team.asAdmin.createNodeSet("own", "{nodes: 1, maxLeaseDuration: 3s}");
        await().atMost(AWAIT_TIMEOUT).until(() -> team.asTeam.exists(Secret.class, "holdfast-own-nodes"));
        cluster.redis.start(team.name(), "holdfast-own-0");
        team.asAdmin.bringUpNodes("own", 1);
        team.createReadyLock("apart", "{nodeSet: own, leaseDuration: 3s, suspend: true}");
        team.asTeam.awaitLock("apart", "Suspended", "Suspended");
        try (Redlock sidecar = team.nodes("apart").open("app")) {
            await().atMost(AWAIT_TIMEOUT).until(() -> tryToAcquire(sidecar, "apart") instanceof Acquisition.Kept);
        }

        cluster.redis.kill("holdfast-own-0");
        team.asTeam.createLockOnCluster("late", "{nodeSet: own, leaseDuration: 3s, suspend: true}");

        team.asTeam.awaitLock("late", "Suspended", "NoQuorum");
        assertThat(suspended("late").getMessage()).contains("repair the Redis nodes");
    }

    private void loseAMajority(Redlock sidecar) throws Exception {
        cluster.redis.replace(NODES.getFirst());
        cluster.redis.replace(NODES.getLast());
        awaitQuarantine(sidecar);
    }

    private static void awaitQuarantine(Redlock sidecar) {
        await().atMost(AWAIT_TIMEOUT)
                .until(() -> sidecar.nodeStatus().stream().anyMatch(node -> node.state() == State.QUARANTINED));
        await().atMost(AWAIT_TIMEOUT)
                .until(() -> sidecar.nodeStatus().stream().allMatch(node -> node.state() == State.VOTING));
    }

    private Redlock start(String pod, String lock) {
        team.runPod(pod, lock, "10.1.1.1");
        pods.runSidecar(pod);
        return team.nodes(lock).open(pod);
    }

    private Lease hold(Redlock sidecar, String lock, Duration duration) throws InterruptedException {
        Lease lease = ((Acquired) sidecar.acquire(Lock.named(lock, duration), AWAIT_TIMEOUT.multipliedBy(2))).lease();
        pods.reportAcquired(sidecar.holder(), lock, lease.fencingToken());
        team.asTeam.awaitHolder(lock, sidecar.holder() + ':' + lease.fencingToken());
        return lease;
    }

    private static Lease acquire(Redlock sidecar, String lock) throws InterruptedException {
        return ((Acquired) sidecar.acquire(Lock.named(lock, LEASE), AWAIT_TIMEOUT.multipliedBy(2))).lease();
    }

    private static Acquisition tryToAcquire(Redlock sidecar, String lock) throws InterruptedException {
        return sidecar.acquire(Lock.named(lock, LEASE), Duration.ZERO);
    }

    private static CompletableFuture<Lease> acquireLater(Redlock sidecar, String lock) {
        return CompletableFuture.supplyAsync(
                () -> {
                    try {
                        return acquire(sidecar, lock);
                    } catch (InterruptedException e) {
                        throw new IllegalStateException(e);
                    }
                },
                Thread::startVirtualThread);
    }

    private void suspend(String lock, boolean suspend) {
        team.mergePatch(DistributedLock.class, lock, "{\"spec\":{\"suspend\":" + (suspend ? "true" : "null") + "}}");
    }

    private Condition suspended(String lock) {
        return team.asTeam.lockCondition(lock, "Suspended");
    }

    private List<String> events(String lock) {
        return team.asAdmin.list(Event.class).stream()
                .filter(event -> event.getInvolvedObject().getName().equals(lock))
                .map(Event::getReason)
                .toList();
    }

    @Test
    void aResumedLockWaitsForItsPreferredPod() throws Exception {
        team.createReadyLock("ranked", "{leaseDuration: 3s, suspend: true, prefer: [{size: large}]}");
        team.asTeam.awaitLock("ranked", "Suspended", "Suspended");
        try (Redlock small = start("small", "ranked");
                Redlock large = start("large", "ranked")) {
            team.mergePatch(Pod.class, "large", "{\"metadata\":{\"labels\":{\"size\":\"large\"}}}");
            pods.report("large", "ranked", "Suspended", "the lock is suspended");
            pods.report("small", "ranked", "Campaigning", "no pod holds it");

            suspend("ranked", false);

            assertThat(small.acquire(Lock.named("ranked", LEASE), LEASE)).isInstanceOf(Acquisition.Kept.class);
            pods.report("large", "ranked", "Campaigning", "no pod holds it");
            acquire(large, "ranked").close();
        }
    }

    @Test
    void aNewNumberOfShardsWaitsForEachSidecarAndEachLeaseWhileTheOperatorRestartsAtEachStep() throws Exception {
        team.createReadyLock("rows", "{mode: Shards, shards: 64, leaseDuration: 3s}");
        Lock shard = Lock.named("rows", LEASE).shard(63);
        try (Redlock owner = start("rows-1", "rows");
                Redlock unaware = start("rows-2", "rows")) {
            Lease lease = ((Acquired) owner.acquire(shard, AWAIT_TIMEOUT)).lease();
            pods.report("rows-1", "rows", "Campaigning", "ready for 8 shards; takes part");
            pods.report("rows-2", "rows", "Campaigning", "takes part");

            team.mergePatch(DistributedLock.class, "rows", "{\"spec\":{\"shards\":8}}");
            await().atMost(AWAIT_TIMEOUT)
                    .until(() -> team.asTeam
                            .lockCondition("rows", "Ready")
                            .getMessage()
                            .contains("ready for 8: rows-2;"));
            assertThat(team.asTeam.configuration("rows"))
                    .containsIgnoringWhitespaces("\"nextShards\":8")
                    .doesNotContain("suspend");

            cluster.stopOperator();
            pods.report("rows-2", "rows", "Campaigning", "ready for 8 shards; takes part");
            cluster.startOperator();
            await().atMost(AWAIT_TIMEOUT)
                    .until(() ->
                            unaware.inspect(Lock.named("rows", LEASE), 0).get() instanceof Redlock.Inspection.Kept);
            await().during(LEASE)
                    .untilAsserted(() -> assertThat(team.asTeam.configuration("rows"))
                            .containsIgnoringWhitespaces("\"shards\":64", "suspend"));

            cluster.stopOperator();
            lease.close();
            cluster.startOperator();
            await().atMost(AWAIT_TIMEOUT)
                    .untilAsserted(
                            () -> assertThat(team.asTeam.configuration("rows")).doesNotContain("suspend"));
            cluster.stopOperator();
            cluster.startOperator();

            team.asTeam.awaitLock("rows", "Ready", "Ready");
            assertThat(team.asTeam.configuration("rows"))
                    .containsIgnoringWhitespaces("\"shards\":8")
                    .doesNotContain("nextShards");
            acquire(unaware, "rows").close();
        }
    }

    @Test
    void aLockIsDegradedWhileAWhenHeldHolderDoesNotRun() {
        team.createReadyLock("blind", SPEC);
        team.runPod("blind-1", "blind", "10.1.1.9");
        pods.annotate("blind-1", "holdfast.dev/start", "WhenHeld");
        pods.annotate("blind-1", "holdfast.dev/on-lost", "Stop");
        pods.reportHeld("blind-1", "blind", 7);

        showContainer("blind-1", "{\"waiting\":{\"reason\":\"ImagePullBackOff\"}}");
        team.asTeam.awaitLock("blind", "Degraded", "HolderNotRunning");
        assertThat(team.asTeam.lockCondition("blind", "Degraded").getMessage()).contains("blind-1", "ImagePullBackOff");

        showContainer("blind-1", "{\"running\":{\"startedAt\":\"2026-01-01T12:00:00Z\"}}");
        await().atMost(AWAIT_TIMEOUT)
                .until(() -> team.asTeam
                        .lockCondition("blind", "Degraded")
                        .getStatus()
                        .isEmpty());
    }

    private void showContainer(String pod, String state) {
        team.asAdmin
                .client()
                .pods()
                .inNamespace(team.name())
                .withName(pod)
                .subresource("status")
                .patch(
                        PatchContext.of(PatchType.JSON_MERGE),
                        "{\"status\":{\"containerStatuses\":[{\"name\":\"app\",\"state\":" + state + "}]}}");
    }
}

package dev.holdfast.operator;

import static dev.holdfast.operator.TestNamespace.AWAIT_TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.contract.CandidateReport;
import dev.holdfast.contract.PodContract;
import dev.holdfast.contract.ShardReport;
import dev.holdfast.contract.ShardReport.OwnedShard;
import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.DistributedLockStatus.Holder;
import dev.holdfast.redlock.Acquisition.Acquired;
import dev.holdfast.redlock.Lease;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.Redlock;
import dev.holdfast.redlock.internal.InternalRedlock;
import dev.holdfast.redlock.internal.redis.ExternalServers;
import dev.holdfast.redlock.redis.NodeSet;
import io.fabric8.kubernetes.api.model.Event;
import io.fabric8.kubernetes.api.model.Secret;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;

/** Engines hold locks on real nodes, and this test writes the reports of their pods, or fails to, like a sidecar without a token. */
@Tag("slice-failovers")
@Timeout(180)
@ExtendWith(RealApiServer.class)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@SuppressWarnings("NullAway.Init") // The tests share one installation.
class StaleClaimsTest {

    private static final Duration LEASE = Duration.ofSeconds(3);

    private final List<Redlock> engines = new ArrayList<>();
    private SharedInstallation cluster;
    private ExternalServers external;
    private Tenant team;
    private TestNamespace shop;
    private TestPods pods;

    @BeforeAll
    void start(ApiServer server) throws Exception {
        cluster = new SharedInstallation(server, "{}");
        external = new ExternalServers(1, LEASE);
        cluster.install();
        team = cluster.a;
        shop = team.asAdmin;
        pods = shop.pods();
        team.asTeam.apply("apiVersion: v1\nkind: ServiceAccount\nmetadata: {name: default}");
        shop.createNodeSet(
                "old",
                "{maxLeaseDuration: 3s, external: {endpoints: ['%s']}}"
                        .formatted(external.set().nodes().getFirst()));
    }

    @AfterAll
    void stop() throws Exception {
        engines.forEach(Redlock::close);
        cluster.close();
        external.close();
    }

    @Test
    void staleClaimsStayWithdrawnUntilTheirPodsReportAgain() throws Exception {
        team.createReadyLock(
                "web", "{leaseDuration: 3s, exposure: {readinessGate: Holder, service: {ports: [{port: 80}]}}}");
        team.createReadyLock("jobs", "{leaseDuration: 3s, mode: Shards, shards: 2}");
        run("web-1", "web", "10.1.1.1");
        run("web-2", "web", "10.1.1.2");
        run("web-3", "web", "10.1.1.4");
        run("jobs-1", "jobs", "10.1.1.3");
        Lock web = Lock.named("web", LEASE);
        Lease first = acquire(engine(team.nodes("web"), "web-1"), web);
        pods.reportAcquired("web-1", "web", first.fencingToken());
        pods.reportCampaigning("web-2", "web");
        pods.reportCampaigning("web-3", "web");
        Redlock owner = engine(team.nodes("jobs"), "jobs-1");
        Lease kept = acquire(owner, Lock.named("jobs", LEASE).shard(0));
        Lease lost = acquire(owner, Lock.named("jobs", LEASE).shard(1));
        reportShards("jobs-1", "jobs", kept, lost);
        await().atMost(AWAIT_TIMEOUT).until(() -> shop.endpoints("web"), List.of("10.1.1.1")::equals);
        await().atMost(AWAIT_TIMEOUT).until(() -> tokens("jobs").size() == 2);

        assertThat(first.release().get()).isTrue();
        assertThat(lost.release().get()).isTrue();
        Redlock silent = engine(team.nodes("web"), "web-2");
        Lease second = acquire(silent, web);

        awaitNamed("jobs", "jobs-1");
        awaitNamed("web", "web-1, web-2");
        // The holder's gate cannot open. It is marked only once a standby shows that it reaches the API server.
        assertThat(unreachableFor(silent)).isEmpty();
        String follows = CandidateReport.campaigning(Optional.of("web-2")).conditionMessage();
        pods.report("web-3", "web", "Campaigning", follows);
        await().atMost(AWAIT_TIMEOUT).until(() -> unreachableFor(silent), Set.of("web")::equals);
        assertThat(shop.status("jobs").orElseThrow().degradedPods()).containsExactly("jobs-1");
        assertThat(shop.status("web").orElseThrow().degradedPods()).containsExactly("web-1", "web-2");
        Runnable areWithdrawn = () -> {
            assertThat(shop.holderOf("web")).isEmpty();
            assertThat(shop.endpoints("web")).isEmpty();
            assertThat(pods.podsWithHolderLabel("web")).isEmpty();
            assertThat(pods.condition("web-1", "web").getStatus()).isEqualTo("False");
            assertThat(pods.conditionOfType("web-1", "Ready").getStatus()).isEqualTo("False");
            assertThat(tokens("jobs")).containsExactly(kept.fencingToken());
            assertThat(pods.condition("jobs-1", "jobs").getStatus()).isEqualTo("True");
        };
        areWithdrawn.run();
        await().atMost(AWAIT_TIMEOUT)
                .untilAsserted(() -> assertThat(shop.list(Event.class))
                        .filteredOn(event -> event.getReason().equals("PodNotReporting"))
                        .extracting(event -> event.getType() + ": " + event.getMessage())
                        .contains("Warning: " + degraded("web").orElseThrow())
                        .contains("Warning: " + degraded("jobs").orElseThrow()));

        // A new version would show that the next leader had let a claim come back, however briefly.
        List<String> versions = versions("web", "jobs");
        cluster.stopOperator();
        cluster.startOperator();
        await().during(LEASE.multipliedBy(2))
                .atMost(AWAIT_TIMEOUT)
                .until(() -> versions("web", "jobs"), versions::equals);
        areWithdrawn.run();

        pods.reportCampaigning("web-1", "web");
        pods.reportAcquired("web-2", "web", second.fencingToken());
        reportShards("jobs-1", "jobs", kept);

        await().atMost(AWAIT_TIMEOUT).until(() -> shop.endpoints("web"), List.of("10.1.1.2")::equals);
        await().atMost(AWAIT_TIMEOUT)
                .until(() -> degraded("web").isEmpty() && degraded("jobs").isEmpty());
        await().atMost(AWAIT_TIMEOUT).until(() -> unreachableFor(silent), Set.of()::equals);
        assertThat(shop.status("web").orElseThrow().degradedPods()).isNull();
    }

    @Test
    void holderThatStopsRenewingDegradesItsLockButKeepsItsTraffic() throws Exception {
        team.createReadyLock("lone", "{leaseDuration: 3s, exposure: {service: {ports: [{port: 80}]}}}");
        run("lone-1", "lone", "10.1.1.9");
        // Redis has no entry for this token, as after the lease of a frozen sidecar has expired.
        pods.reportAcquired("lone-1", "lone", 7);

        await().atMost(AWAIT_TIMEOUT.plusSeconds(30))
                .until(() -> shop.status("lone").orElseThrow().degradedPods(), List.of("lone-1")::equals);

        assertThat(shop.lockCondition("lone", "Degraded").getReason()).isEqualTo("HolderNotRenewing");
        assertThat(shop.endpoints("lone")).containsExactly("10.1.1.9");

        cluster.stopOperator();
        cluster.startOperator();
        run("lone-2", "lone", "10.1.1.10");
        await().atMost(AWAIT_TIMEOUT)
                .until(() -> shop.status("lone").orElseThrow().candidates() == 2);

        assertThat(shop.status("lone").orElseThrow().degradedPods()).containsExactly("lone-1");
        pods.reportCampaigning("lone-1", "lone");
        await().atMost(AWAIT_TIMEOUT)
                .until(() -> shop.status("lone").orElseThrow().degradedPods() == null);
    }

    @Test
    void lockThatWaitsToMoveIsCheckedOnTheExternalNodesThatItsPodsUse() throws Exception {
        List<String> locks = List.of("with-file", "without-file");
        List<Lease> leases = new ArrayList<>();
        NodeSet old = new NodeSet(
                "old",
                shop.nodeSet("old").getMetadata().getUid(),
                external.set().nodes(),
                LEASE,
                false,
                NodeSet.Security.none());
        for (String lock : locks) {
            shop.createLock(lock, "{nodeSet: old, leaseDuration: 3s}");
            await().atMost(AWAIT_TIMEOUT).until(() -> shop.configuration(lock) != null);
            run(lock + "-1", lock, "10.1.2." + (leases.size() + 1));
            leases.add(acquire(engine(old, lock + "-1"), Lock.named(lock, LEASE)));
            pods.reportAcquired(lock + "-1", lock, leases.getLast().fencingToken());
            team.delete(DistributedLock.class, lock);
        }
        team.delete(Secret.class, PodContract.lockObject("without-file"));
        for (String lock : locks) {
            shop.createLockOnCluster(lock, "{leaseDuration: 3s}");
            shop.awaitLock(lock, "NodeSetReady", "NodeSetReplaced");
            shop.awaitLock(lock, "Held", "Held");
        }

        for (Lease lease : leases) {
            assertThat(lease.release().get()).isTrue();
        }

        for (String lock : locks) {
            awaitNamed(lock, lock + "-1");
            assertThat(shop.holderOf(lock)).isEmpty();
        }
    }

    @Test
    void podThatCouldNotReportAPauseIsToldOfItsEnd() throws Exception {
        team.createReadyLock("batch", "{leaseDuration: 3s, mode: Shards, shards: 2}");
        run("batch-1", "batch", "10.1.3.1");
        Lease shard = acquire(
                engine(team.nodes("batch"), "batch-1"),
                Lock.named("batch", LEASE).shard(0));
        reportShards("batch-1", "batch", shard);
        await().atMost(AWAIT_TIMEOUT).until(() -> tokens("batch").size() == 1);
        team.mergePatch(DistributedLock.class, "batch", "{\"spec\":{\"suspend\":true}}");
        await().atMost(AWAIT_TIMEOUT)
                .until(() -> pods.annotation("batch-1", "nudge.holdfast.dev/batch"), it -> it.startsWith("20 "));
        shard.release().get();
        await().atMost(AWAIT_TIMEOUT)
                .until(() -> pods.condition("batch-1", "batch").getReason(), "Superseded"::equals);

        team.mergePatch(DistributedLock.class, "batch", "{\"spec\":{\"suspend\":null}}");

        await().atMost(AWAIT_TIMEOUT)
                .until(() -> pods.annotation("batch-1", "nudge.holdfast.dev/batch"), it -> it.startsWith("30 "));
    }

    private void run(String pod, String lock, String address) {
        team.runPod(pod, lock, address);
        pods.runSidecar(pod);
    }

    /** The locks that the operator asks this pod to leave to others. */
    static Set<String> unreachableFor(Redlock engine) {
        CompletableFuture<Optional<Map<String, Long>>> read = new CompletableFuture<>();
        ((InternalRedlock) engine).unreachableMarksRoster().register("", Duration.ZERO, read::complete);
        return read.join().map(Map::keySet).orElse(Set.of("no quorum"));
    }

    private Redlock engine(NodeSet nodes, String pod) {
        engines.add(nodes.open(pod));
        return engines.getLast();
    }

    private static Lease acquire(Redlock engine, Lock lock) throws InterruptedException {
        return ((Acquired) engine.acquire(lock, AWAIT_TIMEOUT)).lease();
    }

    /** The leases are those of the first shards. */
    private void reportShards(String pod, String lock, Lease... leases) {
        List<OwnedShard> owned = new ArrayList<>();
        for (Lease lease : leases) {
            owned.add(new OwnedShard(owned.size(), lease.fencingToken(), Instant.now()));
        }
        ShardReport report = new ShardReport(2, owned);
        pods.annotate(pod, PodContract.shardsAnnotation(lock), report.annotation());
        pods.report(pod, lock, "Held", report.message(lock));
    }

    private List<Long> tokens(String lock) {
        return Objects.requireNonNull(shop.status(lock).orElseThrow().holders()).stream()
                .map(Holder::fencingToken)
                .toList();
    }

    private List<String> versions(String... locks) {
        return Stream.of(locks)
                .map(lock -> shop.lock(lock).getMetadata().getResourceVersion())
                .toList();
    }

    private Optional<String> degraded(String lock) {
        return shop.status(lock).orElseThrow().conditions().stream()
                .filter(it -> it.getType().equals("Degraded") && it.getReason().equals("PodNotReporting"))
                .map(it -> it.getMessage())
                .findAny();
    }

    private void awaitNamed(String lock, String names) {
        await().atMost(AWAIT_TIMEOUT)
                .untilAsserted(() -> assertThat(degraded(lock).orElse(""))
                        .contains(": " + names + ";")
                        .endsWith("restart these pods"));
    }
}

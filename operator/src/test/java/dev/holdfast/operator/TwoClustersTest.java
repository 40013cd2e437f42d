package dev.holdfast.operator;

import static dev.holdfast.operator.TestNamespace.AWAIT_TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.contract.ResignRequest;
import dev.holdfast.crds.DistributedLockStatus;
import dev.holdfast.crds.DistributedLockStatus.ClusterShare;
import dev.holdfast.crds.DistributedLockStatus.TermRecord;
import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.redlock.election.Election;
import dev.holdfast.redlock.election.Leadership;
import dev.holdfast.redlock.internal.redis.ExternalServers;
import io.fabric8.kubernetes.api.model.Event;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.UUID;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer.OrderAnnotation;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;

/**
 * Two operators on two API servers share real nodes. The set {@code eu} takes half a minute to start, so the mistakes come
 * first, and the tests run in order.
 */
@Tag("slice-clusters")
@Timeout(180)
@ExtendWith(RealApiServer.class)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@TestMethodOrder(OrderAnnotation.class)
@SuppressWarnings("NullAway.Init") // Later tests go on with the pods of an earlier one.
class TwoClustersTest {

    private static final String PAYMENTS =
            "{nodeSet: eu, leaseDuration: 6s, exposure: {service: {ports: [{port: 80}]}}%s}";

    private ApiServer second;
    private ExternalServers servers;
    private List<String> addresses;
    private NamedCluster fra;
    private NamedCluster dub;
    private Election inFra;
    private Election inDub;

    @BeforeAll
    void start(ApiServer first) throws Exception {
        second = RealApiServer.startSecondServer();
        servers = new ExternalServers(3, Duration.ofSeconds(15));
        addresses = servers.set().nodes().stream().map(Object::toString).toList();
        String namespace = "shop-" + UUID.randomUUID();
        fra = new NamedCluster(first, namespace);
        dub = new NamedCluster(second, namespace);
        fra.startOperator("fra");
        dub.startOperator("dub");
        // This lock is older than the shared set, as one is that must move.
        dub.shop.createNodeSet("old", "{external: {endpoints: ['" + addresses.getFirst() + "']}}");
        dub.shop.createLock("billing", "{nodeSet: old}");
        fra.shop.createNodeSet("eu", set("15s", addresses));
    }

    @AfterAll
    void stop() throws Exception {
        fra.close();
        dub.close();
        servers.close();
        second.close();
    }

    private static String set(String maxLease, List<String> endpoints) {
        return "{maxLeaseDuration: %s, external: {clusters: [fra, dub], endpoints: ['%s']}}"
                .formatted(maxLease, String.join("', '", endpoints));
    }

    @Test
    @Order(1)
    void setAndLocksWaitForEveryCluster() {
        fra.shop.createLock("payments", PAYMENTS.formatted(""));

        awaitSet(fra, "eu", "ClustersAgree", "NotReached", "cluster dub has not reached " + addresses.getFirst());
        awaitSet(fra, "eu", "Ready", "NoQuorum", "a new set starts when every cluster reaches every Redis node");
        awaitLock(fra, "payments", "Ready", "NodeSetStarting", "starts when cluster dub reaches it too");
        assertThat(fra.shop.configuration("payments")).isNull();

        dub.shop.createNodeSet("eu", set("15s", addresses));

        awaitSet(fra, "eu", "ClustersAgree", "SameServers", "the clusters fra, dub reach the same servers");
        await().atMost(AWAIT_TIMEOUT).until(() -> fra.shop.configuration("payments") != null);
        awaitLock(fra, "payments", "StandbyReady", "NoStandby", "no lock of this name on the set");
    }

    @Test
    @Order(2)
    void lockThatForgetsItsSetOrNamesAnotherGetsNoConfiguration() {
        dub.shop.createLockOnCluster("payments", "{}");

        awaitLock(dub, "payments", "Ready", "NodeSetNotNamed", "apply it with nodeSet: eu");
        assertThat(dub.shop.configuration("payments")).isNull();

        dub.shop.createLockOnCluster("cache", "{}");
        dub.shop.awaitLock("cache", "Ready", "NodeSetNotNamed");
        dub.annotateLock("cache", "holdfast.dev/this-cluster-only", "true");
        // This cluster has no Redis of its own.
        dub.shop.awaitLock("cache", "Ready", "NodeSetMissing");

        dub.deleteLock("payments");
        dub.shop.createLock("payments", "{nodeSet: old}");
        awaitLock(dub, "payments", "Ready", "NodeSetNotNamed", "apply it with nodeSet: eu");
        assertThat(dub.shop.configuration("payments")).isNull();

        dub.deleteLock("payments");
        dub.shop.createLock("payments", PAYMENTS.formatted(""));
        await().atMost(AWAIT_TIMEOUT).until(() -> dub.shop.configuration("payments") != null);
    }

    @Test
    @Order(3)
    void sharedLockWaitsUntilItsNamesakeOnOtherNodesAndThatOnesPodsAreGone() {
        dub.pods.create("billing-0", "10.1.2.1", "billing");
        dub.pods.annotateNodeSets("billing-0", "billing=old");
        fra.shop.createLock("billing", "{nodeSet: eu}");

        awaitLock(
                fra,
                "billing",
                "Ready",
                "OtherNodesElsewhere",
                "cluster dub has a lock of this name on other Redis nodes");

        dub.deleteLock("billing");
        await().during(Duration.ofSeconds(5))
                .atMost(AWAIT_TIMEOUT)
                .until(() -> fra.shop.configuration("billing") == null);
        dub.pods.delete("billing-0");
        await().atMost(AWAIT_TIMEOUT).until(() -> fra.shop.configuration("billing") != null);
    }

    @Test
    @Order(4)
    void severalHoldersAndReadinessGatesAreRefused() {
        fra.shop.createLock("many", "{nodeSet: eu, holders: 3}");
        fra.shop.createLock("gated", "{nodeSet: eu, exposure: {readinessGate: Holder}}");

        awaitLock(fra, "many", "Ready", "NotAcrossClusters", "remove holders");
        awaitLock(fra, "gated", "Ready", "NotAcrossClusters", "remove exposure.readinessGate");
        assertThat(Stream.of("many", "gated").map(fra.shop::configuration)).containsOnlyNulls();
    }

    /** Callers of keys stand in no queue of the lock, so the operators count the pods. */
    @Test
    @Order(4)
    void mutexShowsWhichClusterHasNoPods() {
        List.of(fra, dub).forEach(cluster -> cluster.shop.createLock("orders", "{nodeSet: eu, mode: Mutex}"));
        fra.pods.create("orders-0", "10.1.3.1", "orders");

        await().atMost(AWAIT_TIMEOUT)
                .until(
                        () -> dub.shop.lockCondition("orders", "StandbyReady").getMessage(),
                        "cluster dub has no candidate"::equals);

        dub.pods.create("orders-0", "10.1.3.1", "orders");
        fra.shop.awaitLock("orders", "StandbyReady", "StandbyReady");
    }

    @Test
    @Order(5)
    void statusNamesTheClusterWhoseSetDiffers() throws Exception {
        String other = servers.newServer().endpoint().toString();
        List.of("lease", "server").forEach(set -> fra.shop.createNodeSet(set, set("15s", addresses)));
        dub.shop.createNodeSet("lease", set("20s", addresses));
        dub.shop.createNodeSet("server", set("15s", List.of(addresses.get(0), addresses.get(1), other)));
        fra.shop.createNodeSet("far", set("15s", addresses).replace("fra, ", ""));
        fra.shop.createLock("far", "{nodeSet: far}");

        awaitSet(
                fra,
                "lease",
                "ClustersAgree",
                "OtherMaxLease",
                "cluster dub has maxLeaseDuration 20000ms, not 15000ms");
        awaitSet(
                fra,
                "server",
                "ClustersAgree",
                "OtherServer",
                "cluster dub reaches another server at " + addresses.get(2));
        awaitSet(fra, "far", "Ready", "ClusterNameMissing", "this cluster's name fra is not in external.clusters");
        fra.shop.awaitLock("far", "Ready", "ClusterNameMissing");

        List.of("lease", "server", "far").forEach(fra::deleteSet);
        List.of("lease", "server").forEach(dub::deleteSet);
    }

    @Test
    @Order(6)
    void passiveClusterShowsTheHolderAndNotItsNamesake() {
        await().atMost(AWAIT_TIMEOUT.multipliedBy(3))
                .until(() ->
                        fra.shop.nodeSetCondition("eu", "Ready").getStatus().equals("True"));
        inFra = fra.campaign("payments-0", "payments");
        long token = awaitLeading(inFra);
        awaitLock(fra, "payments", "StandbyReady", "NoStandby", "cluster dub has no candidate");

        inDub = dub.campaign("payments-0", "payments");

        awaitLock(dub, "payments", "Held", "HeldInAnotherCluster", "payments-0.fra holds with fencing token " + token);
        dub.shop.awaitLock("payments", "StandbyReady", "StandbyReady");
        DistributedLockStatus passive = dub.shop.status("payments").orElseThrow();
        assertThat(passive.heldBy()).isEqualTo("payments-0.fra");
        assertThat(passive.holder()).extracting("pod", "cluster", "uid").containsExactly("payments-0", "fra", null);
        assertThat(passive.holders()).isEmpty();
        assertThat(passive.clusters())
                .containsExactly(new ClusterShare("fra", 1, null), new ClusterShare("dub", 1, null));
        assertThat(dub.pods.podsWithHolderLabel("payments")).isEmpty();
        assertThat(dub.shop.endpoints("payments")).isEmpty();
        assertThat(dub.shop
                        .client()
                        .v1()
                        .events()
                        .inNamespace(dub.shop.name())
                        .list()
                        .getItems())
                .extracting(Event::getReason)
                .doesNotContain("Acquired", "Released");
        fra.shop.awaitLock("payments", "Held", "Held");
        assertThat(fra.shop.status("payments").orElseThrow())
                .extracting("heldBy", "holder.cluster")
                .containsExactly("payments-0", "fra");
    }

    @Test
    @Order(7)
    void annotationInThePassiveClusterMovesTheLockOnce() {
        dub.annotateLock("payments", "holdfast.dev/hand-over", "ams");
        awaitLock(dub, "payments", "HandedOver", "UnknownCluster", "write one of fra, dub");

        dub.annotateLock("payments", "holdfast.dev/hand-over", "dub");
        obey(fra, inFra, ".dub");

        long token = awaitLeading(inDub);
        dub.shop.awaitLock("payments", "HandedOver", "HandedOver");
        fra.shop.awaitLock("payments", "Held", "HeldInAnotherCluster");
        assertThat(fra.shop.endpoints("payments")).isEmpty();

        // The pod cannot report that it loses the lock, as if its machine had frozen.
        inDub.resign(token, Optional.of(Duration.ofSeconds(3)));
        awaitLeading(inFra);
        dub.shop.awaitLock("payments", "Held", "HeldInAnotherCluster");
        assertThat(dub.pods.condition("payments-0", "payments").getReason()).isEqualTo("Superseded");
        assertThat(dub.shop.endpoints("payments")).isEmpty();
        assertThat(dub.shop.status("payments").orElseThrow().history())
                .extracting(TermRecord::pod)
                .containsExactly("payments-0.fra", "payments-0", "payments-0.fra");
        assertThat(dub.shop.lockCondition("payments", "HandedOver").getStatus()).isEqualTo("True");
        dub.pods.reportCampaigning("payments-0", "payments");
    }

    /** No pod of any cluster takes over, so only the nodes show the end. */
    @Test
    @Order(7)
    void claimThatTheSharedNodesContradictIsWithdrawn() {
        fra.shop.createLock("stale", "{nodeSet: eu, leaseDuration: 2s}");
        await().atMost(AWAIT_TIMEOUT).until(() -> fra.shop.configuration("stale") != null);
        Election election = fra.campaign("stale-0", "stale");
        long token = awaitLeading(election);
        fra.shop.awaitHolder("stale", "stale-0:" + token);

        election.close();

        awaitLock(fra, "stale", "Degraded", "PodNotReporting", ": stale-0;");
        assertThat(fra.shop.holderOf("stale")).isEmpty();
        fra.pods.delete("stale-0");
        fra.deleteLock("stale");
    }

    @Test
    @Order(8)
    void pauseInOneClusterHoldsInBothUntilThatClusterEndsIt() {
        dub.shop.createLock("payments", PAYMENTS.formatted(", suspend: true"));
        obey(fra, inFra, "holdfast-suspend");

        dub.shop.awaitLock("payments", "Suspended", "Suspended");
        awaitLock(fra, "payments", "Held", "NotHeld", "it has spec.suspend in cluster dub");
        assertThat(fra.shop.configuration("payments")).containsIgnoringWhitespaces("\"suspend\": true");
        // In one cluster, the operator would lift a bar after pods have campaigned in vain for three seconds.
        await().during(Duration.ofSeconds(5)).atMost(AWAIT_TIMEOUT).until(() -> !leads(inFra) && !leads(inDub));

        dub.shop.createLock("payments", PAYMENTS.formatted(""));

        await().atMost(AWAIT_TIMEOUT).until(() -> leads(inFra) || leads(inDub));
        await().atMost(AWAIT_TIMEOUT)
                .untilAsserted(
                        () -> assertThat(fra.shop.configuration("payments")).doesNotContain("suspend"));
    }

    @Test
    @Order(3)
    void ofTwoLocksThatNameDifferentSetsAtTheSameTimeOnlyOneStarts() throws InterruptedException {
        List<String> names =
                IntStream.range(0, 12).mapToObj(pair -> "twin-" + pair).toList();
        for (String name : names) {
            fra.shop.createLock(name, "{nodeSet: eu}");
            dub.shop.createLock(name, "{nodeSet: old}");
            Thread.sleep(170); // The pairs come at all moments between two reports of an operator.
        }

        await().atMost(AWAIT_TIMEOUT)
                .during(Duration.ofSeconds(6))
                .untilAsserted(() -> assertThat(names)
                        .allMatch(name ->
                                (fra.shop.configuration(name) == null) != (dub.shop.configuration(name) == null)));
    }

    @Test
    @Order(100)
    void lockThatComesAfterItsSharedSetWasDeletedWaitsForAPerson() {
        dub.startOperator("dub");
        dub.deleteLock("payments");
        dub.shop.client().pods().inNamespace(dub.shop.name()).withGracePeriod(0).delete();
        dub.shop.list(RedisNodeSet.class).stream()
                .map(set -> set.getMetadata().getName())
                .filter(set -> !set.equals("old"))
                .forEach(dub::deleteSet);

        dub.shop.createLock("payments", "{nodeSet: old}");
        dub.shop.createLock("unrelated", "{nodeSet: old}");

        awaitLock(dub, "payments", "Ready", "SharedSetDeleted", "delete the Secret holdfast-payments-shared");
        assertThat(dub.shop.configuration("payments")).isNull();
        await().atMost(AWAIT_TIMEOUT).until(() -> dub.shop.configuration("unrelated") != null);
        dub.shop
                .client()
                .secrets()
                .inNamespace(dub.shop.name())
                .withName("holdfast-payments-shared")
                .delete();
        await().atMost(AWAIT_TIMEOUT).until(() -> dub.shop.configuration("payments") != null);
    }

    @Test
    @Order(9)
    void copyOfAClusterIsRefusedUntilAPersonSaysThatItReplacesTheOriginal() {
        String original = fra.shop
                .client()
                .namespaces()
                .withName("kube-system")
                .get()
                .getMetadata()
                .getUid();

        dub.startOperator("fra");
        dub.shop.createLock("ledger", "{nodeSet: eu}");

        awaitSet(dub, "eu", "Ready", "ClusterNameTaken", "holdfast.dev/replaces-cluster=" + original);
        dub.shop.awaitLock("ledger", "Ready", "ClusterNameTaken");
        assertThat(dub.shop.configuration("ledger")).isNull();
        assertThat(fra.shop.nodeSetCondition("eu", "Ready").getStatus()).isEqualTo("True");

        dub.annotateSet("eu", "holdfast.dev/replaces-cluster", original);

        dub.shop.awaitLock("ledger", "Ready", "Ready");
        fra.shop.awaitNodeSet("eu", "Ready", "ClusterNameTaken");
    }

    /** Does what a sidecar does with the operator's request. */
    private static void obey(NamedCluster cluster, Election holder, String successor) {
        ResignRequest wanted = new ResignRequest(awaitLeading(holder), successor);
        await().atMost(AWAIT_TIMEOUT)
                .until(() -> cluster.pods.handoverAnnotation("payments-0", "payments"), wanted.text()::equals);
        holder.handOver(wanted.token(), successor);
    }

    private static boolean leads(Election election) {
        return election.leadership() instanceof Leadership.Leading;
    }

    private static long awaitLeading(Election election) {
        Leadership leading =
                await().atMost(AWAIT_TIMEOUT).until(election::leadership, Leadership.Leading.class::isInstance);
        return ((Leadership.Leading) leading).fencingToken();
    }

    private static void awaitSet(NamedCluster cluster, String set, String type, String reason, String text) {
        await().atMost(AWAIT_TIMEOUT)
                .untilAsserted(() -> assertThat(cluster.shop.nodeSetCondition(set, type))
                        .satisfies(it -> assertThat(it.getReason() + ": " + it.getMessage())
                                .startsWith(reason)
                                .contains(text)));
    }

    private static void awaitLock(NamedCluster cluster, String lock, String type, String reason, String text) {
        await().atMost(AWAIT_TIMEOUT)
                .untilAsserted(() -> assertThat(cluster.shop.lockCondition(lock, type))
                        .satisfies(it -> assertThat(it.getReason() + ": " + it.getMessage())
                                .startsWith(reason)
                                .contains(text)));
    }
}

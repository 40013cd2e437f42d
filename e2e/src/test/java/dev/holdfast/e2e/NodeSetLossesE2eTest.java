package dev.holdfast.e2e;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.fabric8.kubernetes.client.dsl.base.PatchContext;
import io.fabric8.kubernetes.client.dsl.base.PatchType;
import java.time.Duration;
import java.time.Instant;
import java.util.HashSet;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer.OrderAnnotation;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestInstance.Lifecycle;
import org.junit.jupiter.api.TestMethodOrder;

/** Deletes pods, a volume and other objects of a node set with storage, as if by accident. */
@OnCluster
@Tag("slice-redis-nodes")
@TestInstance(Lifecycle.PER_CLASS)
@TestMethodOrder(OrderAnnotation.class)
class NodeSetLossesE2eTest {

    private static final Duration PATIENCE = Duration.ofMinutes(3);
    /** Several leases, because the lock must not depend on the API server. */
    private static final Duration OUTAGE = Payments.LEASE.multipliedBy(4);

    private static final Duration QUARANTINE = Duration.ofSeconds(20);
    private static final String NODE = "holdfast-default-0";
    private static final String CLAIM = "data-" + NODE + "-0";

    private final Measurements measured = new Measurements();
    private final Installation installation;
    private final Kube kube;
    private final HolderRecorder recorder;
    private final Payments payments;
    private FencedStore store;
    private final NodeShell shell;
    private final Volumes volumes;

    NodeSetLossesE2eTest(Installation installation) {
        this.installation = installation;
        kube = installation.namespace("losses");
        shell = NodeShell.start(kube, Images.app());
        volumes = Volumes.create(shell, 5);
        recorder = new HolderRecorder(kube, Payments.NAME);
        payments = new Payments(kube, recorder, kube, "default");
    }

    @BeforeAll
    void install() {
        installation.install();
        store = FencedStore.start(kube);
        applyExample();
        payments.awaitHolderAfter(0, PATIENCE);
        payments.awaitAllNodesVoting();
    }

    @AfterAll
    void printResults() {
        recorder.close();
        System.out.println(measured);
        volumes.close();
        kube.deleteNamespaceAsync();
    }

    @Test
    @Order(1)
    void restartedNodeWithStorageVotesWithoutQuarantine() {
        Observation before = payments.holder();
        long began = System.nanoTime();

        kube.forceDelete(NODE + "-0");

        awaitVotesAgain();
        Duration took = Duration.ofNanos(System.nanoTime() - began);
        measured.add("a node with storage restarts, all vote", took);
        // A quarantine would begin with the server. Before that, a kubelet may need several tries to mount the volume.
        String started = kube.resource("v1", "Pod", NODE + "-0")
                .at("/status/containerStatuses/0/state/running/startedAt")
                .asText();
        assertThat(Duration.between(Instant.parse(started), Instant.now())).isLessThan(QUARANTINE);
        assertThat(payments.holder()).isEqualTo(before);
    }

    @Test
    @Order(2)
    void nodeWithADeletedVolumeIsQuarantined() {
        Observation before = payments.holder();
        String claim = claimUid();
        long began = System.nanoTime();

        kube.client()
                .persistentVolumeClaims()
                .inNamespace(kube.namespace())
                .withName(CLAIM)
                .delete();
        kube.forceDelete(NODE + "-0");

        awaitVotesAgain();
        Duration took = Duration.ofNanos(System.nanoTime() - began);
        measured.add("a node's volume is deleted, all vote", took);
        assertThat(claimUid()).isNotEqualTo(claim);
        assertThat(took).isGreaterThan(QUARANTINE);
        assertThat(payments.holder()).isEqualTo(before);
    }

    @Test
    @Order(3)
    void deletedObjectsComeBack() {
        Observation before = payments.holder();
        Set<String> old = objects();
        var client = kube.client();
        client.apps()
                .statefulSets()
                .inNamespace(kube.namespace())
                .withName(NODE)
                .delete();
        client.services().inNamespace(kube.namespace()).withName(NODE).delete();
        client.secrets()
                .inNamespace(kube.namespace())
                .withName("holdfast-default-nodes")
                .delete();
        client.secrets()
                .inNamespace(kube.namespace())
                .withName("holdfast-payments-lock")
                .delete();

        await("all objects are back").atMost(PATIENCE).until(() -> {
            Set<String> again = new HashSet<>(objects());
            again.removeAll(old);
            return again.size() == 4;
        });
        awaitVotesAgain();
        assertThat(payments.holder()).isEqualTo(before);
    }

    @Test
    @Order(4)
    void holderKeepsTheLockWithoutTheApiServer() throws InterruptedException {
        Observation before = payments.holder();
        long transitions = payments.lock().at("/status/transitions").asLong();

        shell.freezeApiServer(OUTAGE);
        Thread.sleep(OUTAGE.plusSeconds(1));

        await("an answer")
                .atMost(PATIENCE)
                .until(() -> recorder.timeSinceLastHolder().compareTo(Payments.LEASE) < 0);
        assertThat(payments.holder()).isEqualTo(before);
        assertThat(payments.lock().at("/status/transitions").asLong()).isEqualTo(transitions);
    }

    /** Deleting a lock does not change its pods. After the lock is applied again, its status shows the same holder. */
    @Test
    @Order(5)
    void holderKeepsADeletedLock() throws InterruptedException {
        Observation before = payments.holder();

        kube.client()
                .genericKubernetesResources("holdfast.dev/v1alpha1", "DistributedLock")
                .inNamespace(kube.namespace())
                .withName(Payments.NAME)
                .delete();

        await("no Service")
                .atMost(PATIENCE)
                .until(() -> kube.resource("v1", "Service", Payments.NAME).isMissingNode());
        Thread.sleep(Payments.LEASE.multipliedBy(2));
        assertThat(payments.awaitCurrentHolder(PATIENCE)).isEqualTo(before);

        applyExample();
        await("the status shows the holder again")
                .atMost(PATIENCE)
                .until(() -> payments.lock().at("/status/holder/fencingToken").asLong() == before.token());
    }

    @Test
    @Order(6)
    void newPodsLeadAndTheStatusStaysTrueWhileDnsIsFrozen() {
        long before = payments.holder().token();
        shell.signalDns("STOP");
        try {
            kube.client()
                    .pods()
                    .inNamespace(kube.namespace())
                    .withLabel("holdfast.dev/inject", "true")
                    .delete();
            // Any annotation of Holdfast makes the operator connect to the nodes again.
            kube.client()
                    .genericKubernetesResources("holdfast.dev/v1alpha1", "RedisNodeSet")
                    .inNamespace(kube.namespace())
                    .withName("default")
                    .patch(
                            PatchContext.of(PatchType.JSON_MERGE),
                            "{\"metadata\":{\"annotations\":{\"holdfast.dev/test\":\"dns\"}}}");

            await("a new holder")
                    .atMost(PATIENCE)
                    .until(() ->
                            payments.lock().at("/status/holder/fencingToken").asLong() > before);
            await("all nodes still vote")
                    .during(OUTAGE)
                    .atMost(OUTAGE.multipliedBy(2))
                    .until(() -> payments.nodeSet().at("/status/voting").asInt() == 3);
        } finally {
            shell.signalDns("CONT");
        }
        payments.awaitHolderAfter(before, PATIENCE);
    }

    @Test
    @Order(7)
    void namespaceCanBeDeleted() {
        FencedStore.Writes writes =
                store.awaitToken(Payments.NAME, payments.holder().token());
        assertThat(writes.accepted().violations()).as(Leaders.VIOLATION_LABEL).isEmpty();

        long began = System.nanoTime();
        kube.deleteNamespace();
        measured.add("the namespace deleted, nothing left", Duration.ofNanos(System.nanoTime() - began));
    }

    private void applyExample() {
        Example.named("leader-election")
                .applyWithNodes(
                        kube,
                        "maxLeaseDuration: %ds\nstorage: {size: 64Mi, storageClassName: %s}"
                                .formatted(QUARANTINE.toSeconds(), volumes.storageClass()),
                        yaml -> FencedStore.withWriters(yaml, Payments.NAME));
    }

    private void awaitVotesAgain() {
        await("the operator has noticed the loss")
                .atMost(PATIENCE)
                .until(() -> payments.nodeSet().at("/status/voting").asInt() == 2);
        payments.awaitAllNodesVoting();
    }

    private String claimUid() {
        var claim = kube.resource("v1", "PersistentVolumeClaim", CLAIM);
        return claim.at("/metadata/uid").asText();
    }

    private Set<String> objects() {
        return Stream.of(
                        kube.resource("apps/v1", "StatefulSet", NODE),
                        kube.resource("v1", "Service", NODE),
                        kube.resource("v1", "Secret", "holdfast-default-nodes"),
                        kube.resource("v1", "Secret", "holdfast-payments-lock"))
                .map(object -> object.at("/metadata/uid").asText())
                .filter(uid -> !uid.isEmpty())
                .collect(Collectors.toSet());
    }
}

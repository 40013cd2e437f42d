package dev.holdfast.operator.lock.migration;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.contract.LockFile;
import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.DistributedLockSpec;
import dev.holdfast.crds.DistributedLockStatus;
import dev.holdfast.operator.api.LeaseExpiryWait;
import dev.holdfast.operator.lock.pods.LockHolders;
import dev.holdfast.operator.nodeset.NodeSetResolution;
import dev.holdfast.operator.nodeset.NodeSetResolution.Ready;
import dev.holdfast.operator.nodeset.NodeSetResolution.Waiting;
import io.fabric8.kubernetes.api.model.Condition;
import io.fabric8.kubernetes.api.model.ConditionBuilder;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.api.model.PodBuilder;
import io.fabric8.kubernetes.client.utils.Serialization;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

class NodeSetMigrationTest {

    private static final Ready READY = new Ready(
            new LockFile.Nodes(
                    "cluster",
                    "new",
                    Duration.ofMinutes(1),
                    false,
                    false,
                    true,
                    List.of("node:6379"),
                    false,
                    Optional.empty(),
                    Map.of()),
            true,
            "all vote");
    private static final String OLD = "{\"nodeSet\":{\"uid\":\"old\",\"maxLeaseDuration\":\"2m\"}}";
    private static final String NEW = "{\"nodeSet\":{\"uid\":\"new\",\"maxLeaseDuration\":\"1m\"}}";
    private static final Instant SET_CREATED = Instant.parse("2026-01-01T12:00:00Z");
    private static final String BEFORE = "2026-01-01T11:00:00Z";
    private static final String AFTER = "2026-01-01T12:00:01Z";

    private final AtomicLong nanos = new AtomicLong(Long.MAX_VALUE - 1);
    private final DistributedLock lock = new DistributedLock();
    private NodeSetMigration migration = new NodeSetMigration(new LeaseExpiryWait(nanos::get));

    NodeSetMigrationTest() {
        lock.getMetadata().setUid("lock");
        lock.setSpec(Serialization.unmarshal("{}", DistributedLockSpec.class));
    }

    @Test
    void aLockOnItsNodeSetIsReady() {
        assertThat(check(Optional.of(NEW), runningPod(BEFORE))).isEqualTo(READY);
    }

    @Test
    void aNewLockDoesNotWait() {
        assertThat(check(Optional.empty())).isEqualTo(READY);
    }

    @Test
    void aLockDoesNotWaitForPodsWithoutAConfiguration() {
        assertThat(check(Optional.empty(), waitingPod(BEFORE))).isEqualTo(READY);
    }

    @Test
    void aLockWaitsForItsPodsAndThenForTheirLeases() {
        assertThat(check(Optional.of(OLD), runningPod(BEFORE))).isInstanceOf(Waiting.class);
        assertThat(check(Optional.of(OLD))).isInstanceOf(Waiting.class);

        nanos.addAndGet(Duration.ofSeconds(127).toNanos());
        assertThat(check(Optional.of(OLD))).isInstanceOf(Waiting.class);

        nanos.addAndGet(Duration.ofSeconds(1).toNanos());
        assertThat(check(Optional.of(OLD))).isEqualTo(READY);
    }

    @Test
    void aCopyFromAnotherNamespaceWaitsOnlyIfItHasHadPods() {
        lock.getMetadata().setNamespace("staging");
        Optional<String> copy = Optional.of("{\"namespace\":\"production\"," + OLD.substring(1));

        assertThat(check(copy)).isEqualTo(READY);
        assertThat(check(copy, waitingPod(AFTER))).isInstanceOf(Waiting.class);
        assertThat(check(copy)).isInstanceOf(Waiting.class);
        migration = new NodeSetMigration(new LeaseExpiryWait(nanos::get));
        assertThat(check(copy)).isInstanceOf(Waiting.class);
    }

    @Test
    void aRestoredLockWaitsForTheLeasesOfItsOwnNamespace() {
        lock.getMetadata().setNamespace("production");

        assertThat(check(Optional.of("{\"namespace\":\"production\"," + OLD.substring(1))))
                .isInstanceOf(Waiting.class);
    }

    @Test
    void aPodThatComesBackRestartsTheWait() {
        assertThat(check(Optional.of(OLD))).isInstanceOf(Waiting.class);
        nanos.addAndGet(Duration.ofSeconds(127).toNanos());
        assertThat(check(Optional.of(OLD), runningPod(AFTER))).isInstanceOf(Waiting.class);

        nanos.addAndGet(Duration.ofSeconds(1).toNanos());

        assertThat(check(Optional.of(OLD))).isInstanceOf(Waiting.class);
    }

    /** Lock and node set were recreated, but the Deployment was not. */
    @Test
    void aLockWaitsForSidecarsOlderThanItsNodeSet() {
        assertThat(check(Optional.empty(), runningPod(AFTER))).isEqualTo(READY);
        assertThat(check(Optional.empty(), runningPod(BEFORE))).isInstanceOf(Waiting.class);
    }

    @Test
    void withoutItsConfigurationALockWaitsForTheLongestPossibleLease() {
        assertThat(check(Optional.empty(), runningPod(BEFORE))).isInstanceOf(Waiting.class);
        assertThat(check(Optional.empty())).isInstanceOf(Waiting.class);

        nanos.addAndGet(Duration.ofMinutes(10).toNanos());
        assertThat(check(Optional.empty())).isInstanceOf(Waiting.class);
        nanos.addAndGet(Duration.ofSeconds(37).toNanos());

        assertThat(check(Optional.empty())).isEqualTo(READY);
        assertThat(check(Optional.empty()))
                .as("if the new configuration could not be written")
                .isEqualTo(READY);
    }

    /** Configuration and pods are deleted, but an application without a network may still trust its lease. */
    @Test
    void anotherReplicaKeepsTheLockWaiting() {
        assertThat(check(Optional.empty(), runningPod(BEFORE))).isInstanceOf(Waiting.class);
        assertThat(check(Optional.empty())).isInstanceOf(Waiting.class);
        nanos.addAndGet(Duration.ofMinutes(5).toNanos());

        migration = new NodeSetMigration(new LeaseExpiryWait(nanos::get));

        assertThat(check(Optional.empty())).isInstanceOf(Waiting.class);
        nanos.addAndGet(Duration.ofMinutes(10).toNanos());
        assertThat(check(Optional.empty())).isInstanceOf(Waiting.class);
        nanos.addAndGet(Duration.ofSeconds(37).toNanos());
        assertThat(check(Optional.empty())).isEqualTo(READY);
    }

    /** Lock and node set were recreated, and the pods ended while the new nodes started. */
    @Test
    void podsThatEndBeforeTheNewNodesAreReadyCountToo() {
        Waiting starting = new Waiting("NodeSetStarting", "the nodes are starting");
        assertThat(check(starting, runningPod(BEFORE)))
                .isEqualTo(new Waiting("NodeSetReplaced", "the nodes are starting"));
        assertThat(check(starting)).isInstanceOf(Waiting.class);

        nanos.addAndGet(Duration.ofMinutes(10).toNanos());
        assertThat(check(Optional.empty())).isInstanceOf(Waiting.class);

        nanos.addAndGet(Duration.ofSeconds(37).toNanos());
        assertThat(check(Optional.empty())).isEqualTo(READY);
    }

    /** The lock was recreated on another node set, which is older than the pods. */
    @Test
    void aLockWaitsForSidecarsOnAnotherNodeSet() {
        Pod there = noted(runningPod(AFTER), "payments=archive,reports=cluster");
        Pod here = noted(runningPod(AFTER), "reports=archive,payments=cluster");

        assertThat(check(Optional.empty(), here, there))
                .isInstanceOfSatisfying(
                        Waiting.class,
                        waiting -> assertThat(waiting.message())
                                .startsWith("pods still use the old Redis nodes")
                                .contains("scale all pods of the lock (2) to zero"));
        assertThat(check(Optional.empty())).isInstanceOf(Waiting.class);
        nanos.addAndGet(Duration.ofMinutes(10).toNanos());
        assertThat(check(Optional.empty())).isInstanceOf(Waiting.class);
        nanos.addAndGet(Duration.ofSeconds(37).toNanos());
        assertThat(check(Optional.empty())).isEqualTo(READY);
    }

    @Test
    void nodeSetsOfOtherLocksDoNotMatter() {
        assertThat(check(Optional.empty(), noted(runningPod(AFTER), "reports=archive, payments=cluster")))
                .isEqualTo(READY);
    }

    /** The kubelet mounts the configuration before it pulls the image, and a sidecar ignores other nodes later. */
    @Test
    void aLockWaitsForSidecarsThatStartOnAnotherNodeSet() {
        assertThat(check(Optional.empty(), noted(waitingPod(AFTER), "payments=archive")))
                .isInstanceOf(Waiting.class);
    }

    private static Pod noted(Pod pod, String sets) {
        return pod.edit()
                .editMetadata()
                .addToAnnotations("holdfast.dev/node-sets", sets)
                .endMetadata()
                .build();
    }

    private NodeSetResolution check(Optional<String> configuration, Pod... pods) {
        return check(configuration, READY, pods);
    }

    private NodeSetResolution check(Waiting found, Pod... pods) {
        return check(Optional.empty(), found, pods);
    }

    private NodeSetResolution check(Optional<String> configuration, NodeSetResolution found, Pod... pods) {
        NodeSetResolution nodes = migration.usableNodes(
                lock, configuration, found, SET_CREATED, LockHolders.of("payments", List.of(pods)));
        show(nodes);
        return nodes;
    }

    /** Writes the lock's status like the reconciler. */
    private void show(NodeSetResolution nodes) {
        String reason = nodes instanceof Waiting waiting ? waiting.reason() : "Ready";
        Condition ready =
                new ConditionBuilder().withType("Ready").withReason(reason).build();
        lock.setStatus(new DistributedLockStatus(
                List.of(ready), null, null, null, 0, 0, 1, null, null, null, null, null, null, null, null));
    }

    private static Pod runningPod(String created) {
        return pod(created)
                .editStatus()
                .addNewInitContainerStatus()
                .withName("holdfast")
                .withNewState()
                .withNewRunning()
                .endRunning()
                .endState()
                .endInitContainerStatus()
                .endStatus()
                .build();
    }

    private static Pod waitingPod(String created) {
        return pod(created)
                .editStatus()
                .addNewInitContainerStatus()
                .withName("holdfast")
                .withNewState()
                .withNewWaiting()
                .withReason("PodInitializing")
                .endWaiting()
                .endState()
                .endInitContainerStatus()
                .endStatus()
                .build();
    }

    private static PodBuilder pod(String created) {
        return new PodBuilder()
                .withNewMetadata()
                .withName("app")
                .withCreationTimestamp(created)
                .endMetadata()
                .withNewSpec()
                .endSpec()
                .withNewStatus()
                .withPhase("Running")
                .endStatus();
    }
}

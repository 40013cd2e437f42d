package dev.holdfast.operator.lock.status;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.contract.LockFile;
import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.DistributedLockStatus;
import dev.holdfast.operator.ApiServer;
import dev.holdfast.operator.RealApiServer;
import dev.holdfast.operator.api.EventRecorder;
import dev.holdfast.operator.lock.clusters.CrossClusterStatus;
import dev.holdfast.operator.lock.migration.ShardMigration;
import dev.holdfast.operator.lock.pause.PauseController;
import dev.holdfast.operator.lock.pods.LockHolders;
import dev.holdfast.operator.nodeset.NodeSetResolution;
import io.fabric8.kubernetes.api.model.Event;
import io.fabric8.kubernetes.api.model.ObjectMetaBuilder;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.client.KubernetesClient;
import io.fabric8.kubernetes.client.KubernetesClientException;
import io.fabric8.kubernetes.client.dsl.base.PatchContext;
import io.fabric8.kubernetes.client.dsl.base.PatchType;
import io.fabric8.kubernetes.client.utils.Serialization;
import java.time.Clock;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

@ExtendWith(RealApiServer.class)
@Tag("thorough")
class LockStatusWriterTest {

    private final KubernetesClient operator;

    LockStatusWriterTest(ApiServer server) {
        this.operator = server.operatorClient();
    }

    /** A reconciliation may end after its lock was deleted and applied again. */
    @Test
    void aLaterLockOfTheSameNameDoesNotGetTheStatusOfTheOldOne(KubernetesClient client) {
        DistributedLock old = create(client);
        client.resource(old).delete();
        DistributedLock later = create(client);

        assertThatThrownBy(() -> show(
                        old,
                        new NodeSetResolution.Waiting("NodeSetMissing", "none"),
                        LockHolders.of("late", List.of())))
                .isInstanceOfSatisfying(
                        KubernetesClientException.class,
                        refused -> assertThat(refused.getCode()).isEqualTo(422));

        assertThat(client.resource(later).get().getStatus()).isNull();
    }

    @Test
    void anOutdatedCacheDoesNotReplaceANewerStatus(KubernetesClient client) {
        DistributedLock cached = create(client);
        LockHolders none = LockHolders.of("late", List.of());
        assertThat(show(cached, new NodeSetResolution.Waiting("NodeSetStarting", "newer"), none))
                .isTrue();

        assertThat(show(cached, new NodeSetResolution.Waiting("NodeSetMissing", "older"), none))
                .isFalse();

        assertThat(client.resource(cached)
                        .get()
                        .getStatus()
                        .conditions()
                        .getFirst()
                        .getMessage())
                .isEqualTo("newer");
    }

    /** The operator caches each status, and every reader of the lock gets it. */
    @ParameterizedTest
    @CsvSource({"1, 2500", "50, 40000"})
    void aStatusGrowsWithItsHoldersAndNotWithItsCandidates(int holders, int mostBytes, KubernetesClient client) {
        DistributedLock lock = create(client);
        List<Pod> pods =
                IntStream.range(0, 5000).mapToObj(i -> pod(i, i < holders)).toList();

        show(lock, new NodeSetResolution.Waiting("NodeSetStarting", "starting"), LockHolders.of("late", pods));

        DistributedLockStatus shown = client.resource(lock).get().getStatus();
        assertThat(shown.candidates()).isEqualTo(pods.size());
        assertThat(shown.holders()).hasSize(holders);
        assertThat(Serialization.asJson(shown)).hasSizeLessThan(mostBytes);
    }

    @Test
    void theStatusOfShardsFitsWithAPodForEach(KubernetesClient client) {
        DistributedLock lock = create(client);
        List<Pod> pods = IntStream.range(0, LockFile.MAX_SHARDS)
                .mapToObj(i -> pod(i, true))
                .toList();
        NodeSetResolution nodes = new NodeSetResolution.Waiting("NodeSetStarting", "starting");

        LockHolders owners = LockHolders.of("late", pods);
        var lockLayout = new ShardMigration.LockLayout(nodes, pods.size(), Optional.empty(), Duration.ZERO);
        status().write(
                        lock,
                        nodes,
                        owners,
                        oneCluster(lock, owners),
                        new ShardStatus(lock, owners, lockLayout, PauseController.PauseStatus.NOT_PAUSED));

        DistributedLockStatus shown = client.resource(lock).get().getStatus();
        assertThat(shown.holders()).hasSize(64);
        assertThat(shown.heldBy()).endsWith("6 (1) and 57 more");
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            a.ns.svc:6379 b.ns.svc:6379 c.ns.svc:6379 | port 6379 of the Services a, b, c in namespace ns
            a.ns.svc:6379 b:6379 c:6379               | a.ns.svc:6379, b:6379, c:6379
            a.ns.svc:6379 b.to.svc:6379 c.ns.svc:6379 | a.ns.svc:6379, b.to.svc:6379, c.ns.svc:6379
            a.ns.svc:6379 b.ns.svc:6380 c.ns.svc:6379 | a.ns.svc:6379, b.ns.svc:6380, c.ns.svc:6379
            """)
    void sidecarsThatAreCutOffAreShownWithAnyAddresses(String addresses, String named, KubernetesClient client) {
        DistributedLock lock = create(client);
        Pod pod = pod(0, false);
        pod.getStatus().getConditions().getFirst().setReason("NoQuorum");
        var nodes = new LockFile.Nodes(
                "set",
                "uid",
                Duration.ofMinutes(1),
                false,
                false,
                false,
                List.of(addresses.split(" ")),
                true,
                Optional.empty(),
                Map.of());

        show(lock, new NodeSetResolution.Ready(nodes, true, "all vote"), LockHolders.of("late", List.of(pod)));

        assertThat(client.resource(lock)
                        .get()
                        .getStatus()
                        .conditions()
                        .getFirst()
                        .getMessage())
                .endsWith(" or to " + named);
    }

    /** The operator may or may not see the moment in which the pod has no sidecar. */
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aResumedLeaseIsNoTransition(boolean seesTheRestart, KubernetesClient client) {
        var lock = client.resource(create(client));
        NodeSetResolution nodes = new NodeSetResolution.Waiting("NodeSetStarting", "starting");
        Pod pod = pod(0, true);
        show(lock.get(), nodes, LockHolders.of("late", List.of(pod)));
        if (seesTheRestart) {
            show(lock.get(), nodes, LockHolders.of("late", List.of()));
        }

        pod.getStatus().getConditions().getFirst().setLastTransitionTime("2026-01-01T00:10:00Z");
        show(lock.get(), nodes, LockHolders.of("late", List.of(pod)));
        assertThat(lock.get().getStatus().transitions()).isEqualTo(1);

        pod.getMetadata().getAnnotations().put("fencing-token.holdfast.dev/late", "1798237223000001");
        show(lock.get(), nodes, LockHolders.of("late", List.of(pod)));
        assertThat(lock.get().getStatus().transitions()).isEqualTo(2);
    }

    @Test
    void podsThatDoNotReportCauseOneEvent(KubernetesClient client) {
        var lock = client.resource(create(client));
        List<Pod> pods = IntStream.range(0, 40).mapToObj(i -> pod(i, true)).toList();
        LockHolders contradicted = LockHolders.of("late", pods).withRedisCheckResults(_ -> true, Set.of(), Set.of());
        showDegraded(lock.get(), "starting", contradicted);
        assertThat(lock.get().getStatus().degradedPods()).hasSize(DistributedLockStatus.MAX_DEGRADED_PODS);

        showDegraded(lock.get(), "still starting", contradicted);
        assertThat(lock.get().getStatus().degradedPods()).isNotNull();
        assertThat(client.v1()
                        .events()
                        .inNamespace("default")
                        .withField(
                                "involvedObject.uid", lock.get().getMetadata().getUid())
                        .list()
                        .getItems())
                .extracting(Event::getReason)
                .containsExactly("PodNotReporting");
    }

    @Test
    void storedStatusWithoutDegradedPodsGetsThem(KubernetesClient client) {
        var lock = client.resource(create(client));
        LockHolders contradicted =
                LockHolders.of("late", List.of(pod(0, true))).withRedisCheckResults(_ -> true, Set.of(), Set.of());
        showDegraded(lock.get(), "starting", contradicted);
        lock.subresource("status").patch(PatchContext.of(PatchType.JSON_MERGE), "{\"status\":{\"degradedPods\":null}}");

        showDegraded(lock.get(), "starting", contradicted);

        assertThat(lock.get().getStatus().degradedPods()).hasSize(1);
    }

    private void showDegraded(DistributedLock lock, String aboutNodes, LockHolders pods) {
        CrossClusterStatus across = oneCluster(lock, pods);
        var mode = new HolderStatus(
                lock,
                pods,
                across,
                PauseController.PauseStatus.NOT_PAUSED,
                Optional.empty(),
                DegradedCondition.ofShards(pods),
                List.of());
        status().write(lock, new NodeSetResolution.Waiting("NodeSetStarting", aboutNodes), pods, across, mode);
    }

    @AfterEach
    void deleteLock(KubernetesClient client) {
        client.resources(DistributedLock.class)
                .inNamespace("default")
                .withName("late")
                .delete();
    }

    private boolean show(DistributedLock lock, NodeSetResolution nodes, LockHolders pods) {
        CrossClusterStatus across = oneCluster(lock, pods);
        return status().write(
                        lock,
                        nodes,
                        pods,
                        across,
                        new HolderStatus(
                                lock,
                                pods,
                                across,
                                PauseController.PauseStatus.NOT_PAUSED,
                                Optional.empty(),
                                Optional.empty(),
                                List.of()));
    }

    private static CrossClusterStatus oneCluster(DistributedLock lock, LockHolders pods) {
        return CrossClusterStatus.of(lock, Optional.empty(), Optional.empty(), pods, Optional.empty());
    }

    private LockStatusWriter status() {
        return new LockStatusWriter(operator, new EventRecorder(operator, Clock.systemUTC()), Clock.systemUTC());
    }

    /** With the longest name that a pod can have. A holder has the slot of its number. */
    private static Pod pod(int number, boolean holds) {
        return Serialization.unmarshal(
                """
                {"metadata":{"name":"%0253d","uid":"%s","annotations":{"fencing-token.holdfast.dev/late":"1798237223000000 %d"}},
                 "status":{"initContainerStatuses":[{"name":"holdfast","state":{"running":{}}}],
                  "conditions":[{"type":"holdfast.dev/late","status":"%s","lastTransitionTime":"2026-01-01T00:00:00Z"}]}}
                """.formatted(number, UUID.randomUUID(), number, holds ? "True" : "False"), Pod.class);
    }

    private static DistributedLock create(KubernetesClient client) {
        DistributedLock lock = new DistributedLock();
        lock.setMetadata(new ObjectMetaBuilder()
                .withName("late")
                .withNamespace("default")
                .build());
        return client.resource(lock).create();
    }
}

package dev.holdfast.operator.lock;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.contract.LockFile;
import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.DistributedLockStatus;
import dev.holdfast.operator.RealApiServer;
import dev.holdfast.operator.api.EventRecorder;
import dev.holdfast.operator.nodeset.LockNodes;
import io.fabric8.kubernetes.api.model.ObjectMetaBuilder;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.client.KubernetesClient;
import io.fabric8.kubernetes.client.KubernetesClientException;
import io.fabric8.kubernetes.client.utils.Serialization;
import java.time.Clock;
import java.util.List;
import java.util.Optional;
import java.util.UUID;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

@ExtendWith(RealApiServer.class)
@Tag("thorough")
class LockStatusTest {

    /** A reconciliation may end after its lock was deleted and applied again. */
    @Test
    void aLaterLockOfTheSameNameDoesNotGetTheStatusOfTheOldOne(KubernetesClient client) {
        DistributedLock old = create(client);
        client.resource(old).delete();
        DistributedLock later = create(client);
        LockStatus status = new LockStatus(client, new EventRecorder(client, Clock.systemUTC()), Clock.systemUTC());

        assertThatThrownBy(() -> status.show(
                        old,
                        new LockNodes.Waiting("NodeSetMissing", "none"),
                        LockHolders.of("late", List.of()),
                        Suspension.Shown.NOTHING,
                        AcrossClusters.NOTHING,
                        Optional.empty()))
                .isInstanceOfSatisfying(
                        KubernetesClientException.class,
                        refused -> assertThat(refused.getCode()).isEqualTo(422));

        assertThat(client.resource(later).get().getStatus()).isNull();
        client.resource(later).delete();
    }

    @Test
    void anOutdatedCacheDoesNotReplaceANewerStatus(KubernetesClient client) {
        DistributedLock cached = create(client);
        LockHolders none = LockHolders.of("late", List.of());
        LockStatus status = new LockStatus(client, new EventRecorder(client, Clock.systemUTC()), Clock.systemUTC());
        assertThat(status.show(
                        cached,
                        new LockNodes.Waiting("NodeSetStarting", "newer"),
                        none,
                        Suspension.Shown.NOTHING,
                        AcrossClusters.NOTHING,
                        Optional.empty()))
                .isTrue();

        assertThat(status.show(
                        cached,
                        new LockNodes.Waiting("NodeSetMissing", "older"),
                        none,
                        Suspension.Shown.NOTHING,
                        AcrossClusters.NOTHING,
                        Optional.empty()))
                .isFalse();

        assertThat(client.resource(cached)
                        .get()
                        .getStatus()
                        .conditions()
                        .getFirst()
                        .getMessage())
                .isEqualTo("newer");
        client.resource(cached).delete();
    }

    /** The operator caches each status, and every reader of the lock gets it. */
    @ParameterizedTest
    @CsvSource({"1, 2500", "50, 40000"})
    void aStatusGrowsWithItsHoldersAndNotWithItsCandidates(int holders, int mostBytes, KubernetesClient client) {
        DistributedLock lock = create(client);
        List<Pod> pods =
                IntStream.range(0, 5000).mapToObj(i -> pod(i, i < holders)).toList();
        LockStatus status = new LockStatus(client, new EventRecorder(client, Clock.systemUTC()), Clock.systemUTC());

        status.show(
                lock,
                new LockNodes.Waiting("NodeSetStarting", "starting"),
                LockHolders.of("late", pods),
                Suspension.Shown.NOTHING,
                AcrossClusters.NOTHING,
                Optional.empty());

        DistributedLockStatus shown = client.resource(lock).get().getStatus();
        client.resource(lock).delete();
        assertThat(shown.candidates()).isEqualTo(pods.size());
        assertThat(shown.holders()).hasSize(holders);
        assertThat(Serialization.asJson(shown)).hasSizeLessThan(mostBytes);
    }

    @Test
    void theStatusOfShardsFitsWithAPodForEach(KubernetesClient client) {
        DistributedLock lock = create(client);
        List<Pod> pods = IntStream.range(0, LockFile.MOST_SHARDS)
                .mapToObj(i -> pod(i, true))
                .toList();
        EventRecorder events = new EventRecorder(client, Clock.systemUTC());
        LockNodes nodes = new LockNodes.Waiting("NodeSetStarting", "starting");

        new ShardStatus(client, events, Clock.systemUTC(), new LockStatus(client, events, Clock.systemUTC()))
                .show(
                        lock,
                        nodes,
                        new ShardMigration.Division(nodes, pods.size(), Optional.empty()),
                        LockHolders.of("late", pods),
                        AcrossClusters.NOTHING);

        DistributedLockStatus shown = client.resource(lock).get().getStatus();
        client.resource(lock).delete();
        assertThat(shown.holders()).hasSize(64);
        assertThat(shown.heldBy()).endsWith("6 (1) and 57 more");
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

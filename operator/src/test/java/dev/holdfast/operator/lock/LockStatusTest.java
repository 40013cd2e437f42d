package dev.holdfast.operator.lock;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.crds.DistributedLock;
import dev.holdfast.operator.EventRecorder;
import dev.holdfast.operator.RealApiServer;
import dev.holdfast.operator.nodeset.LockNodes;
import io.fabric8.kubernetes.api.model.ObjectMetaBuilder;
import io.fabric8.kubernetes.client.KubernetesClient;
import io.fabric8.kubernetes.client.KubernetesClientException;
import java.time.Clock;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

@ExtendWith(RealApiServer.class)
class LockStatusTest {

    /** A reconciliation may end after its lock was deleted and applied again. */
    @Test
    void aLaterLockOfTheSameNameDoesNotGetTheStatusOfTheOldOne(KubernetesClient client) {
        DistributedLock old = create(client);
        client.resource(old).delete();
        DistributedLock later = create(client);
        LockStatus status = new LockStatus(client, new EventRecorder(client, Clock.systemUTC()), Clock.systemUTC());

        assertThatThrownBy(() -> status.show(
                        old, new LockNodes.Waiting("NodeSetMissing", "none"), LockHolders.of("late", List.of())))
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
        assertThat(status.show(cached, new LockNodes.Waiting("NodeSetStarting", "newer"), none))
                .isTrue();

        assertThat(status.show(cached, new LockNodes.Waiting("NodeSetMissing", "older"), none))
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

    private static DistributedLock create(KubernetesClient client) {
        DistributedLock lock = new DistributedLock();
        lock.setMetadata(new ObjectMetaBuilder()
                .withName("late")
                .withNamespace("default")
                .build());
        return client.resource(lock).create();
    }
}

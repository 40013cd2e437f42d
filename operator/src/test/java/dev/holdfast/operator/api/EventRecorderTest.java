package dev.holdfast.operator.api;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.crds.DistributedLock;
import dev.holdfast.operator.ApiServer;
import dev.holdfast.operator.RealApiServer;
import io.fabric8.kubernetes.api.model.ObjectMeta;
import io.fabric8.kubernetes.api.model.ObjectMetaBuilder;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.api.model.PodBuilder;
import java.time.Clock;
import java.util.UUID;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

@ExtendWith(RealApiServer.class)
@Tag("thorough")
class EventRecorderTest {

    /** The plugin reads the holder of {@code RolloutBlocked} from there. */
    @Test
    void relatedPodIsInAFieldOfTheEvent(ApiServer server) {
        DistributedLock lock = new DistributedLock();
        lock.setMetadata(named("blocked"));
        Pod holder = new PodBuilder().withMetadata(named("web-1")).build();

        new EventRecorder(server.operatorClient(), Clock.systemUTC()).warning(lock, holder, "RolloutBlocked", "1", "");

        assertThat(server.client()
                        .v1()
                        .events()
                        .inNamespace("default")
                        .withField("involvedObject.uid", lock.getMetadata().getUid())
                        .list()
                        .getItems())
                .extracting(event ->
                        event.getRelated().getKind() + ' ' + event.getRelated().getName())
                .containsExactly("Pod web-1");
    }

    private static ObjectMeta named(String name) {
        return new ObjectMetaBuilder()
                .withName(name)
                .withNamespace("default")
                .withUid(UUID.randomUUID().toString())
                .build();
    }
}

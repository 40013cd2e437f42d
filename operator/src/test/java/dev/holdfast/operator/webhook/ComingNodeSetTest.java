package dev.holdfast.operator.webhook;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.operator.webhook.AdmissionHandler.ClusterLookup;
import io.fabric8.kubernetes.api.model.HasMetadata;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.client.utils.Serialization;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A pod waits only for a node set that the operator is about to create. */
class ComingNodeSetTest {

    private static final String POD = """
            metadata:
              labels: {holdfast.dev/inject: "true"}
              annotations: {holdfast.dev/locks: payments}
            spec:
              containers: [{name: app, image: app}]
            """;

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            {holdfast.dev/nodes: own} | null             | inject
            {holdfast.dev/nodes: own} | {conditions: []} | deny
            {}                        | null             | deny
            """)
    void theSetExistsAtTheSecondLook(String labels, String status, String decision) {
        DistributedLock lock = Serialization.unmarshal(
                "metadata: {name: payments, labels: %s}\nspec: {nodeSet: own}\nstatus: %s".formatted(labels, status),
                DistributedLock.class);
        RedisNodeSet set = Serialization.unmarshal("metadata: {name: own}\nspec: {}", RedisNodeSet.class);
        AtomicInteger looks = new AtomicInteger();
        ClusterLookup lookup = new ClusterLookup() {
            @Override
            public <T extends HasMetadata> Optional<T> find(Class<T> kind, String namespace, String name) {
                if (kind == DistributedLock.class) {
                    return Optional.of(kind.cast(lock));
                }
                return kind == RedisNodeSet.class && looks.incrementAndGet() > 1
                        ? Optional.of(kind.cast(set))
                        : Optional.empty();
            }
        };

        InjectionDecision injectionDecision =
                new PodInjector(Scenario.SETTINGS, lookup).decide(Serialization.unmarshal(POD, Pod.class), "team");

        assertThat(injectionDecision.decisionName()).isEqualTo(decision);
    }
}

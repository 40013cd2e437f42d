package dev.holdfast.operator;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.DistributedLockSpec.Mode;
import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.crds.RedisNodeSetStatus.Node;
import dev.holdfast.crds.RedisNodeSetStatus.State;
import dev.holdfast.operator.api.UnknownValues;
import io.fabric8.kubernetes.api.model.DefaultKubernetesResourceList;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.client.Config;
import io.fabric8.kubernetes.client.KubernetesClient;
import io.fabric8.kubernetes.client.utils.KubernetesSerialization;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The operator's client reads what a newer version or the API server writes. */
class OperatorClientTest {

    private final KubernetesClient client =
            OperatorClient.builder().withConfig(Config.empty()).build();

    @AfterEach
    void close() {
        client.close();
    }

    /** The API server sends null for an empty list when an evicted pod is deleted. */
    @Test
    void nullListsAreEmpty() {
        Pod read = client.getKubernetesSerialization().unmarshal("""
                {"metadata":{"name":"app-1","ownerReferences":null,"labels":null},
                 "spec":{"containers":null,"initContainers":null,"readinessGates":null},
                 "status":{"conditions":null}}""", Pod.class);

        assertThat(read.getMetadata().getOwnerReferences()).isEmpty();
        assertThat(read.getSpec().getReadinessGates()).isEmpty();
        assertThat(read.getStatus().getConditions()).isEmpty();
    }

    @Test
    void fieldsOfANewerVersionAreIgnored() {
        DistributedLock read = client.getKubernetesSerialization().unmarshal("""
                {"metadata":{"name":"payments","later":1},
                 "spec":{"leaseDuration":"5s","later":{"a":1},"exposure":{"later":[]}},
                 "status":{"candidates":2,"later":[{"a":1}],"conditions":[{"type":"Held","later":1}]}}""", DistributedLock.class);

        assertThat(read.getSpec().leaseDuration()).hasSeconds(5);
        assertThat(read.getStatus().candidates()).isEqualTo(2);
        assertThat(UnknownValues.describeUnknownValue(read)).isEmpty();
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
                    {"mode":"Semaphore"}                        | spec.mode "Semaphore"
                    {"exposure":{"readinessGate":"Standby"}}    | spec.exposure.readinessGate "Standby"
                    {"exposure":{"readinessGate":true}}         | spec.exposure.readinessGate true
                    {"leaseDuration":"2d","mode":"Semaphore"}   | spec.leaseDuration "2d"
                    {"holders":{"least":1,"most":3}}            | spec.holders {
                    """)
    void aValueOfANewerVersionIsNamed(String spec, String unknown) {
        KubernetesSerialization json = client.getKubernetesSerialization();
        Locks list = json.unmarshal(
                "{\"items\":[{\"metadata\":{\"name\":\"newer\"},\"spec\":" + spec
                        + "},{\"metadata\":{\"name\":\"known\"},\"spec\":{\"mode\":\"Mutex\"}}]}",
                Locks.class);

        // The SDK copies each resource before it is reconciled.
        assertThat(UnknownValues.describeUnknownValue(json.clone(list.getItems().getFirst()))
                        .orElseThrow())
                .startsWith("this version of the operator does not know " + unknown);
        assertThat(UnknownValues.describeUnknownValue(list.getItems().getLast()))
                .isEmpty();
        assertThat(list.getItems().getLast().getSpec().mode()).isEqualTo(Mode.Mutex);
    }

    static final class Locks extends DefaultKubernetesResourceList<DistributedLock> {}

    /** The operator writes the status again, so it needs no mark. */
    @Test
    void anUnknownValueInAStatusIsAbsent() {
        RedisNodeSet read = client.getKubernetesSerialization().unmarshal("""
                {"metadata":{"name":"data"},"spec":{"tls":"On"},
                 "status":{"voting":2,"nodes":[{"name":"a","state":"Learning"},{"name":"b","state":"Voting"}]}}""", RedisNodeSet.class);

        assertThat(read.getStatus().nodes()).extracting(Node::state).containsExactly(null, State.Voting);
        assertThat(UnknownValues.describeUnknownValue(read)).isEmpty();
    }
}

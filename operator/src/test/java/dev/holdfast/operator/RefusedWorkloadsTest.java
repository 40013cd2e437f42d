package dev.holdfast.operator;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.operator.leader.Faults.FaultyResource;
import dev.holdfast.operator.leader.RefusedWorkloads;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.api.model.PodBuilder;
import io.fabric8.kubernetes.client.ConfigBuilder;
import io.fabric8.kubernetes.client.KubernetesClient;
import io.fabric8.kubernetes.client.KubernetesClientException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Reads Events and workloads with the operator's client, which trims them. */
@ExtendWith(RealApiServer.class)
@Tag("slice-operator")
class RefusedWorkloadsTest {

    private final List<Pod> pods = new ArrayList<>();
    private TestNamespace namespace;
    private KubernetesClient operator;

    @BeforeEach
    void connect(ApiServer server) {
        namespace = TestNamespace.create(server.client());
        operator = server.operatorClient();
    }

    private List<String> poll() {
        RefusedWorkloads workloads = new RefusedWorkloads(operator, Set.of(), pods::stream, () -> 0);
        workloads.poll();
        return workloads
                .list()
                .filter(it -> it.namespace().equals(namespace.name()))
                .map(FaultyResource::name)
                .toList();
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            ReplicaSet  | {"replicas":1}
            StatefulSet | {"replicas":1}
            DaemonSet   | {"currentNumberScheduled":1}
            Job         | {"active":1}
            Job         | {"conditions":[{"type":"FailureTarget","status":"True"}]}
            """)
    void aWorkloadCountsUntilItNoLongerLacksPods(String kind, String status) {
        RefusedWorkload workload = RefusedWorkload.create(namespace, kind, "app");
        assertThat(poll()).containsExactly(kind + "/app");

        workload.patchStatus(status);

        assertThat(poll()).isEmpty();
    }

    @Test
    void aWorkloadThatIsScaledToZeroOrDeletedDoesNotCount() {
        RefusedWorkload.create(namespace, "ReplicaSet", "idle").patch("{\"spec\":{\"replicas\":0}}");
        namespace
                .client()
                .resource(
                        RefusedWorkload.create(namespace, "ReplicaSet", "gone").resource())
                .delete();

        assertThat(poll()).isEmpty();
    }

    @Test
    void aWorkloadWithoutLocksCountsOnlyIfHoldfastRefusedItsPod() {
        RefusedWorkload.create(namespace, "ReplicaSet", "holdfast-foreign", "", RefusedWorkload.QUOTA_MESSAGE);
        RefusedWorkload.create(
                namespace, "ReplicaSet", "webhook", "", "admission webhook \"inject.holdfast.dev\" denied the request");
        RefusedWorkload.create(
                namespace, "ReplicaSet", "policy", "", "ValidatingAdmissionPolicy 'holdfast-mistakes' with binding");

        assertThat(poll()).containsExactlyInAnyOrder("ReplicaSet/webhook", "ReplicaSet/policy");
    }

    @Test
    void aPodThatIsAdmittedLaterOutdatesTheRefusal() {
        RefusedWorkload workload = RefusedWorkload.create(namespace, "StatefulSet", "app");
        pods.add(podOf(workload, Instant.now().minusSeconds(3600)));
        assertThat(poll()).containsExactly("StatefulSet/app");

        pods.add(podOf(workload, Instant.now()));

        assertThat(poll()).isEmpty();
    }

    private static Pod podOf(RefusedWorkload workload, Instant created) {
        return new PodBuilder()
                .withNewMetadata()
                .withCreationTimestamp(created.toString())
                .withOwnerReferences(TestWorkloads.controlledBy(workload.resource()))
                .endMetadata()
                .build();
    }

    @Test
    void aReplicaSetHasTheNameOfItsDeployment() {
        RefusedWorkload.create(namespace, "ReplicaSet", "app-5d8f").patch("""
                {"metadata":{"ownerReferences":[
                {"apiVersion":"apps/v1","kind":"Deployment","name":"app","uid":"1","controller":true}]}}""");

        assertThat(poll()).containsExactly("Deployment/app");
    }

    @Test
    void aFailedPollKeepsTheLastResult(ApiServer server) throws Exception {
        RefusedWorkload.create(namespace, "Job", "app");
        AtomicReference<Duration> delay = new AtomicReference<>(Duration.ZERO);
        try (SlowApiServer slow = new SlowApiServer(server, _ -> delay.get());
                KubernetesClient client = OperatorClient.builder()
                        .withConfig(new ConfigBuilder(slow.operatorConfig())
                                .withRequestTimeout(4000)
                                .withRequestRetryBackoffLimit(0)
                                .build())
                        .build()) {
            RefusedWorkloads workloads = new RefusedWorkloads(client, Set.of(namespace.name()), pods::stream, () -> 0);
            workloads.poll();
            delay.set(Duration.ofMinutes(1));

            assertThatThrownBy(workloads::poll).isInstanceOf(KubernetesClientException.class);

            assertThat(workloads.list()).hasSize(1);
        }
    }

    @Test
    void aSlowPollDelaysTheNextOne() {
        AtomicLong clock = new AtomicLong();
        // Each reading of this clock takes a second.
        RefusedWorkloads workloads = new RefusedWorkloads(
                operator, Set.of(namespace.name()), pods::stream, () -> clock.addAndGet(1_000_000_000));
        workloads.poll();
        RefusedWorkload.create(namespace, "Job", "app");

        workloads.poll();
        assertThat(workloads.list()).isEmpty();

        clock.addAndGet(Duration.ofMinutes(1).toNanos());
        workloads.poll();
        assertThat(workloads.list()).hasSize(1);
    }
}

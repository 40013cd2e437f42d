package dev.holdfast.operator;

import static dev.holdfast.operator.TestNamespace.AWAIT_TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.operator.certificates.RestrictedNamespace;
import io.fabric8.kubernetes.api.model.PodBuilder;
import io.fabric8.kubernetes.api.model.PodSecurityContext;
import io.fabric8.kubernetes.api.model.PodSpec;
import io.fabric8.kubernetes.api.model.apiextensions.v1.CustomResourceDefinition;
import io.fabric8.kubernetes.api.model.apps.StatefulSet;
import io.fabric8.kubernetes.client.KubernetesClient;
import io.fabric8.kubernetes.client.utils.Serialization;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** OpenShift's default constraint and Pod Security {@code restricted} accept Holdfast's own pods. */
@ExtendWith(RealApiServer.class)
@Tag("thorough")
class OpenShiftTest {

    private static final String GROUP = "security.openshift.io";

    private final ApiServer server;
    private final KubernetesClient client;
    private final TestNamespace namespace;

    OpenShiftTest(ApiServer server) {
        this.server = server;
        this.client = server.client();
        this.namespace = TestNamespace.create(client);
        RestrictedNamespace.create(client, namespace.name());
    }

    @Test
    void redisNodesSetNoUserOnOpenShift() {
        CustomResourceDefinition constraints = client.resource(
                        Serialization.unmarshal("""
                        apiVersion: apiextensions.k8s.io/v1
                        kind: CustomResourceDefinition
                        metadata: {name: securitycontextconstraints.%1$s}
                        spec:
                          group: %1$s
                          scope: Cluster
                          names: {kind: SecurityContextConstraints, plural: securitycontextconstraints}
                          versions:
                            - name: v1
                              served: true
                              storage: true
                              schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}
                        """.formatted(GROUP), CustomResourceDefinition.class))
                .create();
        try {
            await().atMost(AWAIT_TIMEOUT).until(() -> client.hasApiGroup(GROUP, true));

            assertThat(redisNodes()).allSatisfy(this::assertAcceptedEverywhere);
        } finally {
            client.resource(constraints).delete();
            await().atMost(AWAIT_TIMEOUT).until(() -> !client.hasApiGroup(GROUP, true));
        }
    }

    /** Their images have no numeric user. A changed template would replace every node. */
    @Test
    void redisNodesSetTheirUserElsewhere() {
        assertThat(redisNodes()).allSatisfy(pod -> {
            PodSecurityContext context = pod.getSecurityContext();
            assertThat(context.getRunAsUser()).isEqualTo(999);
            assertThat(context.getRunAsGroup()).isEqualTo(999);
            assertThat(context.getFsGroup()).isEqualTo(999);
        });
    }

    @Test
    void theOperatorSetsNoUser() {
        assertAcceptedEverywhere(Chart.deployment().getSpec().getTemplate().getSpec());
    }

    private List<PodSpec> redisNodes() {
        try (TestReconcileLoops _ = TestReconcileLoops.start(server, namespace)) {
            namespace.createNodeSet("plain", "{tls: Disabled}");
            namespace.createNodeSet("encrypted", "{}");
            await().atMost(AWAIT_TIMEOUT)
                    .until(() -> namespace.list(StatefulSet.class).size() == 6);
        }
        return namespace.list(StatefulSet.class).stream()
                .map(node -> node.getSpec().getTemplate().getSpec())
                .toList();
    }

    private void assertAcceptedEverywhere(PodSpec pod) {
        assertThat(RestrictedV2.refusals(pod)).isEmpty();
        // The namespace enforces Pod Security restricted.
        client.resource(new PodBuilder()
                        .withNewMetadata()
                        .withGenerateName("pod-")
                        .withNamespace(namespace.name())
                        .endMetadata()
                        .withSpec(pod)
                        .build())
                .dryRun()
                .create();
    }
}

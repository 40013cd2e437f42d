package dev.holdfast.operator;

import static dev.holdfast.operator.TestNamespace.AWAIT_TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.crds.DistributedLock;
import io.fabric8.kubernetes.api.model.HasMetadata;
import io.fabric8.kubernetes.api.model.Secret;
import io.fabric8.kubernetes.api.model.Service;
import io.fabric8.kubernetes.api.model.apps.StatefulSet;
import io.fabric8.kubernetes.api.model.discovery.v1.EndpointSlice;
import io.fabric8.kubernetes.api.model.networking.v1.NetworkPolicy;
import io.fabric8.kubernetes.api.model.policy.v1.PodDisruptionBudget;
import io.fabric8.kubernetes.api.model.rbac.RoleBinding;
import io.fabric8.kubernetes.client.KubernetesClient;
import io.fabric8.kubernetes.client.dsl.base.PatchContext;
import io.fabric8.kubernetes.client.dsl.base.PatchType;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** After a rollback, the operator finds objects and fields that a newer version wrote. */
@ExtendWith(RealApiServer.class)
@Tag("thorough")
class NewerVersionTest {

    private static final List<Class<? extends HasMetadata>> KINDS = List.of(
            Secret.class,
            Service.class,
            EndpointSlice.class,
            RoleBinding.class,
            StatefulSet.class,
            NetworkPolicy.class,
            PodDisruptionBudget.class);
    private static final String KEEP_UNKNOWN_STATUS = """
            [{"op": "%s", "value": true,
              "path": "/spec/versions/0/schema/openAPIV3Schema/properties/status/x-kubernetes-preserve-unknown-fields"}]
            """;

    private final ApiServer server;
    private final KubernetesClient client;
    private final TestNamespace namespace;

    NewerVersionTest(ApiServer server) {
        this.server = server;
        this.client = server.client();
        this.namespace = TestNamespace.create(client);
    }

    @BeforeEach
    void holdALock() {
        try (var _ = TestReconcileLoops.start(server, namespace)) {
            namespace.createLock("payments", "{exposure: {service: {ports: [{port: 80}]}}}");
            namespace.bringUpNodes();
            namespace.pods().create("app-1", "10.1.1.1", "payments");
            namespace.pods().reportHeld("app-1", "payments", 100);
            namespace.awaitHolder("payments", "app-1:100");
            namespace.awaitLock("payments", "Ready", "Ready");
        }
    }

    @Test
    void unknownObjectsStayWhileKnownOnesAreDeleted() {
        List<HasMetadata> unknown = KINDS.stream()
                .<HasMetadata>flatMap(kind -> namespace.list(kind).stream())
                .map(this::copy)
                .toList();
        namespace.createLock("payments", "{}");
        namespace.createNodeSet("default", "{nodes: 3, scheduling: {spread: Required}}");

        try (var _ = TestReconcileLoops.start(server, namespace)) {
            await().atMost(AWAIT_TIMEOUT)
                    .until(() -> !namespace.exists(Service.class, "payments")
                            && !namespace.exists(EndpointSlice.class, "payments-holder")
                            && namespace.nodeSet("default").getStatus().observedGeneration() == 2);
            namespace.bringUpNodes();
            namespace.awaitNodeSet("default", "UpToDate", "AllReplaced");
        }

        assertThat(unknown).<Class<?>>map(Object::getClass).containsAll(KINDS);
        assertThat(unknown)
                .allSatisfy(object -> assertThat(client.resource(object).get()).isEqualTo(object));
    }

    @Test
    void aLockWithAnUnknownFieldHidesNoChange() {
        var definition =
                client.apiextensions().v1().customResourceDefinitions().withName("distributedlocks.holdfast.dev");
        definition.patch(PatchContext.of(PatchType.JSON), KEEP_UNKNOWN_STATUS.formatted("add"));
        try {
            var lock = client.genericKubernetesResources(DistributedLock.API_VERSION, DistributedLock.KIND)
                    .inNamespace(namespace.name())
                    .withName("payments");
            await().atMost(AWAIT_TIMEOUT)
                    .until(() -> lock.subresource("status")
                                    .patch(PatchContext.of(PatchType.JSON_MERGE), "{\"status\":{\"newer\":[1]}}")
                                    .get("status", "newer")
                            != null);

            try (var _ = TestReconcileLoops.start(server, namespace)) {
                namespace.createLock("reports", "{}");
                namespace.awaitLock("reports", "Ready", "Ready");
                namespace.pods().reportHeld("app-1", "payments", 200);
                await().atMost(AWAIT_TIMEOUT)
                        .until(() -> "200"
                                .equals(String.valueOf(lock.get().<Object>get("status", "holder", "fencingToken"))));
            }
        } finally {
            definition.patch(PatchContext.of(PatchType.JSON), KEEP_UNKNOWN_STATUS.formatted("remove"));
        }
    }

    /** An object of the same owner, with another name and purpose. */
    private HasMetadata copy(HasMetadata object) {
        object.setMetadata(object.getMetadata()
                .edit()
                .withName(object.getMetadata().getName() + "-newer")
                .withUid(null)
                .withResourceVersion(null)
                .removeFromLabels("app.kubernetes.io/component")
                .build());
        if (object instanceof Service service) {
            service.getSpec().setClusterIP("None");
            service.getSpec().setClusterIPs(List.of());
        }
        return client.resource(object).create();
    }
}

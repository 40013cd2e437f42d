package dev.holdfast.operator;

import static dev.holdfast.operator.TestNamespace.AWAIT_TIMEOUT;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.operator.api.Labels;
import dev.holdfast.operator.api.SecretStore;
import dev.holdfast.redlock.internal.admin.NodeUser;
import io.fabric8.kubernetes.api.model.HasMetadata;
import io.fabric8.kubernetes.api.model.ObjectMetaBuilder;
import io.fabric8.kubernetes.api.model.OwnerReference;
import io.fabric8.kubernetes.api.model.PersistentVolumeClaim;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.api.model.Secret;
import io.fabric8.kubernetes.api.model.Service;
import io.fabric8.kubernetes.api.model.apps.StatefulSet;
import io.fabric8.kubernetes.api.model.discovery.v1.EndpointSlice;
import io.fabric8.kubernetes.api.model.networking.v1.NetworkPolicy;
import io.fabric8.kubernetes.api.model.policy.v1.PodDisruptionBudget;
import io.fabric8.kubernetes.api.model.rbac.RoleBinding;
import io.fabric8.kubernetes.client.dsl.base.PatchContext;
import io.fabric8.kubernetes.client.dsl.base.PatchType;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Objects that come back from a backup, without their owners. */
@ExtendWith(RealApiServer.class)
@Tag("slice-operator")
class RestoreTest {

    private static final List<Class<? extends HasMetadata>> OWNED = List.of(
            Secret.class,
            Service.class,
            EndpointSlice.class,
            RoleBinding.class,
            StatefulSet.class,
            NetworkPolicy.class,
            PodDisruptionBudget.class);
    private static final String LOCK_SECRET = "holdfast-payments-lock";
    private static final String LOCK_LABELS =
            "app.kubernetes.io/managed-by: holdfast, app.kubernetes.io/name: holdfast-lock, app.kubernetes.io/instance: payments";
    private static final String CLAIM = """
            apiVersion: v1
            kind: PersistentVolumeClaim
            metadata: {name: data-holdfast-default-0-0, labels: {app.kubernetes.io/managed-by: holdfast}}
            spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
            """;

    private final ApiServer server;
    private final TestNamespace namespace;

    RestoreTest(ApiServer server) {
        this.server = server;
        this.namespace = TestNamespace.create(server.client());
    }

    @Test
    void aCopyGetsItsOwnEndpointsAndSecrets() {
        TestNamespace original = TestNamespace.create(server.client());
        try (TestReconcileLoops _ = TestReconcileLoops.start(server, original)) {
            holdPayments(original);
        }
        restore(Stream.concat(
                owned(original).stream(), Stream.of(original.nodeSet("default"), original.lock("payments"))));
        namespace.apply("""
                apiVersion: discovery.k8s.io/v1
                kind: EndpointSlice
                metadata:
                  name: payments-holder-ipv6
                  labels: {%s, kubernetes.io/service-name: payments, endpointslice.kubernetes.io/managed-by: holdfast.dev}
                addressType: IPv6
                endpoints: [{addresses: ["fd00::1"]}]
                """.formatted(LOCK_LABELS));
        assertThat(namespace.endpoints("payments")).containsExactlyInAnyOrder("10.1.1.1", "fd00::1");

        try (TestReconcileLoops _ = TestReconcileLoops.start(server, namespace)) {
            await().atMost(AWAIT_TIMEOUT).until(() -> namespace.endpoints("payments"), List::isEmpty);
            server.grantAdoption(() -> namespace.nodeSetCondition("default", "Ready"));
            await().atMost(AWAIT_TIMEOUT)
                    .until(() -> !value(namespace, "credentials", "password")
                            .equals(value(original, "credentials", "password")));
            await().atMost(AWAIT_TIMEOUT)
                    .until(() -> namespace.list(StatefulSet.class).stream()
                            .allMatch(node -> node.hasOwnerReferenceFor(namespace.nodeSet("default"))));
            namespace.bringUpNodes();
            server.grantAdoption(() -> namespace.lockCondition("payments", "Ready"));
            namespace.awaitLock("payments", "Ready", "Ready");
            namespace.createLock("payments", "{exposure: {service: {ports: [{port: 81}]}}}");

            await().atMost(AWAIT_TIMEOUT)
                    .untilAsserted(() -> assertThat(
                                    get(Service.class, "payments").getSpec().getPorts())
                            .extracting("port")
                            .containsExactly(81));
            awaitOwnersAndLabels();
        }
        assertThat(namespace.configuration("payments"))
                .contains(namespace.name())
                .doesNotContain(original.name());
        assertThat(value(namespace, "nodes", "users.acl"))
                .doesNotContain(
                        NodeUser.hash(value(original, "credentials", "password")),
                        NodeUser.hash(value(original, "nodes", "operator-password")));
        assertThat(value(namespace, "credentials", "ca.crt"))
                .isNotEmpty()
                .doesNotContain(value(original, "tls", "ca.crt"));
    }

    /** Without the label for backups, they are as after an upgrade. With it, nothing but the owner is left to write. */
    @ParameterizedTest
    @ValueSource(strings = {"null", "\"true\""})
    void objectsThatOnlyLostTheirOwnerKeepTheirContent(String label) {
        try (TestReconcileLoops _ = TestReconcileLoops.start(server, namespace)) {
            holdPayments(namespace);
        }
        List<Object> before = content();
        owned(namespace)
                .forEach(object -> server.client()
                        .resource(object)
                        .patch(
                                PatchContext.of(PatchType.JSON_MERGE),
                                "{\"metadata\":{\"ownerReferences\":null,\"labels\":{\"" + Labels.EXCLUDE_FROM_BACKUP
                                        + "\":" + label + "}}}"));

        try (TestReconcileLoops _ = TestReconcileLoops.start(server, namespace)) {
            server.grantAdoption(() -> namespace.nodeSetCondition("default", "UpToDate"));
            server.grantAdoption(() -> namespace.lockCondition("payments", "Ready"));
            awaitOwnersAndLabels();
        }

        assertThat(content()).isEqualTo(before);
        assertThatThrownBy(() -> server.operatorClient()
                        .secrets()
                        .inNamespace(namespace.name())
                        .withName("another")
                        .delete())
                .hasMessageContaining("forbidden");
    }

    @Test
    void aRestoredFileStaysUntilItsPodsAreGone() {
        restoreFile("{\"namespace\":\"" + namespace.name()
                + "\",\"nodeSet\":{\"uid\":\"old\",\"maxLeaseDuration\":\"1s\"}}");
        namespace.createNodeSet("default", "{}");
        namespace.createLock("payments", "{}");
        namespace.pods().create("app-1", "10.1.1.1", "payments");

        try (TestReconcileLoops _ = TestReconcileLoops.start(server, namespace)) {
            namespace.bringUpNodes();
            await().atMost(AWAIT_TIMEOUT)
                    .untilAsserted(() -> assertThat(
                                    namespace.lockCondition("payments", "Ready").getMessage())
                            .contains("from a backup: app-1;"));
            assertThat(get(Secret.class, LOCK_SECRET).getMetadata().getOwnerReferences())
                    .isEmpty();

            namespace.pods().delete("app-1");
            server.grantAdoption(() -> namespace.lockCondition("payments", "Ready"));

            namespace.awaitLock("payments", "Ready", "Ready");
            assertThat(get(Secret.class, LOCK_SECRET).hasOwnerReferenceFor(namespace.lock("payments")))
                    .isTrue();
        }
    }

    @Test
    void aPodThatTheCacheLacksKeepsTheLockOnItsNodes() {
        restoreFile("{\"namespace\":\"" + namespace.name()
                + "\",\"nodeSet\":{\"uid\":\"old\",\"maxLeaseDuration\":\"1s\"}}");

        try (TestReconcileLoops _ = TestReconcileLoops.start(
                server, namespace, server.operatorConfig(Chart.NAMESPACE), new WatchEventDropper("pods"))) {
            namespace.pods().create("app-1", "10.1.1.1", "payments");
            namespace.createLock("payments", "{}");
            namespace.bringUpNodes();

            await().atMost(AWAIT_TIMEOUT)
                    .untilAsserted(() -> assertThat(
                                    namespace.lockCondition("payments", "Ready").getMessage())
                            .contains("from a backup: app-1;"));
        }
    }

    @Test
    void theSecretOfASharedLockAndServicesOfOtherNamesOrLabelsAreNotTaken() {
        restoreFile("{\"namespace\":\"other\",\"nodeSet\":{\"uid\":\"shared.other.eu\"}}");
        String service = """
                apiVersion: v1
                kind: Service
                metadata: {name: %s, labels: {%s, app.kubernetes.io/component: holder}}
                spec: {ports: [{port: 80}]}
                """;
        namespace.apply(service.formatted("mine", LOCK_LABELS));
        namespace.apply(service.formatted("payments", LOCK_LABELS.replace("payments", "reports")));

        try (TestReconcileLoops _ = TestReconcileLoops.start(server, namespace)) {
            namespace.createLock("payments", "{exposure: {service: {ports: [{port: 80}]}}}");
            namespace.bringUpNodes();

            await().atMost(AWAIT_TIMEOUT)
                    .untilAsserted(() -> assertThat(
                                    namespace.lockCondition("payments", "Ready").getMessage())
                            .contains("a lock that clusters share", "Service refused"));
        }
        assertThat(List.of(get(Secret.class, LOCK_SECRET), get(Service.class, "mine"), get(Service.class, "payments")))
                .allMatch(object -> object.getMetadata().getOwnerReferences().isEmpty());
    }

    @Test
    void noNodeGetsARestoredVolumeAndBackupsLeaveOutItsOwn() {
        namespace.apply(CLAIM);
        try (TestReconcileLoops _ = TestReconcileLoops.start(server, namespace)) {
            namespace.createNodeSet("default", "{nodes: 1, storage: {size: 1Gi}}");

            namespace.awaitNodeSet("default", "Ready", "ObjectRefused");
            assertThat(namespace.nodeSetCondition("default", "Ready").getMessage())
                    .contains("data-holdfast-default-0-0 comes from a backup");
            assertThat(namespace.list(StatefulSet.class)).isEmpty();

            namespace.delete(CLAIM);
            // No controller removes the finalizer here.
            namespace
                    .list(PersistentVolumeClaim.class)
                    .forEach(claim -> server.client()
                            .resource(claim)
                            .patch(PatchContext.of(PatchType.JSON_MERGE), "{\"metadata\":{\"finalizers\":null}}"));
            namespace.bringUpNodes("default", 1);
            namespace.apply(CLAIM);
            Pod pod = namespace.outdatedPodOf("holdfast-default-0");
            pod.getMetadata().getLabels().putAll(Labels.ofNode("default", 0));
            server.client().resource(pod).create();

            await().atMost(AWAIT_TIMEOUT)
                    .until(() ->
                            Labels.isExcludedFromBackups(get(PersistentVolumeClaim.class, "data-holdfast-default-0-0"))
                                    && Labels.isExcludedFromBackups(get(Pod.class, "holdfast-default-0-0")));
            assertThat(get(StatefulSet.class, "holdfast-default-0").getSpec().toString())
                    .doesNotContain(Labels.EXCLUDE_FROM_BACKUP);
        }
    }

    /** It has other passwords, and its replacement would wait for the votes of the others. */
    @Test
    void aPodOfAnEarlierSetIsNotReady() {
        try (TestReconcileLoops _ = TestReconcileLoops.start(server, namespace)) {
            namespace.createNodeSet("default", "{}");
            await().atMost(AWAIT_TIMEOUT).until(() -> namespace.exists(StatefulSet.class, "holdfast-default-0"));
            server.client()
                    .resource(namespace.outdatedPodOf("holdfast-default-0"))
                    .create();

            namespace.makeOutdated("holdfast-default-0");

            await().atMost(AWAIT_TIMEOUT).until(() -> namespace.votingCondition("holdfast-default-0"), "False"::equals);
        }
    }

    private static void holdPayments(TestNamespace in) {
        in.createNodeSet("default", "{tls: Enabled}");
        in.createLock("payments", "{exposure: {service: {ports: [{port: 80}]}}}");
        in.bringUpNodes();
        in.awaitLock("payments", "Ready", "Ready");
        in.pods().create("app-1", "10.1.1.1", "payments");
        in.pods().reportHeld("app-1", "payments", 100);
        in.awaitHolder("payments", "app-1:100");
        assertThat(in.endpoints("payments")).containsExactly("10.1.1.1");
    }

    /** As a backup tool does, from a backup of a released version. */
    private void restore(Stream<HasMetadata> objects) {
        objects.forEach(object -> {
            // Some tools keep the owners, and the garbage collector may be late.
            List<OwnerReference> owners =
                    object instanceof PodDisruptionBudget ? object.getMetadata().getOwnerReferences() : List.of();
            object.setMetadata(new ObjectMetaBuilder()
                    .withName(object.getMetadata().getName())
                    .withNamespace(namespace.name())
                    .withOwnerReferences(owners)
                    .withAnnotations(object.getMetadata().getAnnotations())
                    .withLabels(object.getMetadata().getLabels())
                    .removeFromLabels(Labels.EXCLUDE_FROM_BACKUP)
                    .addToLabels(Map.of("velero.io/restore-name", "staging"))
                    .build());
            if (object instanceof Service service
                    && !"None".equals(service.getSpec().getClusterIP())) {
                service.getSpec().setClusterIP(null);
                service.getSpec().setClusterIPs(List.of());
            }
            if (object instanceof DistributedLock || object instanceof RedisNodeSet) {
                // With the manager that applies the test's changes.
                server.client().resource(object).serverSideApply();
            } else {
                server.client().resource(object).create();
            }
        });
    }

    private void restoreFile(String file) {
        namespace.apply("""
                apiVersion: v1
                kind: Secret
                metadata: {name: %s, labels: {%s}}
                stringData: {payments.json: '%s'}
                """.formatted(LOCK_SECRET, LOCK_LABELS, file));
    }

    private void awaitOwnersAndLabels() {
        await().atMost(AWAIT_TIMEOUT)
                .untilAsserted(() -> assertThat(owned(namespace))
                        .allMatch(Labels::isExcludedFromBackups)
                        .allMatch(object ->
                                object.getMetadata().getOwnerReferences().size() == 1)
                        .allMatch(object -> object.hasOwnerReferenceFor(namespace.lock("payments"))
                                || object.hasOwnerReferenceFor(namespace.nodeSet("default"))));
    }

    /** A changed spec of a StatefulSet would restart its node. */
    private List<Object> content() {
        return Stream.<Stream<?>>of(
                        owned(namespace).stream()
                                .map(object -> object.getMetadata().getUid()),
                        namespace.list(Secret.class).stream().map(Secret::getData),
                        namespace.list(StatefulSet.class).stream().map(StatefulSet::getSpec),
                        namespace.endpoints("payments").stream())
                .<Object>flatMap(part -> part)
                .toList();
    }

    private static List<HasMetadata> owned(TestNamespace in) {
        return OWNED.stream()
                .<HasMetadata>flatMap(kind -> in.list(kind).stream())
                // The user creates these, with the command of the status.
                .filter(object -> !object.getMetadata().getName().startsWith("holdfast-adopt-"))
                .toList();
    }

    private static String value(TestNamespace in, String secret, String key) {
        return SecretStore.decodedValue(requireNonNull(in.secret("holdfast-default-" + secret)), key);
    }

    private <T extends HasMetadata> T get(Class<T> kind, String name) {
        return server.client()
                .resources(kind)
                .inNamespace(namespace.name())
                .withName(name)
                .require();
    }
}

package dev.holdfast.operator;

import static dev.holdfast.operator.TestNamespace.AWAIT_TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;
import static org.awaitility.Awaitility.await;

import dev.holdfast.crds.DistributedLock;
import dev.holdfast.operator.api.SecretStore;
import dev.holdfast.operator.nodeset.ClusterRedis;
import dev.holdfast.operator.nodeset.redis.NodeClient;
import io.fabric8.kubernetes.api.model.HasMetadata;
import io.fabric8.kubernetes.api.model.Secret;
import io.fabric8.kubernetes.api.model.discovery.v1.EndpointSlice;
import io.fabric8.kubernetes.api.model.rbac.ClusterRole;
import io.fabric8.kubernetes.api.model.rbac.RoleBinding;
import io.fabric8.kubernetes.api.model.rbac.RoleBindingBuilder;
import io.fabric8.kubernetes.client.KubernetesClientException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The operator with exactly the rights that the chart gives it, on an API server that enforces them. */
@Tag("slice-operator")
@ExtendWith(RealApiServer.class)
class RightsTest {

    private static final int FORBIDDEN = 403;
    private static final String NO_OBJECT = "";

    /** Rights that the API server checks as part of another request. */
    private static final Map<RbacPermission, String> CHECKED_BY_THE_API_SERVER = Map.of(
            new RbacPermission("update", "holdfast.dev", "distributedlocks/finalizers"),
            "when an owner reference blocks the deletion of a lock",
            new RbacPermission("update", "holdfast.dev", "redisnodesets/finalizers"),
            "when an owner reference blocks the deletion of a node set",
            new RbacPermission("create", "discovery.k8s.io", "endpointslices/restricted"),
            "when OpenShift checks the addresses of an EndpointSlice",
            new RbacPermission("report", "holdfast.dev", "podconditions"),
            "when the role of sidecars is bound");

    @Test
    void theRightsForAllNamespacesAreEnough(ApiServer server) throws Exception {
        Chart chart = Chart.render();
        chart.install(server.client());
        try (Account account = new Account(server);
                ClusterRedis redis = new ClusterRedis(server.client(), Chart.NAMESPACE);
                OperatorApp replica =
                        new OperatorApp(Replicas.withClusterRedis(Set.of()), account.client(), nodes(redis))) {
            replica.start();
            await().atMost(AWAIT_TIMEOUT).until(() -> replica.notReadyReasons().isEmpty());
            Scenario.run(server, TestNamespace.create(server.client()), replica, redis);

            assertThat(account.calls()).noneMatch(call -> call.status() == FORBIDDEN);
        } finally {
            chart.uninstall(server.client());
        }
    }

    private static NodeClient nodes(ClusterRedis redis) {
        return new FakeNodes(_ -> "", Optional.of(redis.nodes()));
    }

    /** The API server does not reach the webhook here, so the lock has already what the webhook would add. */
    private static void askForOwnNodes(ApiServer server, TestNamespace namespace) throws Exception {
        server.kubectl("label", "namespace", namespace.name(), "holdfast.dev/nodes=own");
        // The policies see the label with a delay.
        await().atMost(AWAIT_TIMEOUT).ignoreExceptions().untilAsserted(() -> namespace.apply("""
                apiVersion: holdfast.dev/v1alpha1
                kind: DistributedLock
                metadata: {name: bound, labels: {holdfast.dev/nodes: own}}
                spec: {nodeSet: own}
                """));
        await().atMost(AWAIT_TIMEOUT).until(() -> namespace.nodeSet("own") != null);
    }

    private static void damageTheCertificate(ApiServer server) {
        server.client()
                .secrets()
                .inNamespace(Chart.NAMESPACE)
                .withName("holdfast-webhook-certificate")
                .unlock()
                .edit(secret -> {
                    secret.getData().put("tls.crt", "");
                    return secret;
                });
    }

    /** The rights of a Role or ClusterRole that no call in the namespace needed. */
    private static Set<RbacPermission> unused(Chart chart, String role, List<ApiCall> calls, String namespace) {
        Set<RbacPermission> rights = chart.rightsOf(role);
        calls.stream()
                .filter(call -> call.namespace().equals(namespace))
                .flatMap(RbacPermission::neededFor)
                .forEach(rights::remove);
        return rights;
    }

    @Test
    void theRightsForOneNamespaceAreEnoughAndNoneIsUnused(ApiServer server) throws Exception {
        TestNamespace watched = TestNamespace.create(server.client());
        TestNamespace other = TestNamespace.create(server.client());
        Chart chart = Chart.render(watched.name());
        chart.install(server.client());
        OperatorConfig config = Replicas.withClusterRedis(Set.of(watched.name()));
        try (Account account = new Account(server);
                ClusterRedis redis = new ClusterRedis(server.client(), Chart.NAMESPACE)) {
            try (OperatorApp first = new OperatorApp(config, account.client(), nodes(redis))) {
                first.start();
                await().atMost(AWAIT_TIMEOUT)
                        .until(() -> first.notReadyReasons().isEmpty());
            }
            damageTheCertificate(server);
            // A new leader looks for refused pods at once.
            RefusedWorkload.create(watched, "DaemonSet", "agent");
            RefusedWorkload.create(watched, "Job", "nightly");
            try (OperatorApp next = new OperatorApp(config, account.client(), nodes(redis))) {
                next.start();
                await().atMost(AWAIT_TIMEOUT).until(() -> next.notReadyReasons().isEmpty());
                other.createLock("elsewhere", "{}");
                Scenario.run(server, watched, next, redis);
                askForOwnNodes(server, watched);
            }

            assertThat(account.calls()).noneMatch(call -> call.status() == FORBIDDEN);
            assertThat(account.calls())
                    .extracting(ApiCall::namespace)
                    .containsOnly(watched.name(), Chart.NAMESPACE, "");
            assertThat(account.calls())
                    .filteredOn(call -> call.namespace().isEmpty())
                    .extracting(ApiCall::resource)
                    // Every account may read the API groups.
                    .containsOnly("mutatingwebhookconfigurations", "nodes", "persistentvolumes", NO_OBJECT);
            assertThat(unused(chart, "holdfast-operator", account.calls(), watched.name()))
                    .isEqualTo(CHECKED_BY_THE_API_SERVER.keySet());
            assertThat(unused(chart, "holdfast-operator-own", account.calls(), Chart.NAMESPACE))
                    .isEmpty();
            assertThat(unused(chart, "holdfast-operator-webhook", account.calls(), ""))
                    .isEmpty();
            assertThat(unused(chart, "holdfast-operator-machines", account.calls(), ""))
                    .isEmpty();
            assertThat(other.status("elsewhere")).isEmpty();
            for (Class<? extends HasMetadata> kind :
                    List.of(DistributedLock.class, Secret.class, EndpointSlice.class)) {
                assertThat(refusal(() -> account.client()
                                .resources(kind)
                                .inNamespace(other.name())
                                .list()))
                        .isEqualTo(FORBIDDEN);
            }
        } finally {
            chart.uninstall(server.client());
        }
    }

    /** Its deletion also deletes the chart's RoleBinding. */
    @Test
    void aDeletedNamespaceIsSkippedUntilItIsRecreated(ApiServer server) throws Exception {
        TestNamespace kept = TestNamespace.create(server.client());
        TestNamespace deleted = TestNamespace.create(server.client());
        Chart chart = Chart.render(kept.name(), deleted.name());
        chart.install(server.client());
        OperatorConfig config = Replicas.withClusterRedis(Set.of(kept.name(), deleted.name()));
        TestNamespace own = new TestNamespace(server.client(), Chart.NAMESPACE);
        try (Account account = new Account(server);
                ClusterRedis redis = new ClusterRedis(server.client(), Chart.NAMESPACE)) {
            try (OperatorApp first = new OperatorApp(config, account.client(), nodes(redis))) {
                first.start();
                await().atMost(AWAIT_TIMEOUT).until(() -> own.exists(Secret.class, "holdfast-cluster-nodes"));
                redis.start("holdfast-cluster-0");
                own.bringUpNodes("cluster", 1);
                deleted.createLockOnCluster("payments", "{leaseDuration: 1s}");
                deleted.awaitLock("payments", "Ready", "Ready");

                deleted.delete();
                await().atMost(AWAIT_TIMEOUT).until(() -> !users(own).contains(deleted.name()));
            }
            try (OperatorApp next = new OperatorApp(config, account.client(), nodes(redis))) {
                next.start();
                await().atMost(AWAIT_TIMEOUT).until(() -> next.notReadyReasons().isEmpty());
                kept.createLockOnCluster("payments", "{leaseDuration: 1s}");
                kept.awaitLock("payments", "Ready", "Ready");

                TestNamespace.create(server.client(), deleted.name());
                chart.ofKind(RoleBinding.class)
                        .forEach(binding -> server.client().resource(binding).serverSideApply());
                deleted.createLockOnCluster("payments", "{leaseDuration: 1s}");
                await().atMost(AWAIT_TIMEOUT.multipliedBy(2))
                        .untilAsserted(
                                () -> assertThat(deleted.status("payments")).isPresent());
                deleted.awaitLock("payments", "Ready", "Ready");
            }
        } finally {
            chart.uninstall(server.client());
        }
    }

    private static String users(TestNamespace own) {
        return SecretStore.decodedValue(Objects.requireNonNull(own.secret("holdfast-cluster-nodes")), "users.acl");
    }

    /** Then the chart gives no rights in its own namespace. */
    @Test
    void withoutTheClustersRedisTheOperatorWatchesOnlyNamespacesOfLocks(ApiServer server) throws Exception {
        TestNamespace watched = TestNamespace.create(server.client());
        Chart chart = Chart.render(Map.of("watchNamespaces[0]", watched.name(), "clusterNodeSet.enabled", "false"));
        chart.install(server.client());
        try (Account account = new Account(server);
                OperatorApp replica = new OperatorApp(
                        Replicas.config(Set.of(watched.name())), account.client(), new FakeNodes(_ -> ""))) {
            replica.start();
            watched.createLockOnCluster("payments", "{}");

            watched.awaitLock("payments", "Ready", "NodeSetMissing");
            assertThat(account.calls()).noneMatch(call -> call.status() == FORBIDDEN);
        } finally {
            chart.uninstall(server.client());
        }
    }

    /** A role of an older chart has only {@code list}. */
    @Test
    void withoutTheRightToWatchMachinesOnlyCordonsMoveNoLock(ApiServer server) throws Exception {
        TestNamespace watched = TestNamespace.create(server.client());
        Chart chart = Chart.render(Map.of("watchNamespaces[0]", watched.name(), "clusterNodeSet.enabled", "false"));
        chart.ofKind(ClusterRole.class).stream()
                .filter(role -> role.getMetadata().getName().equals("holdfast-operator-machines"))
                .forEach(role -> role.getRules().forEach(rule -> rule.getVerbs().remove("watch")));
        chart.install(server.client());
        try (Account account = new Account(server);
                OperatorApp replica = new OperatorApp(
                        Replicas.config(Set.of(watched.name())), account.client(), new FakeNodes(_ -> ""))) {
            replica.start();
            PlacedPods pods = new PlacedPods(watched);
            watched.createLock(PlacedPods.LOCK, "{prefer: [{zone: a}]}");
            pods.create("a", "a", Duration.ofHours(1));
            pods.create("c", "c", Duration.ofHours(1));
            watched.pods().reportHeld("c", PlacedPods.LOCK, 100);

            await().atMost(AWAIT_TIMEOUT).until(() -> pods.request("c").equals("100 a"));
            assertThat(account.calls())
                    .filteredOn(call -> call.status() == FORBIDDEN)
                    .extracting(ApiCall::resource)
                    .containsExactly("nodes");
        } finally {
            chart.uninstall(server.client());
        }
    }

    /** This proves that the exceptions are needed. An account can only bind rights that it has. */
    @ParameterizedTest
    @ValueSource(strings = {"distributedlocks/finalizers", "redisnodesets/finalizers", "pods/status", "podconditions"})
    void withoutARightThatTheApiServerChecksABindingIsRefused(String resource, ApiServer server) {
        TestNamespace namespace = TestNamespace.create(server.client());
        Chart whole = Chart.render();
        whole.install(server.client());
        try (Account account = new Account(server)) {
            namespace.createLock("payments", "{}");
            namespace.createNodeSet("default", "{}");
            HasMetadata owner =
                    resource.startsWith("redis") ? namespace.nodeSet("default") : namespace.lock("payments");
            assertThat(refusal(() -> bind(account, owner))).isZero();

            for (ClusterRole role : whole.ofKind(ClusterRole.class)) {
                if (role.getMetadata().getName().equals("holdfast-operator")) {
                    role.getRules().forEach(rule -> rule.getResources().remove(resource));
                    role.getRules().removeIf(rule -> rule.getResources().isEmpty());
                    server.client().resource(role).update();
                }
            }

            await().atMost(AWAIT_TIMEOUT).until(() -> refusal(() -> bind(account, owner)) == FORBIDDEN);
        } finally {
            whole.uninstall(server.client());
        }
    }

    private static void bind(Account account, HasMetadata owner) {
        account.client().resource(binding(owner)).dryRun().create();
    }

    private static RoleBinding binding(HasMetadata owner) {
        return new RoleBindingBuilder()
                .withNewMetadata()
                .withName("binding")
                .withNamespace(owner.getMetadata().getNamespace())
                .addNewOwnerReference()
                .withApiVersion(owner.getApiVersion())
                .withKind(owner.getKind())
                .withName(owner.getMetadata().getName())
                .withUid(owner.getMetadata().getUid())
                .withBlockOwnerDeletion(true)
                .endOwnerReference()
                .endMetadata()
                .withNewRoleRef("rbac.authorization.k8s.io", "ClusterRole", "holdfast-sidecar")
                .addNewSubject(
                        "", "ServiceAccount", "default", owner.getMetadata().getNamespace())
                .build();
    }

    private static int refusal(Runnable call) {
        KubernetesClientException refusal = catchThrowableOfType(KubernetesClientException.class, call::run);
        return refusal == null ? 0 : refusal.getCode();
    }
}

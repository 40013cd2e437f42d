package dev.holdfast.operator;

import static dev.holdfast.operator.TestNamespace.AWAIT_TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.api.model.admissionregistration.v1.MutatingWebhookConfiguration;
import io.fabric8.kubernetes.api.model.admissionregistration.v1.ValidatingAdmissionPolicy;
import io.fabric8.kubernetes.api.model.admissionregistration.v1.ValidatingAdmissionPolicyBinding;
import io.fabric8.kubernetes.api.model.admissionregistration.v1.ValidationBuilder;
import io.fabric8.kubernetes.api.model.rbac.ClusterRole;
import io.fabric8.kubernetes.api.model.rbac.ClusterRoleBinding;
import io.fabric8.kubernetes.api.model.rbac.RoleBinding;
import io.fabric8.kubernetes.api.model.rbac.Subject;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestInstance.Lifecycle;
import org.junit.jupiter.api.extension.ExtendWith;

/**
 * The chart changes nothing for workloads that do not use Holdfast. Here its policies refuse everything that they
 * match, and its webhook always fails. So a workload that any of them matches is refused.
 */
@Tag("slice-webhook")
@ExtendWith(RealApiServer.class)
@TestInstance(Lifecycle.PER_CLASS)
class ForeignWorkloadsTest {

    /** Calico's CNI plugin and the sidecars of Oracle's MySQL Operator patch pods/status. Platforms have all rights. */
    private static final String ACCOUNTS = """
            apiVersion: v1
            kind: ServiceAccount
            metadata: {name: calico-cni-plugin}
            ---
            apiVersion: rbac.authorization.k8s.io/v1
            kind: Role
            metadata: {name: calico-cni-plugin}
            rules:
              - {apiGroups: [""], resources: [pods/status], verbs: [patch]}
            ---
            apiVersion: rbac.authorization.k8s.io/v1
            kind: RoleBinding
            metadata: {name: calico-cni-plugin}
            roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: calico-cni-plugin}
            subjects: [{kind: ServiceAccount, name: calico-cni-plugin}]
            ---
            apiVersion: v1
            kind: ServiceAccount
            metadata: {name: mysql-sidecar}
            ---
            apiVersion: rbac.authorization.k8s.io/v1
            kind: Role
            metadata: {name: mysql-sidecar}
            rules:
              - {apiGroups: [""], resources: [pods/status], verbs: [patch]}
            ---
            apiVersion: rbac.authorization.k8s.io/v1
            kind: RoleBinding
            metadata: {name: mysql-sidecar}
            roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: mysql-sidecar}
            subjects: [{kind: ServiceAccount, name: mysql-sidecar}]
            ---
            apiVersion: v1
            kind: ServiceAccount
            metadata: {name: platform}
            ---
            apiVersion: rbac.authorization.k8s.io/v1
            kind: RoleBinding
            metadata: {name: platform}
            roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: cluster-admin}
            subjects: [{kind: ServiceAccount, name: platform}]
            """;

    private static final String WORKLOADS = """
            apiVersion: v1
            kind: Pod
            metadata:
              name: mysql-0
              labels: {app: mysql, holdfast: db, holdfast.io/team: db, holdfast.example.com/locks: rows}
              annotations: {sidecar.istio.io/inject: "true", example.com/start: WhenHeld}
            spec:
              serviceAccountName: mysql-sidecar
              readinessGates: [{conditionType: mysql.oracle.com/configured}]
              containers: [{name: mysql, image: mysql}]
              volumes: [{name: holdfast, emptyDir: {}}]
            ---
            apiVersion: apps/v1
            kind: Deployment
            metadata: {name: web}
            spec:
              replicas: 3
              selector: {matchLabels: {app: web}}
              template:
                metadata: {labels: {app: web}}
                spec:
                  containers: [{name: web, image: web}]
            ---
            apiVersion: apps/v1
            kind: StatefulSet
            metadata: {name: database}
            spec:
              replicas: 3
              serviceName: database
              selector: {matchLabels: {app: database}}
              template:
                metadata: {labels: {app: database}}
                spec:
                  containers: [{name: database, image: database}]
            ---
            apiVersion: batch/v1
            kind: Job
            metadata: {name: report}
            spec:
              template:
                spec:
                  restartPolicy: Never
                  containers: [{name: report, image: report}]
            ---
            apiVersion: v1
            kind: Service
            metadata: {name: payments}
            spec:
              selector: {app: web}
              ports: [{port: 80}]
            """;

    private final ApiServer server;
    private final Chart chart = Chart.render(Map.of("webhook.failurePolicy", "Fail"));
    private final TestNamespace namespace;

    ForeignWorkloadsTest(ApiServer server) {
        this.server = server;
        this.namespace = TestNamespace.create(server.client());
    }

    @BeforeAll
    void installChartThatRefusesAllItMatches() {
        chart.ofKind(ValidatingAdmissionPolicy.class).forEach(policy -> {
            policy.getSpec().setFailurePolicy("Fail");
            policy.getSpec()
                    .setValidations(List.of(new ValidationBuilder()
                            .withExpression("false")
                            .withMessage("matched by " + policy.getMetadata().getName())
                            .build()));
        });
        chart.ofKind(ValidatingAdmissionPolicyBinding.class)
                .forEach(binding -> binding.getSpec().setValidationActions(List.of("Deny")));
        chart.ofKind(MutatingWebhookConfiguration.class)
                .getFirst()
                .getWebhooks()
                .getFirst()
                .setTimeoutSeconds(1);
        chart.install(server.client());
        namespace.createLock("payments", "{exposure: {readinessGate: Holder}}");
        namespace.apply(ACCOUNTS);
        // The API server loads them with a delay.
        await().atMost(AWAIT_TIMEOUT)
                .untilAsserted(() -> assertThatThrownBy(() -> namespace.apply(optedInPod()))
                        .hasMessageContaining("inject.holdfast.dev"));
        for (String workload : List.of("Deployment", "StatefulSet")) {
            await().atMost(AWAIT_TIMEOUT)
                    .untilAsserted(() -> assertThatThrownBy(() -> namespace.apply(optedIn(workload)))
                            .hasMessageContaining("matched by holdfast-"));
        }
    }

    /** A new name each time, because the webhook only reviews creation. */
    private static String optedInPod() {
        return """
                apiVersion: v1
                kind: Pod
                metadata:
                  name: opted-in-%d
                  labels: {holdfast.dev/inject: "true"}
                  annotations: {holdfast.dev/locks: payments}
                spec:
                  containers: [{name: app, image: app}]
                """.formatted(System.nanoTime());
    }

    private static String optedIn(String kind) {
        return """
                apiVersion: apps/v1
                kind: %s
                metadata: {name: opted-in-%d}
                spec:
                  selector: {matchLabels: {app: opted-in}}
                  template:
                    metadata:
                      labels: {app: opted-in, holdfast.dev/inject: "true"}
                      annotations: {holdfast.dev/locks: payments}
                    spec:
                      containers: [{name: app, image: app}]
                """.formatted(kind, System.nanoTime());
    }

    @AfterAll
    void uninstall() {
        chart.uninstall(server.client());
        // The API server still refuses workloads for a while, which would fail the next test class.
        await().atMost(AWAIT_TIMEOUT).ignoreExceptions().untilAsserted(() -> namespace.apply(optedIn("Deployment")));
    }

    @Test
    void workloadsAreAppliedChangedAndDeleted() {
        namespace.apply(WORKLOADS);
        namespace.apply(WORKLOADS.replace("replicas: 3", "replicas: 2"));
        namespace.delete(WORKLOADS);
    }

    /** Calico writes a pod's address before the pod starts, with a token that is bound to no pod. */
    @Test
    void aCniPluginAnnotatesPodsOfItsNamespace() {
        create("kube-controllers", "default");
        try (PodStatusWriter calico = new PodStatusWriter(server, namespace.name(), "calico-cni-plugin", null)) {
            assertThat(calico.patch(
                                    "kube-controllers",
                                    "{\"metadata\":{\"annotations\":{\"cni.projectcalico.org/podIP\":\"10.1.1.1/32\"}}}")
                            .code())
                    .isEqualTo(200);
        }
    }

    /** The MySQL Operator's sidecar sets the readiness gate of its pod. */
    @Test
    void aSidecarOfAnotherProductSetsItsOwnGate() {
        Pod pod = create("mysql-1", "mysql-sidecar");
        try (PodStatusWriter sidecar = new PodStatusWriter(server, namespace.name(), "mysql-sidecar", pod)) {
            assertThat(sidecar.patch("mysql-1", """
                            {"status":{"conditions":[{"type":"mysql.oracle.com/configured","status":"True"}]}}""").code()).isEqualTo(200);
        }
    }

    /** All rights include the one by which the policy recognizes sidecars. */
    @Test
    void anAccountWithAllRightsKeepsThem() {
        create("anything", "default");
        try (PodStatusWriter platform = new PodStatusWriter(server, namespace.name(), "platform", null)) {
            assertThat(platform.patch("anything", "{\"status\":{\"message\":\"hello\"}}")
                            .code())
                    .isEqualTo(200);
        }
    }

    @Test
    void othersGetOnlyTheRightToReadHoldfastsResources() {
        assertThat(chart.ofKind(ClusterRole.class))
                .filteredOn(role -> role.getMetadata().getLabels().keySet().stream()
                        .anyMatch(label -> label.startsWith("rbac.authorization.k8s.io/aggregate-to-")))
                .flatMap(ClusterRole::getRules)
                .singleElement()
                .satisfies(rule -> {
                    assertThat(rule.getApiGroups()).containsExactly("holdfast.dev");
                    assertThat(rule.getResources()).containsExactly("distributedlocks", "redisnodesets");
                    assertThat(rule.getVerbs()).containsExactly("get", "list", "watch");
                });
        assertThat(Stream.concat(
                                chart.ofKind(ClusterRoleBinding.class).stream().map(ClusterRoleBinding::getSubjects),
                                chart.ofKind(RoleBinding.class).stream().map(RoleBinding::getSubjects))
                        .flatMap(List::stream)
                        .map(Subject::getNamespace))
                .isNotEmpty()
                .containsOnly(Chart.NAMESPACE);
        assertThat(chart.ofKind(MutatingWebhookConfiguration.class)).hasSize(1);
    }

    private Pod create(String name, String account) {
        namespace.apply("""
                apiVersion: v1
                kind: Pod
                metadata: {name: %s}
                spec:
                  serviceAccountName: %s
                  containers: [{name: app, image: app}]
                """.formatted(name, account));
        return server.client()
                .pods()
                .inNamespace(namespace.name())
                .withName(name)
                .get();
    }
}

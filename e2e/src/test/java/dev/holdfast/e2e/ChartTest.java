package dev.holdfast.e2e;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonNode;
import com.marcnuri.helm.Helm;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests the rendered chart. Needs no cluster. */
class ChartTest {

    private static final String OWN = "holdfast-system";

    @Test
    void viewersMayReadLocksAndNodeSets() {
        JsonNode role = RenderedChart.chart().manifest("ClusterRole", "holdfast-view");

        assertThat(role.at("/metadata/labels")
                        .path("rbac.authorization.k8s.io/aggregate-to-view")
                        .asText())
                .isEqualTo("true");
        assertThat(role.at("/rules"))
                .containsExactlyElementsOf(
                        Manifests.read(
                                "{apiGroups: [holdfast.dev], resources: [distributedlocks, redisnodesets], verbs: [get, list, watch]}"));
        assertThat(RenderedChart.chart("viewRole.enabled", "false").names("ClusterRole"))
                .doesNotContain("holdfast-view");
    }

    @Test
    void passesStrictLint() {
        var lint = new Helm(Project.CHART).lint().strict().call();

        assertThat(lint.isFailed()).as("%s", lint.getMessages()).isFalse();
    }

    @Test
    void hasTheVersionOfTheProject() throws IOException {
        var chart = Manifests.read(Files.readString(Project.CHART.resolve("Chart.yaml")))
                .getFirst();

        assertThat(chart.at("/version").asText()).isEqualTo(Project.VERSION);
        assertThat(chart.at("/appVersion").asText()).isEqualTo(Project.VERSION);
    }

    @Test
    void containsTheCrds() throws IOException {
        var carried = Project.CHART.resolve("files/crds");
        var names = yamlFiles(Project.CRDS);

        assertThat(yamlFiles(carried)).as("refresh: cp crds/*.yml %s", carried).isEqualTo(names);
        for (Path name : names) {
            assertThat(carried.resolve(name)).hasSameTextualContentAs(Project.CRDS.resolve(name));
        }
    }

    @Test
    void uninstallKeepsTheCrds() {
        var manifests = RenderedChart.chart();

        assertThat(manifests.ofKind("CustomResourceDefinition"))
                .allSatisfy(crd -> assertThat(crd.at("/metadata/annotations/helm.sh~1resource-policy")
                                .asText())
                        .isEqualTo("keep"));
        assertThat(RenderedChart.chart("crds.enabled", "false").ofKind("CustomResourceDefinition"))
                .isEmpty();
    }

    @Test
    void passesImagesAndNamespacesToTheOperator() {
        var values = RenderedChart.chart(
                "operator.image.repository", "registry.example/operator",
                "operator.image.digest", "sha256:" + "0".repeat(64),
                "sidecar.image.tag", "1.2.3",
                "watchNamespaces[0]", "a",
                "watchNamespaces[1]", "b");
        var container = values.manifest("Deployment", "holdfast-operator").at("/spec/template/spec/containers/0");

        assertThat(container.at("/image").asText()).isEqualTo("registry.example/operator@sha256:" + "0".repeat(64));
        assertThat(environment(container, "HOLDFAST_SIDECAR_IMAGE")).isEqualTo("ghcr.io/holdfast-dev/sidecar:1.2.3");
        assertThat(environment(container, "HOLDFAST_WATCH_NAMESPACES")).isEqualTo("a,b");
    }

    @Test
    void meetsPodSecurityRestricted() {
        var pod = RenderedChart.chart()
                .manifest("Deployment", "holdfast-operator")
                .at("/spec/template/spec");
        var container = pod.at("/containers/0/securityContext");

        assertThat(pod.at("/securityContext/runAsNonRoot").asBoolean()).isTrue();
        assertThat(pod.at("/securityContext/seccompProfile/type").asText()).isEqualTo("RuntimeDefault");
        assertThat(container.at("/allowPrivilegeEscalation").asBoolean(true)).isFalse();
        assertThat(container.at("/readOnlyRootFilesystem").asBoolean()).isTrue();
        assertThat(container.at("/capabilities/drop/0").asText()).isEqualTo("ALL");
    }

    /** {@code kubectl drain} and cluster-autoscaler refuse a machine with a pod that has an emptyDir. */
    @Test
    void operatorRunsOnLinuxAndBlocksNoDrain() {
        var pod = RenderedChart.chart("operator.nodeSelector.disk", "ssd")
                .manifest("Deployment", "holdfast-operator")
                .at("/spec/template");

        assertThat(pod.at("/spec/nodeSelector"))
                .isEqualTo(Kube.json("{\"disk\":\"ssd\",\"kubernetes.io/os\":\"linux\"}"));
        assertThat(pod.findValues("emptyDir")).isEmpty();
    }

    @Test
    void limitsPermissionsToWatchedNamespaces() {
        var everywhere = RenderedChart.chart();
        var watched = RenderedChart.chart("watchNamespaces[0]", "a");

        assertThat(everywhere.names("ClusterRoleBinding")).contains("holdfast-operator");
        assertThat(watched.names("ClusterRoleBinding"))
                .containsExactlyInAnyOrder(
                        "holdfast-operator-machines", "holdfast-operator-namespaces", "holdfast-operator-webhook");
        assertThat(watched.manifest("ClusterRole", "holdfast-operator-namespaces")
                        .at("/rules"))
                .singleElement()
                .asString()
                .contains("\"resourceNames\":[\"a\"]", "\"verbs\":[\"get\"]");
        // The operator needs permissions in the watched namespace, and in its own, which has the cluster's Redis.
        assertThat(watched.names("RoleBinding"))
                .containsExactlyInAnyOrder("holdfast-operator", "holdfast-operator", "holdfast-operator-own");
        assertThat(watched.manifest("MutatingWebhookConfiguration", "holdfast")
                        .at("/webhooks/0/namespaceSelector/matchExpressions/1/values/0")
                        .asText())
                .isEqualTo("a");
    }

    @Test
    void rolesHaveNoWildcardsAndCannotEscalate() {
        var roles = Stream.concat(
                        RenderedChart.chart().ofKind("ClusterRole").stream(),
                        RenderedChart.chart().ofKind("Role").stream())
                .toList();

        assertThat(roles)
                .isNotEmpty()
                .allSatisfy(role -> assertThat(role.toString())
                        .doesNotContain("\"*\"", "\"bind\"", "\"escalate\"", "\"impersonate\""));
        assertThat(RenderedChart.chart()
                        .manifest("ClusterRole", "holdfast-sidecar")
                        .at("/rules")
                        .toString())
                .isEqualTo(
                        "[{\"apiGroups\":[\"\"],\"resources\":[\"pods/status\"],\"verbs\":[\"patch\"]},"
                                + "{\"apiGroups\":[\"holdfast.dev\"],\"resources\":[\"podconditions\"],\"verbs\":[\"report\"]}]");
    }

    @Test
    void neverInjectsIntoItsOwnNamespace() {
        var webhook = RenderedChart.chart()
                .manifest("MutatingWebhookConfiguration", "holdfast")
                .at("/webhooks/0");

        assertThat(webhook.at("/namespaceSelector/matchExpressions/0/values").toString())
                .isEqualTo("[\"kube-system\",\"kube-node-lease\",\"" + OWN + "\"]");
        assertThat(webhook.at("/failurePolicy").asText()).isEqualTo("Ignore");
        assertThat(webhook.at("/objectSelector/matchLabels/holdfast.dev~1inject")
                        .asText())
                .isEqualTo("true");
    }

    @Test
    void singleReplicaHasNoDisruptionBudget() {
        assertThat(RenderedChart.chart().names("PodDisruptionBudget")).containsExactly("holdfast-operator");
        assertThat(RenderedChart.chart("operator.replicas", "1").names("PodDisruptionBudget"))
                .isEmpty();
    }

    @Test
    void networkPolicyAllowsThePortsOfTheOperator() {
        assertThat(RenderedChart.chart().names("NetworkPolicy")).isEmpty();

        var policy = RenderedChart.chart("operator.networkPolicy.enabled", "true")
                .manifest("NetworkPolicy", "holdfast-operator");
        var operator = RenderedChart.chart().manifest("Deployment", "holdfast-operator");

        assertThat(policy.at("/spec/podSelector/matchLabels")).isEqualTo(operator.at("/spec/selector/matchLabels"));
        assertThat(policy.at("/spec/ingress/1").has("from")).isFalse();
        var ports = operator.at("/spec/template/spec/containers/0/ports").findValuesAsText("name");
        assertThat(policy.at("/spec/ingress").findValuesAsText("port")).isEqualTo(ports);
    }

    @Test
    void policiesCanBeSwitchedOff() {
        var manifests = RenderedChart.chart(
                "policies.ownCondition.enabled", "false",
                "policies.injected.enabled", "false",
                "webhook.failurePolicy", "Fail",
                "policies.rolloutWarnings.enabled", "false",
                "policies.readableCredentials.enabled", "false");

        assertThat(manifests.names("ValidatingAdmissionPolicy")).isEmpty();
        assertThat(manifests.names("ValidatingAdmissionPolicyBinding")).isEmpty();
        assertThat(manifests.names("ValidatingWebhookConfiguration")).isEmpty();
    }

    @Test
    void passesSettingsOfSidecarsAndNodesToTheOperator() {
        JsonNode container = RenderedChart.chart(
                        "sidecar.resources.limits.cpu", "200m",
                        "clusterNodeSet.image", "registry.example/valkey:8",
                        "clusterNodeSet.imagePullSecrets[0].name", "registry")
                .manifest("Deployment", "holdfast-operator")
                .at("/spec/template/spec/containers/0");

        assertThat(Kube.json(environment(container, "HOLDFAST_SIDECAR_RESOURCES")))
                .isEqualTo(Kube.json("{\"requests\":{\"cpu\":\"10m\",\"memory\":\"48Mi\"},"
                        + "\"limits\":{\"cpu\":\"200m\",\"memory\":\"160Mi\"}}"));
        assertThat(Kube.json(environment(container, "HOLDFAST_CLUSTER_NODE_SET")))
                .isEqualTo(Kube.json("{\"nodes\":3,\"pods\":1000,\"image\":\"registry.example/valkey:8\","
                        + "\"imagePullSecrets\":[{\"name\":\"registry\"}],"
                        + "\"podLabels\":{},\"podAnnotations\":{},\"podDisruptionBudget\":true}"));
    }

    /** The value is absent after {@code helm upgrade --reuse-values} from an older chart. */
    @ParameterizedTest
    @CsvSource({"true, true", "null, true", "false, false"})
    void sidecarsResumeUnlessItIsSwitchedOff(String value, String variable) {
        JsonNode container = RenderedChart.chart("sidecar.resume", value)
                .manifest("Deployment", "holdfast-operator")
                .at("/spec/template/spec/containers/0");

        assertThat(environment(container, "HOLDFAST_SIDECAR_RESUME")).isEqualTo(variable);
    }

    @ParameterizedTest
    @CsvSource({"true", "false"})
    void trustInWallClocksIsASettingOfTheOperatorAndNoFieldOfTheSet(String value) {
        JsonNode container = RenderedChart.chart("clusterNodeSet.trustWallClocks", value)
                .manifest("Deployment", "holdfast-operator")
                .at("/spec/template/spec/containers/0");

        assertThat(environment(container, "HOLDFAST_TRUST_WALL_CLOCKS")).isEqualTo(value);
        assertThat(environment(container, "HOLDFAST_CLUSTER_NODE_SET")).doesNotContain("trustWallClocks");
    }

    /** After {@code helm upgrade --reuse-values} from an older chart, the value is 10m. */
    @ParameterizedTest
    @CsvSource({"'', true, 10m", "auto, true, 10m", "10m, false, 10m", "0, false, 0", "null, false, ''"})
    void anAmountOfCpuForSidecarsSwitchesTheAutomaticRequestOff(String value, String autoCpu, String request) {
        JsonNode container = RenderedChart.chart("sidecar.resources.requests.cpu", value)
                .manifest("Deployment", "holdfast-operator")
                .at("/spec/template/spec/containers/0");

        assertThat(environment(container, "HOLDFAST_SIDECAR_AUTO_CPU")).isEqualTo(autoCpu);
        assertThat(Kube.json(environment(container, "HOLDFAST_SIDECAR_RESOURCES"))
                        .at("/requests/cpu")
                        .asText())
                .isEqualTo(request);
    }

    /** Helm has no other way to remove the default requests and limits. */
    @Test
    void sidecarsCanHaveNoRequestsAndLimits() {
        JsonNode container = RenderedChart.chart("sidecar.resources", "null")
                .manifest("Deployment", "holdfast-operator")
                .at("/spec/template/spec/containers/0");

        assertThat(environment(container, "HOLDFAST_SIDECAR_RESOURCES")).isEqualTo("{}");
    }

    /** A parent chart sets this value if it uses Holdfast as an optional dependency. */
    @Test
    void acceptsTheConditionOfAParentChart() {
        assertThat(RenderedChart.chart("enabled", "true").names("Deployment")).contains("holdfast-operator");
    }

    @ParameterizedTest
    @CsvSource({
        "operator.replica, 3, replica",
        "operator.replicas, 0, replicas",
        "operator.replicas, many, replicas",
        "operator.image.pullPolicy, Sometimes, pullPolicy",
        "operator.image.repository, registry.example/operator:1.2.3, repository",
        "operator.image.repository, '', repository",
        "operator.image.tag, a tag, tag",
        "operator.logLevel, LOUD, logLevel",
        "operator.resources.limits.memory, 128 MB, memory",
        "operator.resources.limit.memory, 128Mi, limit",
        "operator.podDisruptionBudget, maybe, podDisruptionBudget",
        "operator.networkPolicy.enable, true, enable",
        "operator.networkPolicy.metricsFrom[0].podSelektor, a, podSelektor",
        "operator.networkPolicy.extraEgress[0].from, a, from",
        "operator.priorityClassName, Very High, priorityClassName",
        "operator.tolerations[0].effect, Never, effect",
        "operator.tolerations[0].kee, a, kee",
        "operator.affinity.podAfinity.a, b, podAfinity",
        "operator.topologySpreadConstraints[0].maxSkew, 1, topologyKey",
        "operator.podLabels.app\\.kubernetes\\.io/name, mine, app.kubernetes.io/name",
        "imagePullSecrets[0], A Secret, imagePullSecrets",
        "crds.enabled, perhaps, enabled",
        "crds.install, true, install",
        "webhook.timeoutSeconds, 0, timeoutSeconds",
        "webhook.timeoutSeconds, 31, timeoutSeconds",
        "policies.injected.enable, false, enable",
        "sidecar.image.digest, sha256:12, digest",
        "operator.secretPropagationTimeout, soon, secretPropagationTimeout",
        "webhook.failurePolicy, Retry, failurePolicy",
        "webhook.certificate.source, certmanager, source",
        "webhook.certificate.issuerRef.name, corporate, issuerRef",
        "webhook.certificate.certManager.issuer, corporate, issuer",
        "webhook.certificate.certManager.issuerRef.name, Not A Name, name",
        "webhook.certificate.certManager.issuerRef.kind, issuer, kind",
        "webhook.certificate.certManager.duration, 30d, duration",
        "webhook.certificate.secret.name, Mine, name",
        "webhook.certificate.secret.caBundle, TUlJQi4u, caBundle",
        "watchNamespaces[0], Not_A_Name, watchNamespaces",
        "sidecar.resources.limits.memory, 160 MB, memory",
        "sidecar.resources.memory, 160Mi, memory",
        "clusterNodeSet.tls, perhaps, tls",
        "clusterNodeSet.nodes, 2, nodes",
        "clusterNodeSet.imagePullSecrets[0].secret, registry, imagePullSecrets",
        "clusterNodeSet.maxLeaseDuration, long, maxLeaseDuration",
        "policies.injected.enabled, false, set webhook.failurePolicy to Fail",
        "watchNamespaces[0], holdfast-system, the release's own namespace",
        "nonsense, 1, nonsense",
    })
    void refusesAnInvalidValue(String name, String value, String named) {
        assertThatThrownBy(() -> RenderedChart.chart(name, value)).hasMessageContaining(named);
    }

    private static String environment(JsonNode container, String name) {
        for (JsonNode variable : container.at("/env")) {
            if (variable.at("/name").asText().equals(name)) {
                return variable.at("/value").asText();
            }
        }
        return "(no " + name + ")";
    }

    private static List<Path> yamlFiles(Path folder) throws IOException {
        try (var files = Files.list(folder)) {
            return files.map(Path::getFileName)
                    .filter(file -> file.toString().endsWith(".yml"))
                    .sorted()
                    .toList();
        }
    }
}

package dev.holdfast.e2e;

import static dev.holdfast.e2e.ValueChange.ignored;

import dev.holdfast.e2e.ValueChange.Batch;
import dev.holdfast.e2e.ValueChange.Result;
import java.util.List;
import java.util.function.Function;
import java.util.stream.Stream;

/** The test table that changes each value of the Helm chart, in the order of the upgrades. */
final class ValueChanges {

    private static final String DIGEST = "sha256:" + "1".repeat(64);
    private static final String NODE_SELECTOR = "{" + RunningChart.NODE_LABEL + ": all}";
    private static final String CONTAINER_POINTER = "/spec/containers/0";
    private static final String SIDECAR_POINTER = "/spec/initContainers/0";
    private static final String OPERATOR = "holdfast-operator";
    private static final String MISSING = "NotFound";

    private ValueChanges() {}

    static List<Batch> batches() {
        return List.of(
                new Batch(
                        "most values",
                        Result.KEPT,
                        Stream.of(general(), operator(), sidecar(), policies(), monitoring(), legacyValueNames())
                                .flatMap(List::stream)
                                .toList()),
                new Batch("the cluster's Redis, and values that override others", Result.KEPT, overriding()),
                new Batch(
                        "older names of what the cluster's Redis cannot take", Result.REVERTED, rejectedLegacyValues()),
                new Batch("an own certificate, on the host's network", Result.REVERTED, network()),
                new Batch(
                        "no Redis for the cluster",
                        Result.REVERTED,
                        List.of(fault("clusterNodeSet.enabled", "false", "clusterNodeSet.enabled is false"))),
                new Batch("an image that does not exist", Result.STUCK, missingImage()),
                new Batch("a digest that does not exist, and cert-manager", Result.STUCK, certManager()),
                new Batch("what the cluster's Redis cannot take", Result.REVERTED, refused()));
    }

    private static List<ValueChange> general() {
        return List.of(
                ignored("enabled", "true"),
                ignored("global", "{team: platform}"),
                row("crds.enabled", "false", RunningChart::crdOwnership, "kept outside the release"),
                row("viewRole.enabled", "false", RunningChart::viewerListsLocks, "Forbidden"),
                row(
                        "watchNamespaces",
                        RunningChart.WATCHED_NAMESPACES.toString(),
                        RunningChart::droppedNamespace,
                        "refused, and check names watchNamespaces"),
                row("clusterName", "ams", RunningChart::sharedSet, "this cluster's name ams is not in"),
                row("imagePullSecrets", "[for-operator]", operatorPods("/spec/imagePullSecrets"), "for-operator"),
                row("commonLabels", "{common: label}", object("service", "holdfast-webhook"), "\"common\":\"label\""),
                row("webhook.timeoutSeconds", "17", webhooks("/timeoutSeconds"), "17"));
    }

    private static List<ValueChange> operator() {
        String pods = "{labelSelector: {matchLabels: {app: none}}, topologyKey: kubernetes.io/hostname}";
        String preferred = "{preferredDuringSchedulingIgnoredDuringExecution: [{weight: %d, %s}]}";
        String nodes = "preference: {matchExpressions: [{key: a, operator: Exists}]}";
        var affinity = operatorPods("/spec/affinity");
        var networkPolicy = object("networkpolicy", OPERATOR);
        return List.of(
                row(
                        "operator.image.pullPolicy",
                        "Never",
                        operatorPods(CONTAINER_POINTER + "/imagePullPolicy"),
                        "Never"),
                row("operator.logLevel", "WARN", RunningChart::operatorLogLevels, "no INFO"),
                row("operator.resources.requests", "{cpu: 51m}", operatorPods(CONTAINER_POINTER + "/resources"), "51m"),
                row(
                        "operator.resources.limits",
                        "{memory: 400Mi}",
                        operatorPods(CONTAINER_POINTER + "/resources"),
                        "400Mi"),
                row("operator.podDisruptionBudget", "false", object("pdb", OPERATOR), MISSING),
                row("operator.priorityClassName", RunningChart.PRIORITY_CLASS, operatorPods("/spec/priority"), "1234"),
                row(
                        "operator.nodeSelector",
                        NODE_SELECTOR,
                        operatorPods("/spec/nodeSelector"),
                        RunningChart.NODE_LABEL),
                row("operator.tolerations", toleration("own"), operatorPods("/spec/tolerations"), "\"own\""),
                row("operator.affinity.nodeAffinity", preferred.formatted(71, nodes), affinity, "71"),
                row(
                        "operator.affinity.podAffinity",
                        preferred.formatted(72, "podAffinityTerm: " + pods),
                        affinity,
                        "72"),
                row(
                        "operator.affinity.podAntiAffinity",
                        preferred.formatted(73, "podAffinityTerm: " + pods),
                        affinity,
                        "73"),
                row(
                        "operator.topologySpreadConstraints",
                        "[{maxSkew: 7, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: ScheduleAnyway}]",
                        operatorPods("/spec/topologySpreadConstraints"),
                        "\"maxSkew\":7"),
                row("operator.podLabels", "{own: label}", operatorPods("/metadata/labels/own"), "label"),
                row("operator.podAnnotations", "{own: note}", operatorPods("/metadata/annotations/own"), "note"),
                row("operator.extraEnv", "[{name: TZ, value: UTC}]", operatorVariable("TZ"), "UTC"),
                row("operator.networkPolicy.enabled", "true", networkPolicy, "policyTypes"),
                row("operator.networkPolicy.metricsFrom", "[{ipBlock: {cidr: 0.0.0.0/0}}]", networkPolicy, "0.0.0.0/0"),
                row("operator.networkPolicy.extraEgress", "[{ports: [{port: 16443}]}]", networkPolicy, ":16443"));
    }

    private static List<ValueChange> sidecar() {
        var image = newPod(SIDECAR_POINTER + "/image");
        return List.of(
                row("sidecar.image.repository", "registry.invalid/sidecar", image, "registry.invalid/sidecar:"),
                row("sidecar.image.tag", "other", image, ":other"),
                row("sidecar.image.pullPolicy", "Never", newPod(SIDECAR_POINTER + "/imagePullPolicy"), "Never"),
                row("sidecar.imagePullSecrets", "[for-sidecar]", newPod("/spec/imagePullSecrets"), "for-sidecar"),
                // Only an upgrade from another version reads it; see OlderVersionsTest.
                ignored("sidecar.compatibleImages", "[registry.invalid/sidecar:other]"),
                row("sidecar.logLevel", "ERROR", newPod(SIDECAR_POINTER + "/env"), "ERROR"),
                row("sidecar.resume", "false", without("HOLDFAST_SHARED_MEMORY", newPod(SIDECAR_POINTER)), "lacks"),
                row("sidecar.resources.requests", "{cpu: 33m}", newPod(SIDECAR_POINTER + "/resources"), "33m"),
                row("sidecar.resources.limits", "{memory: 170Mi}", newPod(SIDECAR_POINTER + "/resources"), "170Mi"));
    }

    private static List<ValueChange> policies() {
        return List.of(
                row("policies.ownCondition.enabled", "false", RunningChart::workloadPatchesStatus, "patched"),
                ignored("policies.ownCondition.exemptServiceAccounts", "[a]"),
                row(
                        "policies.rolloutWarnings.enabled",
                        "false",
                        without("Recreate", RunningChart::applyOfBlockedRollout),
                        "lacks"),
                row("policies.readableCredentials.enabled", "false", RunningChart::setWithForeignSecret, "created"),
                row("policies.nodeSetInUse.enabled", "true", RunningChart::deletionOfUsedSet, "delete them first"));
    }

    private static List<ValueChange> monitoring() {
        var monitor = object("podmonitor", "holdfast-sidecars");
        var rule = object("prometheusrule", "holdfast");
        Function<RunningChart, List<String>> dashboard = RunningChart::dashboard;
        return List.of(
                row("monitoring.podMonitors.enabled", "true", monitor, "podMetricsEndpoints"),
                row("monitoring.podMonitors.interval", "23s", monitor, "23s"),
                row("monitoring.podMonitors.labels", "{release: monitors}", monitor, "\"release\":\"monitors\""),
                row("monitoring.prometheusRule.enabled", "true", rule, "HoldfastTooManyHolders"),
                row("monitoring.prometheusRule.labels", "{release: rules}", rule, "\"release\":\"rules\""),
                row("monitoring.prometheusRule.alertLabels", "{team: pager}", rule, "\"team\":\"pager\""),
                row(
                        "monitoring.prometheusRule.withoutAlerts",
                        "[HoldfastClockRecovery]",
                        without("\"HoldfastClockRecovery\"", rule),
                        "lacks"),
                row("monitoring.prometheusRule.runbooks", "https://wiki.example/a", rule, "https://wiki.example/a#"),
                row("monitoring.dashboard.enabled", "true", dashboard, "holdfast-dashboard"),
                row(
                        "monitoring.dashboard.namespace",
                        RunningChart.SHOP_NAMESPACE,
                        dashboard,
                        RunningChart.SHOP_NAMESPACE),
                row("monitoring.dashboard.labels", "{boards: all}", dashboard, "\"boards\":\"all\""),
                row("monitoring.dashboard.annotations", "{folder: locks}", dashboard, "\"folder\":\"locks\""));
    }

    /** These rows read the node set, to save a replacement of the Redis pods. Today's names follow it to the pods. */
    private static List<ValueChange> legacyValueNames() {
        var set = object("redisnodeset", "cluster");
        return List.of(
                row(
                        "operator.secretsArriveWithin",
                        "1h",
                        operatorVariable("HOLDFAST_SECRET_PROPAGATION_TIMEOUT"),
                        "1h"),
                row("defaultNodeSet.imagePullSecrets", "[older-secret]", set, "older-secret"),
                row("defaultNodeSet.resources.requests", "{cpu: 21m}", set, "21m"),
                row("defaultNodeSet.resources.limits", "{ephemeral-storage: 101Mi}", set, "101Mi"),
                row("defaultNodeSet.scheduling.nodeSelector", "{kubernetes.io/os: linux}", set, "kubernetes.io/os"),
                row("defaultNodeSet.scheduling.tolerations", toleration("older-taint"), set, "older-taint"),
                row("defaultNodeSet.scheduling.priorityClassName", "system-cluster-critical", set, "cluster-critical"));
    }

    private static List<ValueChange> overriding() {
        var resources = redisPods(CONTAINER_POINTER + "/resources");
        return List.of(
                row("operator.replicas", "1", RunningChart::operatorReplicas, "1 ready"),
                row("operator.secretPropagationTimeout", "2s", RunningChart::passwordChange, "complete"),
                row("sidecar.image.digest", DIGEST, newPod(SIDECAR_POINTER + "/image"), "sidecar@" + DIGEST),
                row(
                        "sidecar.waitContainer",
                        "false",
                        without(
                                "holdfast-wait",
                                chart -> RunningChart.valuesAt(chart.newWhenHeldPod(), "/spec/initContainers")),
                        "lacks"),
                row("webhook.failurePolicy", "Fail", webhooks("/failurePolicy"), "Fail"),
                row("policies.injected.enabled", "false", RunningChart::podWithoutLabel, "created"),
                // 28 MiB, one for ten pods, and one for twenty TLS connections.
                row("clusterNodeSet.pods", "1500", resources, "338Mi"),
                row("clusterNodeSet.trustWallClocks", "false", operatorVariable("HOLDFAST_TRUST_WALL_CLOCKS"), "false"),
                row("clusterNodeSet.imagePullSecrets", "[for-redis]", redisPods("/spec/imagePullSecrets"), "for-redis"),
                row("clusterNodeSet.resources.requests", "{cpu: 22m}", resources, "22m"),
                row("clusterNodeSet.resources.limits", "{ephemeral-storage: 102Mi}", resources, "102Mi"),
                row(
                        "clusterNodeSet.scheduling.nodeSelector",
                        NODE_SELECTOR,
                        redisPods("/spec"),
                        RunningChart.NODE_LABEL),
                row("clusterNodeSet.scheduling.tolerations", toleration("taint"), redisPods("/spec"), "\"taint\""),
                row(
                        "clusterNodeSet.scheduling.priorityClassName",
                        RunningChart.PRIORITY_CLASS,
                        redisPods("/spec/priority"),
                        "1234"),
                row("clusterNodeSet.podLabels", "{own: label}", redisPods("/metadata/labels/own"), "label"),
                row("clusterNodeSet.podAnnotations", "{own: note}", redisPods("/metadata/annotations/own"), "note"),
                row("clusterNodeSet.podDisruptionBudget", "false", RunningChart::redisBudgets, "none"));
    }

    private static List<ValueChange> rejectedLegacyValues() {
        return List.of(
                fault("defaultNodeSet.nodes", "5", "clusterNodeSet.nodes"),
                fault("defaultNodeSet.maxLeaseDuration", "20s", "clusterNodeSet.maxLeaseDuration"),
                fault("defaultNodeSet.storage.size", "1Gi", "clusterNodeSet.storage"),
                fault("defaultNodeSet.storage.storageClassName", "fast", "clusterNodeSet.storage"),
                row("defaultNodeSet.image", "registry.invalid/older", RunningChart::redisImages, "invalid/older"),
                row("defaultNodeSet.scheduling.spread", "Required", RunningChart::spread, "enforced or reported"));
    }

    private static List<ValueChange> network() {
        Function<RunningChart, List<String>> certificate = RunningChart::webhookCertificate;
        return List.of(
                row("webhook.certificate.source", "Secret", certificate, "own CA, trusted"),
                row("webhook.certificate.secret.name", RunningChart.CERTIFICATE_SECRET, certificate, "own CA, trusted"),
                row("webhook.certificate.secret.caBundle", RunningChart.CA_PLACEHOLDER, certificate, "own CA, trusted"),
                row("webhook.port", "19443", RunningChart::webhookEndpoints, "19443"),
                row("operator.healthPort", "18080", chart -> chart.operatorMetrics(18_080), "jvm_"),
                row("operator.hostNetwork", "true", RunningChart::operatorAddresses, "address of the host"),
                row(
                        "operator.hostNetworkCIDRs",
                        "[10.0.0.0/8, 172.16.0.0/12, 192.168.0.0/16]",
                        RunningChart::networkPolicies,
                        "172.16.0.0/12"),
                row("operator.dnsPolicy", "ClusterFirstWithHostNet", operatorPods("/spec/dnsPolicy"), "WithHostNet"));
    }

    private static List<ValueChange> missingImage() {
        Function<RunningChart, List<String>> blocked = RunningChart::blockedOperatorImage;
        return List.of(
                row("operator.image.repository", "registry.invalid/operator", blocked, "registry.invalid/operator:"),
                row("operator.image.tag", "absent", blocked, ":absent"));
    }

    private static List<ValueChange> certManager() {
        var certificate = object("certificate.cert-manager.io", "holdfast-webhook");
        return List.of(
                row("operator.image.digest", DIGEST, RunningChart::blockedOperatorImage, "operator@" + DIGEST),
                fault("webhook.certificate.source", "CertManager", "webhook.certificate"),
                row("webhook.certificate.certManager.issuerRef.name", "corporate", certificate, "corporate"),
                row("webhook.certificate.certManager.issuerRef.kind", "VaultIssuer", certificate, "VaultIssuer"),
                row("webhook.certificate.certManager.issuerRef.group", "vault.example", certificate, "vault.example"),
                row("webhook.certificate.certManager.duration", "72h", certificate, "72h"));
    }

    private static List<ValueChange> refused() {
        return List.of(
                fault("clusterNodeSet.nodes", "1", "clusterNodeSet.nodes"),
                fault("clusterNodeSet.tls", "Disabled", "clusterNodeSet.tls"),
                fault("clusterNodeSet.maxLeaseDuration", "25s", "clusterNodeSet.maxLeaseDuration"),
                fault("clusterNodeSet.storage.size", "2Gi", "clusterNodeSet.storage"),
                fault("clusterNodeSet.storage.storageClassName", "slow", "clusterNodeSet.storage"),
                row("clusterNodeSet.image", "registry.invalid/redis", RunningChart::redisImages, "invalid/redis"),
                fault("clusterNodeSet.image", "registry.invalid/redis", "a change of the chart's clusterNodeSet"),
                row("clusterNodeSet.scheduling.spread", "Required", RunningChart::spread, "enforced or reported"));
    }

    private static ValueChange row(
            String name, String yaml, Function<RunningChart, List<String>> observation, String expected) {
        return new ValueChange(name, yaml, observation, expected);
    }

    /** A change after which {@code kubectl holdfast check} fails with this text. */
    private static ValueChange fault(String name, String yaml, String text) {
        return row(name, yaml, chart -> List.of(String.join("\n", chart.checkProblems())), text);
    }

    private static String toleration(String key) {
        return "[{key: " + key + ", operator: Exists}]";
    }

    private static Function<RunningChart, List<String>> operatorPods(String pointer) {
        return chart -> RunningChart.valuesAt(chart.operatorPods(), pointer);
    }

    private static Function<RunningChart, List<String>> operatorVariable(String name) {
        return chart -> chart.operatorPods().stream()
                .flatMap(pod -> pod.at(CONTAINER_POINTER + "/env").valueStream())
                .filter(variable -> variable.path("name").asText().equals(name))
                .map(variable -> variable.path("value").asText())
                .toList();
    }

    private static Function<RunningChart, List<String>> redisPods(String pointer) {
        return chart -> RunningChart.valuesAt(chart.redisPods(), pointer);
    }

    private static Function<RunningChart, List<String>> newPod(String pointer) {
        return chart -> RunningChart.valuesAt(chart.newPod(), pointer);
    }

    private static Function<RunningChart, List<String>> webhooks(String pointer) {
        return chart -> RunningChart.valuesAt(chart.webhooks(), pointer);
    }

    private static Function<RunningChart, List<String>> object(String kind, String name) {
        return chart -> List.of(chart.object(kind, name));
    }

    /** Observes "lacks" for each object that exists and does not contain the text. */
    private static Function<RunningChart, List<String>> without(
            String text, Function<RunningChart, List<String>> observation) {
        return observation.andThen(observed -> observed.stream()
                .map(each -> each.contains(text) ? "has " + text : each.startsWith("Error") ? each : "lacks " + text)
                .toList());
    }
}

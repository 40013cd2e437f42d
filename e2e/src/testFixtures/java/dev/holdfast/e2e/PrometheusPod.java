package dev.holdfast.e2e;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;
import static org.awaitility.Awaitility.await;

import com.fasterxml.jackson.databind.JsonNode;
import dev.holdfast.kit.CommandLine;
import java.lang.ProcessBuilder.Redirect;
import java.net.URLEncoder;
import java.time.Duration;
import java.time.Instant;
import java.util.List;

/**
 * A real Prometheus in a pod, with the manual's scrape jobs and the chart's rules. It runs on the first machine of
 * {@code e2e/cluster}, which shares this computer's files and clock.
 */
record PrometheusPod(Kube kube) implements AutoCloseable {

    static final Duration EVALUATION_INTERVAL = Duration.ofSeconds(5);

    private static final Duration TIMEOUT = Duration.ofMinutes(3);

    /** An alert that is pending or firing. The namespace is empty if the alert has no such label. */
    record ActiveAlert(String name, String namespace, boolean isFiring, Instant since, String summary) {}

    /** Starts Prometheus without any data in this empty namespace. Returns when it has scraped the operator. */
    static PrometheusPod start(Kube kube) {
        String program = CommandLine.of(
                        Project.ROOT.resolve("e2e/cluster/prometheus").toString())
                .redirectErrors(Redirect.INHERIT)
                .timeout(Duration.ofMinutes(10))
                .output()
                .strip();
        String scrapeJobs = Project.read(Project.ROOT.resolve("docs/prometheus-scrape.yaml"));
        kube.applyConfigMap("rules", Alert.FILE);
        kube.apply("""
                apiVersion: v1
                kind: ConfigMap
                metadata: {name: config}
                data:
                  prometheus.yaml: |
                    global: {evaluation_interval: %1$ds}
                    rule_files: [/rules/alerts.yaml]
                    scrape_configs:
                %2$s
                ---
                apiVersion: v1
                kind: ServiceAccount
                metadata: {name: prometheus}
                ---
                apiVersion: rbac.authorization.k8s.io/v1
                kind: ClusterRole
                metadata: {name: %3$s}
                rules: [{apiGroups: [""], resources: [pods], verbs: [list, watch]}]
                ---
                apiVersion: rbac.authorization.k8s.io/v1
                kind: ClusterRoleBinding
                metadata: {name: %3$s}
                roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: %3$s}
                subjects: [{kind: ServiceAccount, name: prometheus, namespace: %3$s}]
                ---
                apiVersion: v1
                kind: Pod
                metadata: {name: prometheus}
                spec:
                  serviceAccountName: prometheus
                  nodeName: node1
                  containers:
                    - name: prometheus
                      image: %4$s
                      command: [/prometheus, --config.file=/config/prometheus.yaml, --storage.tsdb.path=/tmp/data]
                      resources: {requests: {cpu: 100m}}
                      volumeMounts:
                        - {name: program, mountPath: /prometheus, readOnly: true}
                        - {name: config, mountPath: /config}
                        - {name: rules, mountPath: /rules}
                  volumes:
                    - {name: program, hostPath: {path: "%5$s", type: File}}
                    - {name: config, configMap: {name: config}}
                    - {name: rules, configMap: {name: rules}}
                """.formatted(
                EVALUATION_INTERVAL.toSeconds(), scrapeJobs.indent(4), kube.namespace(), Images.app(), program));
        var prometheus = new PrometheusPod(kube);
        prometheus.awaitMatch("holdfast_operator_leading == 1");
        return prometheus;
    }

    /** Returns the labels of each series that a query returns now. */
    List<JsonNode> query(String query) {
        return get("query?query=" + URLEncoder.encode(query, UTF_8))
                .path("result")
                .valueStream()
                .map(series -> series.path("metric"))
                .toList();
    }

    /** Waits until a query returns a series. */
    void awaitMatch(String query) {
        await(query)
                .atMost(TIMEOUT)
                .pollInterval(Duration.ofSeconds(1))
                .ignoreExceptions()
                .until(() -> !query(query).isEmpty());
    }

    /** Waits until each pod has been scraped again, or is no longer a target. */
    void awaitScrapes() {
        awaitMatch("min(timestamp(up)) > " + Instant.now().getEpochSecond());
    }

    List<ActiveAlert> alerts() {
        return get("alerts")
                .path("alerts")
                .valueStream()
                .map(alert -> new ActiveAlert(
                        alert.at("/labels/alertname").asText(),
                        alert.at("/labels/namespace").asText(),
                        alert.path("state").asText().equals("firing"),
                        Instant.parse(alert.path("activeAt").asText()),
                        alert.at("/annotations/summary").asText()))
                .toList();
    }

    /** Returns the labels of each alert that has ever fired. */
    List<JsonNode> firedAlerts() {
        return query("max_over_time(ALERTS{alertstate=\"firing\"}[1h])");
    }

    /** Returns the log lines about rules that could not be evaluated, or whose text could not be expanded. */
    List<String> ruleErrors() {
        return kube.client()
                .pods()
                .inNamespace(kube.namespace())
                .withName("prometheus")
                .getLog()
                .lines()
                .filter(line -> line.contains("rule manager") && line.matches(".*level=(warn|error).*"))
                .toList();
    }

    private JsonNode get(String path) {
        String proxy = "/api/v1/namespaces/" + kube.namespace() + "/pods/prometheus:9090/proxy/api/v1/";
        return Kube.json(requireNonNull(kube.client().raw(proxy + path), path)).path("data");
    }

    @Override
    public void close() {
        kube.client().rbac().clusterRoleBindings().withName(kube.namespace()).delete();
        kube.client().rbac().clusterRoles().withName(kube.namespace()).delete();
        kube.deleteNamespaceAsync();
    }
}

package dev.holdfast.e2e;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.holdfast.kit.CommandLine;
import dev.holdfast.kit.Executables;
import java.io.IOException;
import java.math.BigDecimal;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Random;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Values files as people write them give the right manifests, or a message that names the cause. */
class ChartValuesTest {

    private static final Path VALUES = Project.CHART.resolve("values.yaml");

    private static final String DIGEST = "sha256:" + "a".repeat(64);

    private final Path file;

    ChartValuesTest(@TempDir Path folder) {
        file = folder.resolve("values.yaml");
    }

    private RenderedChart chart(String values) throws IOException {
        return RenderedChart.chart(Files.writeString(file, values));
    }

    /** With {@code -Dgolden.update}, the test writes the file. */
    @Test
    void templatesHaveACopyOfTheDefaults() throws IOException {
        Path copy = Project.CHART.resolve("files/defaults.yaml");
        String wanted = Project.read(VALUES)
                .lines()
                .filter(line -> !line.matches(" *(#.*)?"))
                .collect(Collectors.joining(
                        "\n", "# Made from values.yaml, which templates cannot read; see ChartValuesTest.\n", "\n"));
        if (System.getProperty("golden.update") != null) {
            Files.writeString(copy, wanted);
        }

        assertThat(copy).hasContent(wanted);
    }

    /** Each round empties all sections and values at one depth of values.yaml. */
    @Test
    void emptySectionsAndValuesHaveTheirDefaults() throws IOException {
        JsonNode defaults = Manifests.read(Project.read(VALUES)).getFirst();
        RenderedChart wanted = RenderedChart.chart();

        for (int depth = 0; depth < 5; depth++) {
            String values = emptied(defaults, depth, "").collect(Collectors.joining());
            assertThat(chart(values)).as(values).isEqualTo(wanted);
        }
    }

    private static Stream<String> emptied(JsonNode section, int depth, String indent) {
        return section.properties().stream()
                // For these, null means none.
                .filter(entry -> !entry.getKey().matches("resources|podDisruptionBudget"))
                .flatMap(entry -> Stream.concat(
                        Stream.of(indent + entry.getKey() + ":\r\n" + indent + "  # a comment\r\n"),
                        depth == 0 ? Stream.empty() : emptied(entry.getValue(), depth - 1, indent + "  ")));
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            imagePullSecrets: [{name: a}, b]                   | imagePullSecrets: [a, b]
            clusterNodeSet: {imagePullSecrets: [a, {name: b}]} | clusterNodeSet: {imagePullSecrets: [{name: a}, {name: b}]}
            defaultNodeSet: {imagePullSecrets: [a]}            | clusterNodeSet: {imagePullSecrets: [{name: a}]}
            clusterNodeSet: {tls: On}                          | clusterNodeSet: {tls: Enabled}
            clusterNodeSet: {tls: enabled}                     | clusterNodeSet: {tls: Enabled}
            clusterNodeSet: {tls: off}                         | clusterNodeSet: {tls: Disabled}
            clusterNodeSet: {storage: , tls: , image: , resources: , scheduling: , maxLeaseDuration: } | {}
            clusterNodeSet: {storage: {}, tls: "", image: "", maxLeaseDuration: ""} | {}
            {global: , enabled: , defaultNodeSet: , operator: {secretsArriveWithin: , podLabels: {a: }}} | {}
            clusterNodeSet: {storage: {size: 1073741824, storageClassName: ""}} | clusterNodeSet: {storage: {size: "1073741824"}}
            clusterNodeSet: {resources: {limits: {cpu: 0.5}}}  | clusterNodeSet: {resources: {limits: {cpu: "0.5"}}}
            clusterNodeSet: {maxLeaseDuration: 1.5s}           | clusterNodeSet: {maxLeaseDuration: 1s500ms}
            defaultNodeSet: {maxLeaseDuration: 30s1m}          | clusterNodeSet: {maxLeaseDuration: 1m30s}
            operator: {secretPropagationTimeout: .5h}          | operator: {secretPropagationTimeout: 30m}
            monitoring: {podMonitors: {enabled: true, interval: 0.5m}} | monitoring: {podMonitors: {enabled: true, interval: 30s}}
            """)
    void bothFormsMeanTheSame(String typed, String plain) throws IOException {
        assertThat(chart(typed)).isEqualTo(chart(plain));
    }

    @Test
    void valuesArriveAsTheyAreMeant() throws IOException {
        RenderedChart chart = chart("""
                imagePullSecrets: [{name: registry}]
                operator: {logLevel: "debug, io.vertx=warn", secretPropagationTimeout: 1h0m0s}
                clusterNodeSet: {tls: On, imagePullSecrets: [registry], maxLeaseDuration: 60s}
                webhook: {certificate: {source: CertManager, certManager: {duration: 2160h0m0s}}}
                """);

        assertThat(chart.manifest("ServiceAccount", "holdfast-operator").at("/imagePullSecrets"))
                .isEqualTo(Kube.json("[{\"name\":\"registry\"}]"));
        assertThat(variable(chart, "HOLDFAST_LOG_LEVEL")).isEqualTo("debug, io.vertx=warn");
        assertThat(variable(chart, "HOLDFAST_SECRET_PROPAGATION_TIMEOUT")).isEqualTo("1h0m0s");
        assertThat(Kube.json(variable(chart, "HOLDFAST_CLUSTER_NODE_SET"))).isEqualTo(Kube.json("""
                {"nodes": 3, "pods": 1000, "tls": "Enabled", "imagePullSecrets": [{"name": "registry"}],
                 "maxLeaseDuration": "60s", "podLabels": {}, "podAnnotations": {}, "podDisruptionBudget": true}"""));
        assertThat(chart.manifest("Certificate", "holdfast-webhook")
                        .at("/spec/duration")
                        .asText())
                .isEqualTo("2160h0m0s");
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            {}                                | true
            {sidecar: {image: {tag: other}}}  | true
            {sidecar: {image: {tag: other}, waitContainer: auto}} | true
            {sidecar: {waitContainer: false}} | false
            """)
    void waitContainerIsOnUnlessItIsSwitchedOff(String values, String expected) throws IOException {
        RenderedChart chart = chart(values);

        assertThat(variable(chart, "HOLDFAST_WAIT_CONTAINER")).isEqualTo(expected);
    }

    private static String withDigests(String values) {
        return values.replace("SUM", '"' + DIGEST + '"')
                .replace("PINNED", "\"2@" + DIGEST + '"')
                .replace("OTHER", "\"1@sha256:" + "b".repeat(64) + '"');
    }

    /** Renovate writes the digest into the tag. */
    @Test
    void aTagMayIncludeItsDigest() throws IOException {
        RenderedChart chart =
                chart(withDigests("{operator: {image: {tag: PINNED}}, sidecar: {image: {tag: PINNED, digest: SUM}}}"));

        assertThat(pod(chart).at("/containers/0/image").asText())
                .isEqualTo("ghcr.io/holdfast-dev/operator:2@" + DIGEST);
        assertThat(variable(chart, "HOLDFAST_SIDECAR_IMAGE")).isEqualTo("ghcr.io/holdfast-dev/sidecar:2@" + DIGEST);
        assertThatThrownBy(() -> chart(withDigests("sidecar: {image: {tag: OTHER, digest: SUM}}")))
                .hasMessageContaining("have different digests");
    }

    @Test
    void pullSecretsAndExtraVariablesReachTheOperatorsPods() throws IOException {
        RenderedChart chart = chart("""
                imagePullSecrets: [registry]
                sidecar: {imagePullSecrets: [a, {name: b}]}
                operator: {extraEnv: [{name: HOLDFAST_LOG_FORMAT, value: text}, {name: TZ, value: UTC}]}
                """);

        assertThat(pod(chart).at("/imagePullSecrets")).isEqualTo(Kube.json("[{\"name\":\"registry\"}]"));
        assertThat(variable(chart, "HOLDFAST_SIDECAR_PULL_SECRETS")).isEqualTo("a,b");
        assertThat(variable(chart, "HOLDFAST_LOG_FORMAT")).isEqualTo("text");
        assertThat(variable(chart, "TZ")).isEqualTo("UTC");
    }

    @ParameterizedTest
    @ValueSource(strings = {"HOLDFAST_CLUSTER_NODE_SET", "HOLDFAST_OWN_NODE_SET"})
    void settingsOfRedisPodsReachEachSet(String name) throws IOException {
        String spec = variable(chart("""
                clusterNodeSet: {podLabels: {team: a}, podAnnotations: {note: $(HOLDFAST_POD)}, podDisruptionBudget: false}
                """), name);

        assertThat(spec).as("text that the kubelet expands").doesNotContain("$");
        assertThat(Kube.json(spec).properties()).containsAll(Kube.json("""
                {"podLabels": {"team": "a"}, "podAnnotations": {"note": "$(HOLDFAST_POD)"}, "podDisruptionBudget": false}
                """).properties());
    }

    @Test
    void chartAcceptsTheManualsValuesForAMirrorAndForTheHostsNetwork() throws IOException {
        RenderedChart mirror = chart(ManualSection.of("install.md", "Install without public registries")
                .blocks("yaml")
                .getFirst());
        RenderedChart host = chart(ManualSection.of("network.md", "The host's network")
                .blocks("yaml")
                .getFirst());

        assertThat(pod(mirror).toString())
                .doesNotContain("ghcr.io")
                .contains("registry.example/valkey/", "HOLDFAST_SIDECAR_PULL_SECRETS");
        assertThat(pod(host).at("/hostNetwork").asBoolean()).isTrue();
    }

    @ParameterizedTest
    @CsvSource({"true, cilium.io, true", "true, example.com, false", "false, cilium.io, false"})
    void ciliumAdmitsAnOperatorOnTheHostsNetworkToTheRedisPods(boolean hostNetwork, String group, boolean hasPolicy)
            throws IOException {
        assumeTrue(Executables.has("helm"), "needs helm on the PATH");

        String manifests = CommandLine.of("helm", "template", Project.CHART.toString(), "--namespace=holdfast-system")
                .with("--api-versions=" + group + "/v2/CiliumClusterwideNetworkPolicy")
                .with("--set=operator.hostNetwork=" + hostNetwork)
                .with("--set-json=operator.hostNetworkCIDRs=" + (hostNetwork ? "[\"10.0.0.0/16\"]" : "[]"))
                .output();

        assertThat(new RenderedChart(Manifests.read(manifests)).ofKind("CiliumClusterwideNetworkPolicy"))
                .hasSize(hasPolicy ? 1 : 0)
                .allSatisfy(policy -> {
                    assertThat(policy.at("/spec/ingress/0/fromEntities")).hasToString("[\"host\",\"remote-node\"]");
                    assertThat(policy.at("/spec/endpointSelector/matchLabels/app.kubernetes.io~1name")
                                    .asText())
                            .isEqualTo("holdfast-redis");
                });
    }

    @Test
    void commonLabelsAreOnEveryObjectButInNoSelectorAndReplaceNoOtherLabel() throws IOException {
        String everything = """
                operator: {networkPolicy: {enabled: true}, podLabels: {tier: pod}}
                webhook: {certificate: {source: CertManager}}
                policies: {nodeSetInUse: {enabled: true}}
                monitoring:
                  podMonitors: {enabled: true, labels: {tier: monitor}}
                  prometheusRule: {enabled: true, labels: {tier: rule}}
                  dashboard: {enabled: true, labels: {tier: dashboard}}
                """;
        RenderedChart expected = chart(everything);
        for (JsonNode object : expected.manifests()) {
            for (String path : List.of("/metadata/labels", "/spec/template/metadata/labels")) {
                if (object.at(path) instanceof ObjectNode labels) {
                    labels.put("team", "platform");
                    labels.putIfAbsent("tier", labels.textNode("common"));
                    labels.putIfAbsent("app.kubernetes.io/component", labels.textNode("mine"));
                }
            }
        }

        assertThat(expected.manifests())
                .allMatch(object -> object.at("/metadata/labels").has("team"));
        assertThat(chart(everything + """
                commonLabels: {team: platform, tier: common, app.kubernetes.io/name: mine, app.kubernetes.io/component: mine}
                """)).isEqualTo(expected);
    }

    @Test
    void theHostsNetworkBringsItsDnsPolicyAndARolloutWithoutSurge() throws IOException {
        RenderedChart chart = chart("""
                operator: {hostNetwork: true, hostNetworkCIDRs: [10.0.0.0/16, "fd00::/64"], healthPort: 10261}
                webhook: {port: 10260}
                """);

        assertThat(pod(chart).at("/hostNetwork").asBoolean()).isTrue();
        assertThat(pod(chart).at("/dnsPolicy").asText()).isEqualTo("ClusterFirstWithHostNet");
        assertThat(pod(chart).findValuesAsText("containerPort")).containsExactly("10260", "10261");
        assertThat(variable(chart, "HOLDFAST_WEBHOOK_PORT")).isEqualTo("10260");
        assertThat(variable(chart, "HOLDFAST_HEALTH_PORT")).isEqualTo("10261");
        assertThat(variable(chart, "HOLDFAST_HOST_NETWORK_CIDRS")).isEqualTo("10.0.0.0/16,fd00::/64");
        assertThat(chart.manifest("Deployment", "holdfast-operator").at("/spec/strategy/rollingUpdate"))
                .isEqualTo(Kube.json("{\"maxSurge\":0,\"maxUnavailable\":1}"));
    }

    /** Each row has 48Mi or a little more, and a little less, in one notation. */
    @ParameterizedTest
    @CsvSource({
        "48Mi, 47Mi",
        ".046875Gi, 0.04Gi",
        "51M, 50M",
        "50331648, 50331647",
        "'\"5.1E7\"', '\"5e+7\"'",
        "50331648000m, 160m",
        "1E, 49151Ki",
        "0Mi, 160"
    })
    void sidecarsMemoryLimitMustLetAnIdleSidecarRun(String enough, String tooLow) throws IOException {
        String values = "sidecar: {resources: {limits: {memory: %s}}}";

        assertThat(chart(values.formatted(enough)).names("Deployment")).isNotEmpty();
        assertThatThrownBy(() -> chart(values.formatted(tooLow)))
                .hasMessageContainingAll("sidecar.resources.limits.memory", "at least 96Mi");
    }

    @Test
    void aFractionLosesNoMillisecond() throws IOException {
        Random random = new Random(32);
        for (int i = 0; i < 5; i++) {
            int hours = random.nextInt(1, 200);
            int minutes = random.nextInt(1, 60);
            int seconds = random.nextInt(1, 60);
            int millis = random.nextInt(1, 1000);
            BigDecimal all = BigDecimal.valueOf(((hours * 60L + minutes) * 60 + seconds) * 1000 + millis, 3);

            assertThat(variable(
                            chart("operator: {secretPropagationTimeout: " + all.toPlainString() + "s}"),
                            "HOLDFAST_SECRET_PROPAGATION_TIMEOUT"))
                    .isEqualTo("%dh%dm%ds%dms".formatted(hours, minutes, seconds, millis));
        }
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            {limits: {cpu: 200m}}                       | 200m
            {limits: {cpu: 0.1}}                        | 0.1
            {limits: {cpu: 1}}                          | 250m
            {limits: {cpu: 200m}, requests: {cpu: 20m}} | 20m
            """)
    void operatorsDefaultCpuRequestStaysWithinItsLimit(String resources, String request) throws IOException {
        RenderedChart chart = chart("operator: {resources: " + resources + '}');

        assertThat(pod(chart).at("/containers/0/resources/requests/cpu").asText())
                .isEqualTo(request);
    }

    @Test
    void nullStillRemovesResourcesTheBudgetAndTheLabelOfTheDashboard() throws IOException {
        RenderedChart chart = chart("""
                operator: {resources: {limits: null}, podDisruptionBudget: null}
                monitoring: {dashboard: {enabled: true, labels: null}}
                """);

        assertThat(chart.manifest("Deployment", "holdfast-operator").at("/spec/template/spec/containers/0/resources"))
                .isEqualTo(Kube.json("{\"requests\":{\"cpu\":\"250m\",\"memory\":\"192Mi\"}}"));
        assertThat(chart.names("PodDisruptionBudget")).isEmpty();
        assertThat(chart.manifest("ConfigMap", "holdfast-dashboard")
                        .at("/metadata/labels")
                        .has("grafana_dashboard"))
                .isFalse();
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            operator: {secretPropagationTimeout: 300}   | operator.secretPropagationTimeout is "300", which is not a duration
            clusterNodeSet: {maxLeaseDuration: 30 s}    | clusterNodeSet.maxLeaseDuration is "30 s", which is not a duration
            clusterNodeSet: {maxLeaseDuration: PT30S}   | write numbers with the units h, m, s or ms
            clusterNodeSet: {maxLeaseDuration: 0.5h}    | is 0.5h; write a duration from 1s to 10m
            clusterNodeSet: {maxLeaseDuration: 999ms}   | is 999ms; write a duration from 1s to 10m
            webhook: {certificate: {certManager: {duration: 30d}}} | such as 720h for 30 days
            clusterNodeSet: {storage: {storageClassName: fast}} | clusterNodeSet.storage has no size
            clusterNodeSet: {storage: {size: 1GB}}      | clusterNodeSet.storage.size has "1GB"; write an amount
            sidecar: {resources: {limits: {cpu: "0,5"}}} | sidecar.resources.limits.cpu has "0,5"; write an amount
            clusterNodeSet: {nodes: "5"}                | integer
            sidecar: {image: {tag: 1.10}}               | sidecar.image.tag is a number
            sidecar: {image: {repository: "a/b:1"}}     | without https://, tag and digest
            sidecar: {logLevel: WARNING}                | sidecar.logLevel has "WARNING"; write TRACE
            watchNamespaces: ["shop,bank"]              | watchNamespaces has "shop,bank"; write one namespace
            imagePullSecrets: [{name: Registry}]        | imagePullSecrets has "Registry"; write one name
            webhook: {certificate: {secret: {caBundle: LS0tLS1C}}} | caBundle is not PEM
            operator: {image: {tag: "1@sha256:12"}}     | operator.image.tag has "1@sha256:12"
            sidecar: {imagePullSecrets: [A]}            | sidecar.imagePullSecrets has "A"
            commonLabels: {team: a b}                   | commonLabels.team has "a b"
            commonLabels: {rbac.authorization.k8s.io/aggregate-to-view: "true"} | whom its roles apply to
            clusterNodeSet: {podLabels: {a/b/c: d}}     | clusterNodeSet.podLabels has "a/b/c"
            clusterNodeSet: {podAnnotations: {a b: c}}  | clusterNodeSet.podAnnotations has "a b"
            clusterNodeSet: {podLabels: {app.kubernetes.io/name: a}} | which Holdfast or Kubernetes sets
            clusterNodeSet: {podAnnotations: {holdfast.dev/a: b}} | which Holdfast or Kubernetes sets
            clusterNodeSet: {podAnnotations: {linkerd.io/inject: enabled}} | which Holdfast or Kubernetes sets
            operator: {extraEnv: [{name: HOLDFAST_POD}]} | the chart sets the HOLDFAST_ variables itself
            operator: {extraEnv: [{name: A}, {name: A}]} | operator.extraEnv has A twice
            webhook: {port: 8080}                       | are both 8080
            operator: {dnsPolicy: Default}              | not find the Services of the Redis nodes
            operator: {hostNetwork: true, dnsPolicy: ClusterFirst} | not find the Services of the Redis nodes
            operator: {hostNetwork: true, healthPort: 10250} | which the kubelet uses
            operator: {hostNetwork: true}               | needs operator.hostNetworkCIDRs
            operator: {hostNetworkCIDRs: [10.0.0.0/8]}  | set operator.hostNetwork to true
            operator: {hostNetwork: true, hostNetworkCIDRs: [10.0.0.1]} | write one range in each item
            operator: {hostNetwork: true, hostNetworkCIDRs: [10.0.1.0/16]} | write the first address of the range
            """)
    void aMistakeIsRefusedInWords(String values, String message) {
        assertThatThrownBy(() -> chart(values)).hasMessageContaining(message);
    }

    private static JsonNode pod(RenderedChart chart) {
        return chart.manifest("Deployment", "holdfast-operator").at("/spec/template/spec");
    }

    private static String variable(RenderedChart chart, String name) {
        return pod(chart)
                .at("/containers/0/env")
                .valueStream()
                .filter(variable -> variable.at("/name").asText().equals(name))
                .findFirst()
                .orElseThrow()
                .at("/value")
                .asText();
    }
}

package dev.holdfast.operator;

import static dev.holdfast.operator.TestNamespace.AWAIT_TIMEOUT;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.DistributedLockSpec;
import dev.holdfast.crds.DistributedLockSpec.Mode;
import dev.holdfast.crds.DistributedLockSpec.ReadinessGate;
import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.crds.RedisNodeSetSpec;
import dev.holdfast.operator.api.NodeSetNames;
import dev.holdfast.operator.api.StatusPatch;
import io.fabric8.kubernetes.api.model.GenericKubernetesResource;
import io.fabric8.kubernetes.client.KubernetesClient;
import io.fabric8.kubernetes.client.KubernetesClientException;
import io.fabric8.kubernetes.client.dsl.NonDeletingOperation;
import io.fabric8.kubernetes.client.dsl.base.PatchContext;
import io.fabric8.kubernetes.client.dsl.base.PatchType;
import io.fabric8.kubernetes.client.utils.Serialization;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvFileSource;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Defaults and rules of the CRDs, on a real API server. */
@ExtendWith(RealApiServer.class)
class CrdRulesTest {

    private static final String WITHOUT_RULES_FOR_ENDPOINTS = """
            [{"op": "remove", "path": "/spec/versions/0/schema/openAPIV3Schema/properties/spec/properties/external\
            /properties/endpoints/x-kubernetes-validations"}]
            """;

    @Test
    void aLockWithoutASpecHasEveryDefault(KubernetesClient client) {
        apply(client, "DistributedLock", "all-defaults", "");

        DistributedLock lock = client.resources(DistributedLock.class)
                .inNamespace("default")
                .withName("all-defaults")
                .get();
        assertThat(lock.getSpec().mode()).isEqualTo(Mode.Leader);
        assertThat(lock.getSpec().nodeSet()).isNull();
        assertThat(lock.getSpec().leaseDuration()).isEqualTo(Duration.ofSeconds(10));
        assertThat(lock.getSpec().lockDelay()).isZero();
        assertThat(lock.getSpec().maxHold()).isNull();
        assertThat(lock.getSpec().exposure().readinessGate()).isEqualTo(ReadinessGate.Disabled);
    }

    @Test
    void annotationsOfRedisPodsAreLimitedInAll(KubernetesClient client) {
        String value = "x".repeat(5000);
        apply(client, "RedisNodeSet", "annotated", "podAnnotations: {a: " + value + "}");

        assertThatThrownBy(() -> apply(
                        client, "RedisNodeSet", "annotated", "podAnnotations: {a: %1$s, b: %1$s}".formatted(value)))
                .hasMessageContaining("at most 8192 characters in all");
    }

    /** By the rules of kstatus, which Helm 4 and Flux use, a resource without {@code observedGeneration} and conditions is ready. */
    @Test
    void onlyALockHasAStatusBeforeTheOperatorWritesOne(ApiServer server) throws IOException {
        apply(server.client(), "DistributedLock", "unseen", "");
        apply(server.client(), "RedisNodeSet", "unseen", "");

        assertThat(server.kubectl("get", "dlock", "unseen", "-n", "default", "-o", "jsonpath={.status}"))
                .isEqualToIgnoringWhitespace("{\"observedGeneration\":-1}");
        assertThat(server.kubectl("get", "rns", "unseen", "-n", "default", "-o", "jsonpath={.status}"))
                .isBlank();
        assertThat(new TestNamespace(server.operatorClient(), "default").status("unseen"))
                .as("the webhook waits for a namespace's own set only while the lock has no status")
                .isEmpty();
    }

    @Test
    void aFileWithoutASpecCanBeAppliedAgain(KubernetesClient client) {
        GenericKubernetesResource file = Serialization.unmarshal("""
                apiVersion: holdfast.dev/v1alpha1
                kind: DistributedLock
                metadata: {name: without-a-spec, namespace: default}
                """, GenericKubernetesResource.class);

        client.resource(file).serverSideApply();

        assertThat(client.resource(file).serverSideApply().getAdditionalProperties())
                .containsKey("spec");
    }

    @Test
    void aNodeSetWithoutASpecHasEveryDefault(KubernetesClient client) {
        apply(client, "RedisNodeSet", "all-defaults", "");

        RedisNodeSet set = client.resources(RedisNodeSet.class)
                .inNamespace("default")
                .withName("all-defaults")
                .get();
        assertThat(set.getSpec()).isEqualTo(RedisNodeSetSpec.ofNodes(3));
    }

    @ParameterizedTest
    @CsvFileSource(files = "../crds/src/test/resources/lock-specs.csv", delimiter = '|', quoteCharacter = '`')
    void aLockIsAcceptedOrItsRefusalSaysWhatToChange(
            String spec, String message, String local, KubernetesClient client) {
        if (message.equals("accepted")) {
            apply(client, "DistributedLock", "accepted-" + Integer.toHexString(spec.hashCode()), spec);
        } else {
            assertThatThrownBy(() -> apply(client, "DistributedLock", "bad", spec))
                    .hasMessageContaining(message);
        }
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
                    nodes: 2                            | nodes must be 1, 3, 5, 7 or 9
                    nodes: 11                           | nodes must be 1, 3, 5, 7 or 9
                    maxLeaseDuration: 1h                | maxLeaseDuration must be from 1s to 10m
                    tls: true                           | must be of type string
                    external: {endpoints: [a:1, b:1]}   | list 1, 3, 5, 7 or 9 endpoints
                    storage: {size: 1Gi, storageClassName: Fast SSD} | write the name of a StorageClass
                    podLabels: {my team: a}             | write a key such as team or example.com/team
                    podLabels: {Example.com/team: a}    | write a key such as team or example.com/team
                    podAnnotations: {a/b/c: a}          | write a key such as team or example.com/team
                    podLabels: {team: a b}              | value has at most 63 letters
                    podLabels: {team: 1}                | must be of type string
                    podLabels: {holdfast.dev/slot: "1"} | the keys of holdfast.dev belong to the operator
                    podLabels: {holder.holdfast.dev/a: b} | the keys of holdfast.dev belong to the operator
                    podAnnotations: {holdfast.dev/locks: a} | the keys of holdfast.dev belong to the operator
                    podLabels: {app.kubernetes.io/name: a} | the operator selects Redis pods by
                    podLabels: {controller-revision-hash: a} | Kubernetes sets controller-revision-hash
                    podLabels: {sidecar.istio.io/inject: "true"} | Redis pods stay out of service meshes
                    podLabels: {istio.io/dataplane-mode: ambient} | Redis pods stay out of service meshes
                    podAnnotations: {linkerd.io/inject: enabled} | Redis pods stay out of service meshes
                    podLabels: {velero.io/exclude-from-backup: "false"} | must never be restored from a backup
                    storage: {size: big}                | size is an amount of bytes, such as 1Gi
                    resources: {limits: {memory: lots}} | write amounts such as 100m for cpu and 128Mi for memory
                    resources: {requests: {cpu: 1 core}} | write amounts such as 100m for cpu and 128Mi for memory
                    resources: {limits: {memory: "1e400000000"}} | write amounts such as 100m for cpu and 128Mi for memory
                    resources: {requests: {memory: "1e-999999999"}} | write amounts such as 100m for cpu and 128Mi for memory
                    storage: {size: "1e-999999999"}       | size is an amount of bytes, such as 1Gi
                    {storage: {size: 1Gi}, external: {endpoints: [a:1]}} | external Redis nodes bring their own storage; remove storage
                    """)
    void theRefusalOfABadNodeSetSaysWhatToChange(String spec, String message, KubernetesClient client) {
        assertThatThrownBy(() -> apply(client, "RedisNodeSet", "bad", spec)).hasMessageContaining(message);
    }

    @ParameterizedTest
    @CsvSource({"1.5s, PT1.5S", "0.5m, PT30S", ".5m, PT30S", "0h1m0s, PT1M", "30s1m, PT1M30S", "1500000µs, PT1.5S"})
    void durationsAreAcceptedAsGoWritesThem(String text, Duration meant, KubernetesClient client) {
        apply(
                client,
                "DistributedLock",
                "durations",
                "{leaseDuration: %1$s, lockDelay: %1$s, maxHold: %1$s}".formatted(text));

        DistributedLockSpec read =
                new TestNamespace(client, "default").lock("durations").getSpec();
        assertThat(read.leaseDuration()).isEqualTo(meant);
        assertThat(read.lockDelay()).isEqualTo(meant);
        assertThat(read.maxHold()).isEqualTo(meant);
    }

    @ParameterizedTest
    @ValueSource(strings = {"PT30S", "30 s", "30", "30S", "1,5s", "1m30", "1d", "-5s", "5s\\n", ""})
    void aTextThatIsNoDurationGetsOneAnswerInWords(String text, KubernetesClient client) {
        assertThatThrownBy(() -> apply(client, "DistributedLock", "bad", "leaseDuration: \"" + text + '"'))
                .isInstanceOfSatisfying(
                        KubernetesClientException.class,
                        refusal -> assertThat(refusal.getStatus().getDetails().getCauses())
                                .singleElement()
                                .satisfies(cause ->
                                        assertThat(cause.getMessage()).endsWith("such as 10s, 1.5s or 1m30s")));
    }

    /** The default is stored as 1m, and a rollback needs whole numbers. */
    @Test
    void maxLeaseDurationMayChangeToAnotherFormOfTheSameTime(KubernetesClient client) {
        apply(client, "RedisNodeSet", "a-minute", "");

        for (String text : List.of("60s", "1.0m", "1m0s")) {
            apply(client, "RedisNodeSet", "a-minute", "maxLeaseDuration: " + text);
        }
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
                    "redis://a.example.com:6379"  | without redis://
                    "rediss://a.example.com:6380" | set external.tls to Enabled
                    "user:password@a:6379"        | user and password belong in the Secret
                    "a:6379,b:6379,c:6379"        | without commas
                    "a:6379;ssl=true"             | without commas, semicolons and options
                    "a:6379 "                     | without spaces
                    "a: 6379"                     | without spaces
                    "a:6379\\n"                   | without spaces and line breaks
                    "a.example.com"               | with a port from 1 to 65535
                    "a:"                          | with a port from 1 to 65535
                    ":6379"                       | with a port from 1 to 65535
                    "a:0"                         | with a port from 1 to 65535
                    "a:65536"                     | with a port from 1 to 65535
                    "a:redis"                     | with a port from 1 to 65535
                    "a:6379/0"                    | and no database
                    "fd00::1"                     | [fd00::1]:6379
                    "${REDIS}:6379"               | write an endpoint as host:port
                    ""                            | write an endpoint as host:port
                    "a:1", "b:1", "a:1"           | an endpoint is listed twice
                    """)
    void anEndpointThatCanNeverWorkIsRefused(String endpoints, String message, KubernetesClient client) {
        assertThatThrownBy(() -> apply(client, "RedisNodeSet", "bad", "external: {endpoints: [" + endpoints + "]}"))
                .hasMessageContaining(message);
    }

    @Test
    void everyFormOfAnAddressIsAccepted(KubernetesClient client) {
        apply(client, "RedisNodeSet", "addresses", """
                external: {endpoints: ["a:1", "Redis_A.example.com.:65535", "10.0.0.1:6379", "[fd00::1]:6379",
                  "fd00::2:6379", "[fe80::1%eth0]:6379", "b:06379"]}""");
    }

    /** A stored node set may have any text. */
    @Test
    void aStoredSetWithAWrongEndpointCanBeChangedAndDeleted(KubernetesClient client) {
        String external = "external: {endpoints: ['redis://a']}";
        var definition = client.apiextensions().v1().customResourceDefinitions().withName("redisnodesets.holdfast.dev");
        String restore = "[{\"op\": \"replace\", \"path\": \"/spec\", \"value\": %s}]"
                .formatted(Serialization.asJson(definition.require().getSpec()));
        definition.patch(PatchContext.of(PatchType.JSON), WITHOUT_RULES_FOR_ENDPOINTS);
        try {
            await().atMost(AWAIT_TIMEOUT)
                    .ignoreExceptions()
                    .untilAsserted(() -> apply(client, "RedisNodeSet", "old", external));
        } finally {
            definition.patch(PatchContext.of(PatchType.JSON), restore);
        }
        await().atMost(AWAIT_TIMEOUT)
                .untilAsserted(() -> assertThatThrownBy(
                                () -> apply(client, "RedisNodeSet", "new-" + System.nanoTime(), external))
                        .hasMessageContaining("without redis://"));
        TestNamespace namespace = new TestNamespace(client, "default");

        client.resource(namespace.nodeSet("old"))
                .patch(PatchContext.of(PatchType.JSON_MERGE), "{\"spec\":{\"pods\":7}}");
        StatusPatch.write(client, namespace.nodeSet("old"), Map.of("voting", 0, "quorum", 1));

        RedisNodeSet changed = namespace.nodeSet("old");
        assertThat(changed.getSpec().pods()).isEqualTo(7);
        assertThat(changed.getStatus().quorum()).isEqualTo(1);
        client.resource(changed).delete();
        assertThat(namespace.exists(RedisNodeSet.class, "old")).isFalse();
    }

    @ParameterizedTest
    @ValueSource(strings = {"500m", "1.5Gi", "1e3", "12E8", "100e-3", "128974848", "0.1", "2E", "1k"})
    void quantitiesAreAcceptedInEveryFormat(String quantity, KubernetesClient client) {
        apply(client, "RedisNodeSet", "amounts", "resources: {requests: {memory: '%s'}}".formatted(quantity));
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
                    nodes: 5                            | nodes never changes; make a new node set
                    maxLeaseDuration: 30s               | maxLeaseDuration never changes; make a new node set
                    storage: {size: 1Gi}                | storage never changes; make a new node set
                    tls: Disabled                       | tls never changes
                    tls: "Off"                          | tls never changes
                    external: {endpoints: [a:1]}        | external cannot be added or removed; make a new node set
                    """)
    void fieldsThatSafetyDependsOnNeverChange(String spec, String message, KubernetesClient client) {
        apply(client, "RedisNodeSet", "unchanging", "");

        assertThatThrownBy(() -> apply(client, "RedisNodeSet", "unchanging", spec))
                .hasMessageContaining(message);
    }

    /** In both directions, because Git may apply a manifest with either word. */
    @ParameterizedTest
    @CsvSource({"Enabled, On", "Disabled, Off"})
    void tlsMayChangeToItsOtherName(RedisNodeSetSpec.Tls tls, String older, KubernetesClient client) {
        String word = tls.name();
        String name = word.toLowerCase(Locale.ROOT);
        for (String written : List.of(word, "'" + older + "'", word)) {
            apply(
                    client,
                    "RedisNodeSet",
                    name,
                    "{tls: %1$s, external: {endpoints: [a:1], tls: %1$s}}".formatted(written));

            RedisNodeSetSpec read =
                    new TestNamespace(client, "default").nodeSet(name).getSpec();
            assertThat(read.tls()).isEqualTo(tls);
            assertThat(requireNonNull(read.external()).tls()).isEqualTo(tls);
        }
    }

    @Test
    void aReadinessGateThatIsOffIsDisabled(KubernetesClient client) {
        apply(client, "DistributedLock", "no-gate", "{mode: Mutex, exposure: {readinessGate: 'Off'}}");

        assertThat(new TestNamespace(client, "default")
                        .lock("no-gate")
                        .getSpec()
                        .exposure()
                        .readinessGate())
                .isEqualTo(ReadinessGate.Disabled);
    }

    @Test
    void theNumberOfShardsMayChangeAndTheModeMayNot(KubernetesClient client) {
        apply(client, "DistributedLock", "sharded", "{mode: Shards, shards: 2}");

        apply(client, "DistributedLock", "sharded", "{mode: Shards, shards: 64, lockDelay: 1s}");

        assertThatThrownBy(() -> apply(client, "DistributedLock", "sharded", "mode: Leader"))
                .hasMessageContaining("mode never changes");
    }

    @Test
    void everyFormOfALabelCanBePreferred(KubernetesClient client) {
        String longest = "a".repeat(253) + '/' + "B".repeat(63) + ": " + "c".repeat(63);

        apply(client, "DistributedLock", "preferring", """
                prefer: [{topology.kubernetes.io/zone: eu-west-1a, Size_2.x: X_l.1}, {spare: ""}, {a: "0"}, {%s}]""".formatted(longest));

        assertThat(new TestNamespace(client, "default")
                        .lock("preferring")
                        .getSpec()
                        .preferred())
                .hasSize(4)
                .contains(Map.of("spare", ""));
    }

    /** Running sidecars stay on the old nodes, so a new pod could be a second holder. */
    @Test
    void addressesOfExternalNodesNeverChange(KubernetesClient client) {
        apply(client, "RedisNodeSet", "external", "external: {endpoints: [a:1, b:1, c:1]}");

        assertThatThrownBy(() -> apply(client, "RedisNodeSet", "external", "external: {endpoints: [a:1, b:1, d:1]}"))
                .hasMessageContaining("endpoints never changes");
    }

    /** @param spec with {@code $} for the fields that each shared set has */
    private static void applyShared(KubernetesClient client, String name, String spec) {
        apply(client, "RedisNodeSet", name, spec.replace("$", "clusters: [fra], credentialsSecret: login"));
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
                    external: {$} | write either endpoints or nodes
                    external: {$, endpoints: [a:1], nodes: {fra: {address: a:1}}} | write either endpoints or nodes
                    external: {nodes: {fra: {address: a:1}}} | external.nodes needs external.clusters
                    external: {$, nodes: {}} | list 1, 3, 5, 7 or 9 Redis nodes
                    external: {$, nodes: {fra: {address: a:1}, dub: {address: b:1}}} | list 1, 3, 5, 7 or 9 Redis nodes
                    external: {$, nodes: {Fra: {address: a:1}}} | a Redis node has the name of its cluster
                    external: {$, nodes: {a: {address: a:1}, b: {address: b:1}, c: {address: a:1}}} | an address is listed twice
                    external: {$, nodes: {fra: {run: true}}} | address: Required value
                    external: {$, nodes: {fra: {address: "rediss://a:1"}}} | set external.tls to Enabled
                    external: {$, nodes: {fra: {address: "user:password@a:1"}}} | user and password belong in the Secret
                    external: {$, nodes: {fra: {address: a}}} | write one address as host:port
                    external: {$, nodes: {fra: {address: "a:65536"}}} | write one address as host:port
                    external: {$, nodes: {fra: {address: "a:1, b:1"}}} | write one address as host:port
                    external: {$, nodes: {fra: {address: a:1, run: true, serviceType: ClusterIP}}} | supported values
                    external: {$, nodes: {fra: {address: a:1, serviceType: NodePort}}} | add run: true
                    external: {$, nodes: {fra: {address: a:1, serviceAnnotations: {a: b}}}} | add run: true
                    external: {clusters: [fra], nodes: {fra: {address: a:1, run: true}}} | needs credentialsSecret
                    external: {$, nodes: {fra: {address: a:1, run: true}}} | set external.tls: Enabled
                    external: {$, nodes: {a: {address: a:1}, b: {address: b:1}, c: {address: c:1, run: true}}} | set external.tls: Enabled
                    {tls: Enabled, external: {$, nodes: {fra: {address: a:1, run: true, serviceType: NodePort}}}} | set external.tls: Enabled
                    external: {$, durable: true, nodes: {fra: {address: a:1, run: true}}} | add storage, or remove external.durable
                    {storage: {size: 1Gi}, external: {$, nodes: {fra: {address: a:1}}}} | remove storage
                    {storage: {size: 1Gi}, external: {$, durable: false, nodes: {fra: {address: a:1, run: true}}}} | are durable; remove external.durable
                    {maxLeaseDuration: 14s, external: {$, endpoints: [a:1]}} | maxLeaseDuration must be at least 15s
                    external: {endpoints: [a:1], clusters: []} | should have at least 1 items
                    external: {endpoints: [a:1], clusters: [eu.fra]} | a cluster's name has at most 63
                    external: {endpoints: [a:1], clusters: [fra, fra]} | a cluster is listed twice
                    """)
    void theRefusalOfABadSharedSetSaysWhatToChange(String spec, String message, KubernetesClient client) {
        assertThatThrownBy(() -> applyShared(client, "bad", spec)).hasMessageContaining(message);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
                    nodes: {fra: {address: a:1}} | nodes: {dub: {address: a:1}} | the names of Redis nodes never change
                    nodes: {fra: {address: a:1}} | nodes: {fra: {address: a:1}, g: {address: b:1}, h: {address: c:1}} | the names of Redis nodes never change
                    nodes: {fra: {address: a:1}} | nodes: {fra: {address: b:1}} | an address never changes
                    tls: Enabled, nodes: {fra: {address: a:1}} | tls: Enabled, nodes: {fra: {address: a:1, run: true}} | run never changes
                    tls: Enabled, nodes: {fra: {address: a:1, run: true}} | tls: Enabled, nodes: {fra: {address: a:1}} | run never changes
                    tls: Disabled, nodes: {fra: {address: a:1, run: true}} | tls: Enabled, nodes: {fra: {address: a:1, run: true}} | tls never changes
                    tls: "Off", nodes: {fra: {address: a:1, run: true}} | tls: Enabled, nodes: {fra: {address: a:1, run: true}} | tls never changes
                    tls: Enabled, nodes: {fra: {address: a:1, run: true}} | tls: Disabled, nodes: {fra: {address: a:1, run: true}} | tls never changes
                    endpoints: [a:1] | nodes: {fra: {address: a:1}} | cannot replace each other
                    endpoints: [a:1] | endpoints: [a:1], durable: true | durable never changes
                    endpoints: [a:1], durable: true | endpoints: [a:1] | durable never changes
                    """)
    void whatClustersMustAgreeOnNeverChanges(String before, String after, String message, KubernetesClient client) {
        String name = "shared-" + System.nanoTime();
        applyShared(client, name, "external: {$, " + before + '}');

        assertThatThrownBy(() -> applyShared(client, name, "external: {$, " + after + '}'))
                .hasMessageContaining(message);
    }

    @Test
    void aSetOfOneClusterIsNeverSharedAndAcceptsOtherChanges(KubernetesClient client) {
        apply(client, "RedisNodeSet", "alone", "{maxLeaseDuration: 20s, external: {endpoints: [a:1]}}");

        apply(
                client,
                "RedisNodeSet",
                "alone",
                "{maxLeaseDuration: 20s, external: {endpoints: [a:1], tls: Enabled, durable: false}}");

        assertThatThrownBy(
                        () -> applyShared(client, "alone", "{maxLeaseDuration: 20s, external: {$, endpoints: [a:1]}}"))
                .hasMessageContaining("clusters cannot be added or removed");
    }

    @Test
    void nodesHaveTheOrderOfTheirNamesAndTheirServicesMayChange(KubernetesClient client) {
        String spec = """
                {maxLeaseDuration: 15s, storage: {size: 1Gi}, external: {clusters: [%s], credentialsSecret: login, tls: Enabled, nodes: {
                  fra: {address: "[fd00::1]:6379", run: true%s}, dub: {address: "10.0.0.1:1", run: true}, ams: {address: a:1}}}}\
                """;
        apply(client, "RedisNodeSet", "named", spec.formatted("fra, dub", ""));

        apply(
                client,
                "RedisNodeSet",
                "named",
                spec.formatted("fra", ", serviceType: NodePort, serviceAnnotations: {a: b}"));

        RedisNodeSet set = client.resources(RedisNodeSet.class)
                .inNamespace("default")
                .withName("named")
                .get();
        assertThat(NodeSetNames.addresses(set)).containsExactly("a:1", "10.0.0.1:1", "[fd00::1]:6379");
    }

    /** Otherwise one such node set would stop the operator, because it could not read the list of all sets. */
    @Test
    void theOperatorCanReadTheLargestToleration(KubernetesClient client) {
        long largest = Long.MAX_VALUE;
        apply(client, "RedisNodeSet", "patient", """
                scheduling: {tolerations: [{key: slow, effect: NoExecute, tolerationSeconds: %d}]}""".formatted(largest));

        assertThat(client.resources(RedisNodeSet.class)
                        .withName("patient")
                        .get()
                        .getSpec()
                        .scheduling()
                        .tolerations())
                .extracting(toleration -> toleration.tolerationSeconds())
                .containsExactly(largest);
    }

    /** Otherwise kubectl replace with an older file could move a lock whose pods run. */
    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
                    nodeSet: data | nodeSet: other | nodeSet never changes
                    nodeSet: data | ''             | nodeSet cannot be added or removed
                    ''            | nodeSet: data  | nodeSet cannot be added or removed
                    """)
    void aLockKeepsItsNodeSet(String before, String after, String message, KubernetesClient client) {
        String name = "keeps-" + Integer.toHexString((before + '|' + after).hashCode());
        apply(client, "DistributedLock", name, before);

        assertThatThrownBy(() -> apply(client, "DistributedLock", name, after)).hasMessageContaining(message);
    }

    /** By default, a Service has the name of its lock. */
    @Test
    void aLockNamedKubernetesNeedsAnotherServiceName(KubernetesClient client) {
        assertThatThrownBy(() ->
                        apply(client, "DistributedLock", "kubernetes", "exposure: {service: {ports: [{port: 1}]}}"))
                .hasMessageContaining("set exposure.service.name to another");
        apply(client, "DistributedLock", "kubernetes", "exposure: {service: {name: other, ports: [{port: 1}]}}");
    }

    @Test
    void aNameThatIsTooLongOrHasADotIsRefused(KubernetesClient client) {
        assertThatThrownBy(() -> apply(client, "DistributedLock", "a".repeat(64), ""))
                .hasMessageContaining("use at most 63 lower-case letters");
        assertThatThrownBy(() -> apply(client, "DistributedLock", "a.b", ""))
                .hasMessageContaining("use at most 63 lower-case letters");
        assertThatThrownBy(() -> apply(client, "RedisNodeSet", "a".repeat(41), ""))
                .hasMessageContaining("use at most 40 lower-case letters");
    }

    private static void apply(KubernetesClient client, String kind, String name, String spec) {
        String text = """
                apiVersion: holdfast.dev/v1alpha1
                kind: %s
                metadata: {name: %s, namespace: default}
                spec: %s
                """.formatted(kind, name, spec.isEmpty() || spec.startsWith("{") ? spec : "{" + spec + "}");
        client.resource(Serialization.unmarshal(text, GenericKubernetesResource.class))
                .unlock()
                .createOr(NonDeletingOperation::update);
    }
}

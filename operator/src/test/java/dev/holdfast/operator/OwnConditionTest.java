package dev.holdfast.operator;

import static dev.holdfast.operator.TestNamespace.AWAIT_TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.holdfast.contract.LockFile;
import dev.holdfast.contract.PodContract;
import dev.holdfast.contract.ShardReport;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.api.model.Status;
import io.fabric8.kubernetes.client.http.HttpResponse;
import io.fabric8.kubernetes.client.utils.Serialization;
import java.time.Instant;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestInstance.Lifecycle;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** With the chart's role and policy, a workload may only publish its own conditions and tokens. */
@ExtendWith(RealApiServer.class)
@TestInstance(Lifecycle.PER_CLASS)
class OwnConditionTest {

    private static final String WORKLOAD = """
            apiVersion: v1
            kind: ServiceAccount
            metadata:
              name: app
            ---
            apiVersion: rbac.authorization.k8s.io/v1
            kind: RoleBinding
            metadata:
              name: app
            roleRef:
              apiGroup: rbac.authorization.k8s.io
              kind: ClusterRole
              name: holdfast-sidecar
            subjects:
              - kind: ServiceAccount
                name: app
            ---
            apiVersion: v1
            kind: Pod
            metadata:
              name: own
              labels: {holdfast.dev/inject: "false"}
              annotations:
                holdfast.dev/locks: payments, reports, jobs
                team: shop
            spec:
              serviceAccountName: app
              containers:
                - name: app
                  image: app
            ---
            apiVersion: v1
            kind: Pod
            metadata:
              name: other
              labels: {holdfast.dev/inject: "false"}
              annotations:
                holdfast.dev/locks: payments
            spec:
              serviceAccountName: app
              containers:
                - name: app
                  image: app
            """;

    private final Chart chart = Chart.render();
    private final ApiServer server;
    private final TestNamespace namespace;

    OwnConditionTest(ApiServer server) {
        this.server = server;
        this.namespace = TestNamespace.create(server.client());
    }

    @BeforeAll
    void install() {
        chart.install(server.client());
        namespace.apply(WORKLOAD);
        // The API server loads a policy with a delay, and never refuses a patch that changes nothing.
        try (PodStatusWriter workload = workload("own")) {
            await().atMost(AWAIT_TIMEOUT)
                    .until(() -> workload.patch("own", "{\"status\":{\"reason\":\"" + System.nanoTime() + "\"}}")
                            .body()
                            .contains("no other field of its pod's status"));
        }
    }

    @AfterAll
    void uninstall() {
        chart.uninstall(server.client());
    }

    @ParameterizedTest
    @CsvSource({"payments, True", "payments, False", "reports, True"})
    void aPodSetsConditionsOfItsLocks(String lock, String status) {
        try (PodStatusWriter workload = workload("own")) {
            assertThat(workload.patch("own", condition("holdfast.dev/" + lock, status))
                            .code())
                    .isEqualTo(200);
        }
        assertThat(namespace.pods().condition("own", lock).getStatus()).isEqualTo(status);
    }

    @Test
    void aSidecarOfTheLastReleaseReportsThatItHolds() {
        try (PodStatusWriter workload = workload("own")) {
            // The uid in a patch is a precondition, and names the pod that sent it.
            String patch = Released.latest()
                    .text("sidecar-patch.json")
                    .replaceFirst(
                            "(?<=\"uid\":\")[^\"]+", pod("own").getMetadata().getUid());
            assertThat(workload.patch("own", patch).code()).isEqualTo(200);
        }
    }

    @Test
    void aPodReportsAllShardsOfItsLockAndThenNone() {
        var all = new ShardReport(
                LockFile.MAX_SHARDS,
                IntStream.range(0, LockFile.MAX_SHARDS)
                        .mapToObj(shard -> new ShardReport.OwnedShard(
                                shard, 9_007_199_254_740_991L, Instant.parse("2200-01-01T00:00:00Z")))
                        .toList());
        try (PodStatusWriter workload = workload("own")) {
            String written = "{\"metadata\":{\"annotations\":{\"shards.holdfast.dev/payments\":%s}}}";
            assertThat(workload.patch("own", written.formatted('"' + all.annotation() + '"'))
                            .code())
                    .isEqualTo(200);
            assertThat(workload.patch("own", written.formatted("null")).code()).isEqualTo(200);
        }
    }

    @Test
    void aPodSetsFencingTokensOfItsLocks() {
        try (PodStatusWriter workload = workload("own")) {
            String written = "{\"metadata\":{\"annotations\":{\"fencing-token.holdfast.dev/reports\":%s}}}";
            assertThat(workload.patch("own", written.formatted("\"7\"")).code()).isEqualTo(200);
            assertThat(workload.patch("own", written.formatted("null")).code()).isEqualTo(200);
        }
    }

    @Test
    void aPodBlocksAndAllowsItsStart() {
        try (PodStatusWriter workload = workload("own")) {
            String written = "{\"metadata\":{\"annotations\":{\"holdfast.dev/may-start\":\"%s\"}}}";
            assertThat(workload.patch("own", written.formatted("")).code()).isEqualTo(200);
            assertThat(workload.patch("own", written.formatted("true")).code()).isEqualTo(200);
        }
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
                    {"status":{"conditions":[{"type":"holdfast.dev/ledger","status":"True"}]}} | the locks in its pod's annotation
                    {"status":{"conditions":[{"type":"Ready","status":"True"}]}} | only the conditions holdfast.dev/<lock>
                    {"status":{"conditions":[{"type":"example.com/gate","status":"True"}]}} | only the conditions holdfast.dev/<lock>
                    {"status":{"phase":"Succeeded"}} | no other field of its pod's status
                    {"status":{"podIP":"10.0.0.1","podIPs":[{"ip":"10.0.0.1"}]}} | no other field of its pod's status
                    {"status":{"message":"hello"}} | no other field of its pod's status
                    {"metadata":{"labels":{"app":"payments"}}} | may not change its pod's metadata
                    {"metadata":{"annotations":{"holdfast.dev/locks":"payments, reports, jobs, ledger"}}} | may not change its pod's metadata
                    {"metadata":{"annotations":{"fencing-token.holdfast.dev/ledger":"7"}}} | may not change its pod's metadata
                    {"metadata":{"annotations":{"holdfast.dev/may-start":"other"}}} | is "true" or empty
                    {"metadata":{"annotations":{"shards.holdfast.dev/ledger":"2 0:7:1"}}} | may not change its pod's metadata
                    {"metadata":{"annotations":{"team":null}}} | may not change its pod's metadata
                    {"metadata":{"finalizers":["example.com/never"]}} | may not change its pod's metadata
                    """)
    void aPodChangesNothingElseOfItself(String patch, String message) {
        try (PodStatusWriter workload = workload("own")) {
            assertRefused(workload.patch("own", patch), message);
        }
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
                    {"status":{"conditions":[{"type":"holdfast.dev/reports","message":"%s"}]}} | 1024 | 1024 characters in its message
                    {"status":{"conditions":[{"type":"holdfast.dev/reports","reason":"%s"}]}} | 128 | 128 in its reason
                    {"status":{"conditions":[{"type":"holdfast.dev/reports","status":"%s"}]}} | 16 | 16 in its status
                    {"metadata":{"annotations":{"fencing-token.holdfast.dev/reports":"%s"}}} | 64 | at most 64 characters
                    {"metadata":{"annotations":{"shards.holdfast.dev/reports":"%s"}}} | 2048 | at most 2048 characters
                    """)
    void aPodWritesNoLongTexts(String patch, int longest, String message) {
        try (PodStatusWriter workload = workload("own")) {
            assertThat(workload.patch("own", patch.formatted("x".repeat(longest)))
                            .code())
                    .isEqualTo(200);
            assertRefused(workload.patch("own", patch.formatted("x".repeat(longest + 1))), message);
        }
    }

    @Test
    void aPodHasNoMoreConditionsThanItMayHaveLocks() {
        List<String> locks = IntStream.rangeClosed(0, PodContract.MAX_LOCKS)
                .mapToObj(i -> "lock-" + i)
                .toList();
        namespace.apply("""
                apiVersion: v1
                kind: Pod
                metadata:
                  name: many
                  labels: {holdfast.dev/inject: "false"}
                  annotations: {holdfast.dev/locks: "%s"}
                spec: {serviceAccountName: app, containers: [{name: app, image: app}]}
                """.formatted(String.join(",", locks)));
        String allowed = locks.stream()
                .skip(1)
                .map("{\"type\":\"holdfast.dev/%s\",\"status\":\"False\"}"::formatted)
                .collect(Collectors.joining(",", "{\"status\":{\"conditions\":[", "]}}"));

        try (PodStatusWriter workload = workload("many")) {
            assertThat(workload.patch("many", allowed).code()).isEqualTo(200);
            assertRefused(workload.patch("many", condition("holdfast.dev/lock-0", "False")), "at most 64 conditions");
        }
    }

    @Test
    void aPodChangesNoOtherPod() {
        try (PodStatusWriter workload = workload("other")) {
            assertRefused(workload.patch("own", condition("holdfast.dev/payments", "True")), "status of its own pod");
        }
    }

    @Test
    void aTokenThatIsBoundToNoPodChangesNothing() {
        try (PodStatusWriter workload = new PodStatusWriter(server, namespace.name(), "app", null)) {
            assertRefused(workload.patch("own", condition("holdfast.dev/payments", "True")), "status of its own pod");
        }
    }

    @Test
    void aPodCannotBeRead() {
        try (PodStatusWriter workload = workload("own")) {
            assertThatThrownBy(() -> workload.client()
                            .pods()
                            .inNamespace(namespace.name())
                            .withName("own")
                            .get())
                    .hasMessageContaining("cannot get resource");
        }
    }

    private static String condition(String type, String status) {
        return "{\"status\":{\"conditions\":[{\"type\":\"%s\",\"status\":\"%s\"}]}}".formatted(type, status);
    }

    private static void assertRefused(HttpResponse<String> response, String message) {
        assertThat(response.code()).isEqualTo(403);
        assertThat(Serialization.unmarshal(response.body(), Status.class).getMessage())
                .contains(message);
    }

    private PodStatusWriter workload(String name) {
        return new PodStatusWriter(server, namespace.name(), "app", pod(name));
    }

    private Pod pod(String name) {
        return server.client()
                .pods()
                .inNamespace(namespace.name())
                .withName(name)
                .get();
    }
}

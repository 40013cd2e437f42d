package dev.holdfast.operator;

import static dev.holdfast.operator.TestNamespace.AWAIT_TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.fabric8.kubernetes.client.http.HttpResponse;
import java.util.List;
import java.util.Locale;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestInstance.Lifecycle;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The chart's policy warns about a workload whose rollout cannot complete while only the holder is Ready. */
@ExtendWith(RealApiServer.class)
@TestInstance(Lifecycle.PER_CLASS)
@Tag("slice-rollouts")
class RolloutWarningsTest {

    private final ApiServer server;
    private final Chart chart = Chart.render();
    private final TestNamespace namespace;
    private int cases;

    RolloutWarningsTest(ApiServer server) {
        this.server = server;
        this.namespace = TestNamespace.create(server.client());
    }

    @BeforeAll
    void start() {
        chart.install(server.client());
        namespace.createLock("probe", "{exposure: {readinessGate: Holder}}");
        // The API server loads a policy with a delay.
        await().atMost(AWAIT_TIMEOUT)
                .until(() -> !warnings(apply("Deployment", "probe", "probe", "replicas: 3"))
                                .isEmpty()
                        && !warnings(apply("StatefulSet", "probe", "probe", "replicas: 3"))
                                .isEmpty());
    }

    @AfterAll
    void stop() {
        chart.uninstall(server.client());
    }

    private HttpResponse<String> apply(String kind, String name, String lock, String settings) {
        return send(kind, name, yaml(kind, name, lock, settings));
    }

    private static String yaml(String kind, String name, String lock, String settings) {
        return TestWorkloads.yaml(
                kind, name, lock, kind.equals("StatefulSet") ? "serviceName: s\n" + settings : settings);
    }

    private HttpResponse<String> send(String kind, String name, String yaml) {
        return server.client()
                .getHttpClient()
                .sendAsync(
                        server.client()
                                .getHttpClient()
                                .newHttpRequestBuilder()
                                .uri(server.client().getMasterUrl() + "apis/apps/v1/namespaces/" + namespace.name()
                                        + '/' + kind.toLowerCase(Locale.ROOT) + "s/" + name
                                        + "?fieldManager=test&force=true")
                                .method("PATCH", "application/apply-patch+yaml", yaml)
                                .build(),
                        String.class)
                .join();
    }

    /** The warnings that kubectl prints. */
    private static List<String> warnings(HttpResponse<String> response) {
        assertThat(response.isSuccessful()).as(response.body()).isTrue();
        return response.headers("Warning").stream()
                .filter(warning -> warning.contains("Holdfast") || warning.contains("holdfast"))
                .toList();
    }

    /** Applies again until there is a warning, because the policy sees a new lock with a delay. */
    private List<String> awaitWarnings(String kind, String name, String lock, String settings) {
        return await().atMost(AWAIT_TIMEOUT)
                .until(() -> warnings(apply(kind, name, lock, settings)), warnings -> !warnings.isEmpty());
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            Deployment  | replicas: 3                                                                   | 3 of 3 pods
            Deployment  | replicas: 5                                                                   | 4 of 5 pods
            Deployment  | replicas: 3; strategy: {rollingUpdate: {maxUnavailable: 1}}                   | 2 of 3 pods
            Deployment  | replicas: 3; strategy: {rollingUpdate: {maxUnavailable: 60%}}                 | 2 of 3 pods
            Deployment  | replicas: 3; strategy: {rollingUpdate: {maxUnavailable: 0, maxSurge: 3}}      | 3 of 3 pods
            Deployment  | replicas: 2; strategy: {rollingUpdate: {maxUnavailable: 40%, maxSurge: 0%}}   |
            Deployment  | replicas: 3; strategy: {rollingUpdate: {maxUnavailable: 2}}                   |
            Deployment  | replicas: 3; strategy: {rollingUpdate: {maxUnavailable: 67%}}                 |
            Deployment  | replicas: 3; strategy: {rollingUpdate: {maxUnavailable: 100%}}                |
            Deployment  | replicas: 3; strategy: {type: Recreate}                                       |
            Deployment  | replicas: 1                                                                   |
            Deployment  | replicas: 0                                                                   |
            StatefulSet | replicas: 3                                                                   | podManagementPolicy Parallel
            StatefulSet | replicas: 2; podManagementPolicy: OrderedReady                                | podManagementPolicy Parallel
            StatefulSet | replicas: 3; updateStrategy: {type: OnDelete}                                 | podManagementPolicy Parallel
            StatefulSet | replicas: 3; podManagementPolicy: Parallel                                    | each of 3 pods
            StatefulSet | replicas: 2; podManagementPolicy: Parallel                                    |
            StatefulSet | replicas: 3; podManagementPolicy: Parallel; updateStrategy: {type: OnDelete}  |
            StatefulSet | replicas: 1                                                                   |
            """)
    void onlyABlockedRolloutCausesAWarning(String kind, String settings, String warning) {
        String lock = "ledger-" + ++cases;
        namespace.createLock(lock, "{exposure: {readinessGate: Holder}}");
        namespace.createLock("other", "{}");
        String yaml = settings.replace("; ", "\n");

        if (warning == null) {
            awaitWarnings("Deployment", "blocked-" + cases, lock, "replicas: 3");
            assertThat(warnings(apply(kind, "web-" + cases, lock, yaml))).isEmpty();
        } else {
            assertThat(awaitWarnings(kind, "web-" + cases, lock, yaml))
                    .singleElement()
                    .asString()
                    .contains(kind + " web-" + cases + " uses lock " + lock + " with readinessGate Holder: ")
                    .contains(warning)
                    .contains("exposure.service");
        }
    }

    @Test
    void theWarningCountsAllHolders() {
        namespace.createLock("crew", "{holders: 3, exposure: {readinessGate: Holder}}");

        assertThat(awaitWarnings("Deployment", "crew-of-eight", "crew", "replicas: 8"))
                .singleElement()
                .asString()
                .contains("waits for 6 of 8 pods to be Ready, and only 3 holders are; ", "maxUnavailable to 5 or 100%");
        assertThat(warnings(apply("Deployment", "crew", "crew", "replicas: 3"))).isEmpty();
        assertThat(warnings(apply("StatefulSet", "crew", "crew", "replicas: 3")))
                .isEmpty();
    }

    @Test
    void aLockWithoutAReadinessGateCausesNoWarning() {
        namespace.createLock("orders", "{exposure: {service: {ports: [{port: 80}]}}}");
        namespace.createLock("later", "{exposure: {readinessGate: Holder}}");
        awaitWarnings("Deployment", "later", "later", "replicas: 3");

        assertThat(warnings(apply("Deployment", "orders", "orders", "replicas: 3")))
                .isEmpty();
    }
}

package dev.holdfast.operator;

import static dev.holdfast.operator.webhook.SlowCallers.REQUEST_HEAD;
import static dev.holdfast.operator.webhook.SlowCallers.incompleteRequest;
import static dev.holdfast.operator.webhook.SlowCallers.post;
import static dev.holdfast.operator.webhook.SlowCallers.readResponse;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.crds.DistributedLock;
import dev.holdfast.kit.FreePorts;
import dev.holdfast.operator.webhook.SlowCallers;
import io.fabric8.kubernetes.api.model.GenericKubernetesResourceBuilder;
import java.net.Socket;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** A pod without any right can neither end the operator, which has the chart's heap here, nor keep pods out. */
@Tag("alone") // It needs both cores, so .ci/run runs it alone.
@ExtendWith(RealApiServer.class)
class FloodTest {

    private static final String POD = "127.0.0.2";

    @Test
    void podsAreAdmittedWhileBothPortsAreFlooded(ApiServer server, @TempDir Path directory) throws Exception {
        Chart chart = Chart.render();
        chart.install(server.client());
        String namespace = TestNamespace.create(server.client()).name();
        server.client()
                .resource(new GenericKubernetesResourceBuilder()
                        .withApiVersion(DistributedLock.API_VERSION)
                        .withKind(DistributedLock.KIND)
                        .withNewMetadata()
                        .withName("payments")
                        .withNamespace(namespace)
                        .endMetadata()
                        .withAdditionalProperties(Map.of("spec", Map.of()))
                        .build())
                .create();
        int probePort = FreePorts.pair();
        Map<String, String> settings =
                Map.of("HOLDFAST_HEALTH_PORT", Integer.toString(probePort), "HOLDFAST_CLUSTER_NODE_SET", "{}");
        try (OperatorProcess operator = OperatorProcess.start(server, directory, "holdfast-operator-1", settings)) {
            await().atMost(Duration.ofMinutes(2)).until(() -> operator.log().contains("webhook listens"));
            await().ignoreExceptions().until(() -> Webhooks.caBundle(server).contains("CERTIFICATE"));
            String authority = Webhooks.caBundle(server);
            try (SlowCallers apiServer = new SlowCallers(operator.webhookPort(), authority, "127.0.0.1");
                    SlowCallers kubelet = new SlowCallers(probePort, authority, "127.0.0.1");
                    SlowCallers atWebhook = new SlowCallers(operator.webhookPort(), authority, POD);
                    SlowCallers atProbes = new SlowCallers(probePort, authority, POD)) {
                String review = Webhooks.review(namespace, "payments");
                for (int i = 0; i < 200; i++) {
                    atProbes.connectPlain("GET /livez HTTP/1.1\r\n" + "a:\r\n".repeat(60));
                    atProbes.connectPlain(i % 10 == 0 ? "GET /metrics HTTP/1.1\r\nHost: a\r\n\r\n".repeat(500) : "");
                }
                String unfinished = incompleteRequest(131_000);
                for (int round = 0; round < 3; round++) {
                    for (int i = 0; i < 500; i++) {
                        atWebhook.connectTls(unfinished);
                    }
                    for (int i = 0; i < 200; i++) {
                        if (i % 10 == 0) {
                            atWebhook.connectTls("");
                        } else {
                            atWebhook.connectPlain("");
                        }
                    }
                    for (int i = 0; i < 16; i++) {
                        atWebhook.connectTls(REQUEST_HEAD + "Transfer-Encoding: chunked\r\n\r\n1\r\n \r\n");
                    }
                    assertAdmitted(apiServer, review);
                    assertThat(readResponse(kubelet.connectPlain("GET /livez HTTP/1.1\r\nHost: a\r\n\r\n")))
                            .startsWith("HTTP/1.1 200");
                }

                // Complete reviews that need the most memory: by their objects, and by their strings.
                String objects = withContainers(review, "{\"env\":[{},{},{},{},{},{},{}]},".repeat(4990));
                List<Socket> complete = new ArrayList<>();
                for (int i = 0; i < 4; i++) {
                    complete.add(atWebhook.connectTls(post(objects)));
                    complete.add(atWebhook.connectTls(post(annotated(review, 3_000_000))));
                }
                assertAdmitted(apiServer, review);
                assertThat(complete)
                        .allSatisfy(it -> assertThat(readResponse(it)).containsPattern("^HTTP/1.1 (200|503)"));
                assertThat(readResponse(atWebhook.connectTls(post(withContainers(review, "{},".repeat(40_000))))))
                        .startsWith("HTTP/1.1 400")
                        .contains("at most 5000 containers");
            } finally {
                assertThat(operator.isAlive()).as(operator.log()).isTrue();
            }
            assertThat(operator.log().lines().filter(line -> line.contains("requests are refused")))
                    .hasSizeBetween(2, 10);
        } finally {
            server.client()
                    .resources(DistributedLock.class)
                    .inNamespace(namespace)
                    .delete();
            chart.uninstall(server.client());
        }
    }

    private static void assertAdmitted(SlowCallers apiServer, String review) throws Exception {
        for (int size : List.of(0, 200_000, 1_500_000)) {
            assertThat(readResponse(apiServer.connectTls(post(annotated(review, size)))))
                    .as("a pod with %d more bytes", size)
                    .startsWith("HTTP/1.1 200")
                    .contains("\"allowed\":true", "JSONPatch");
        }
    }

    private static String withContainers(String review, String containers) {
        return review.replace("\"containers\": [", "\"containers\": [" + containers);
    }

    private static String annotated(String review, int size) {
        return review.replace("\"annotations\": {", "\"annotations\": {\"note\": \"" + "x".repeat(size) + "\", ");
    }
}

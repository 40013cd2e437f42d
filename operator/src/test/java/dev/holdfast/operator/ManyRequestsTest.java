package dev.holdfast.operator;

import static org.assertj.core.api.Assertions.assertThat;

import io.fabric8.kubernetes.client.KubernetesClient;
import io.fabric8.kubernetes.client.http.HttpClient;
import io.fabric8.kubernetes.client.http.HttpRequest;
import io.fabric8.kubernetes.client.http.HttpResponse;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** The operator fills more than a dozen caches for each namespace of {@code watchNamespaces}, all at once. */
@ExtendWith(RealApiServer.class)
@Tag("slice-operator")
class ManyRequestsTest {

    /** The API server allows a hundred requests at once on a connection of HTTP/2. */
    @Test
    void noRequestFailsBecauseManyAreUnderWay(ApiServer server) {
        try (KubernetesClient client = OperatorClient.builder()
                .withConfig(server.operatorConfig(Chart.NAMESPACE)
                        .withRequestRetryBackoffLimit(0)
                        // Busy cores need more than the default for so many TLS handshakes. The operator would retry.
                        .withConnectionTimeout(60_000)
                        .build())
                .build()) {
            client.getKubernetesVersion(); // Opens the first connection.
            HttpClient http = client.getHttpClient();
            HttpRequest slow = http.newHttpRequestBuilder()
                    .uri(client.getMasterUrl() + "api/v1/namespaces/default/pods?watch=true&timeoutSeconds=2")
                    .build();

            List<CompletableFuture<HttpResponse<String>>> answers = Stream.generate(
                            () -> http.sendAsync(slow, String.class))
                    .limit(120)
                    .toList();

            assertThat(answers).allMatch(answer -> answer.join().isSuccessful());
        }
    }
}

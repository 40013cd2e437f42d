package dev.holdfast.operator;

import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.api.model.authentication.TokenRequestBuilder;
import io.fabric8.kubernetes.client.KubernetesClient;
import io.fabric8.kubernetes.client.KubernetesClientBuilder;
import io.fabric8.kubernetes.client.http.HttpResponse;
import org.jspecify.annotations.Nullable;

/** Patches the status of pods as a service account, without reading them first. */
final class PodStatusWriter implements AutoCloseable {

    private final KubernetesClient client;
    private final String namespace;

    /** @param pod that the token is bound to; null for an unbound token, as CNI plugins have */
    PodStatusWriter(ApiServer server, String namespace, String account, @Nullable Pod pod) {
        var request = new TokenRequestBuilder().withNewSpec().withExpirationSeconds(600L);
        if (pod != null) {
            request.withNewBoundObjectRef(
                    "v1", "Pod", pod.getMetadata().getName(), pod.getMetadata().getUid());
        }
        String token = server.client()
                .serviceAccounts()
                .inNamespace(namespace)
                .withName(account)
                .tokenRequest(request.endSpec().build())
                .getStatus()
                .getToken();
        this.client = new KubernetesClientBuilder()
                .withConfig(server.configOf(token).build())
                .build();
        this.namespace = namespace;
    }

    HttpResponse<String> patch(String pod, String patch) {
        String uri = client.getMasterUrl() + "api/v1/namespaces/" + namespace + "/pods/" + pod + "/status";
        return client.getHttpClient()
                .sendAsync(
                        client.getHttpClient()
                                .newHttpRequestBuilder()
                                .uri(uri)
                                .method("PATCH", "application/strategic-merge-patch+json", patch)
                                .build(),
                        String.class)
                .join();
    }

    KubernetesClient client() {
        return client;
    }

    @Override
    public void close() {
        client.close();
    }
}

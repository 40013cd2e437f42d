package dev.holdfast.operator;

import io.fabric8.kubernetes.api.model.Service;
import io.fabric8.kubernetes.api.model.ServiceBuilder;
import java.nio.charset.StandardCharsets;
import java.util.Base64;

/**
 * Helpers for the admission webhook's CA bundle, Service and AdmissionReview requests, from the API server's point of
 * view.
 */
final class Webhooks {

    private Webhooks() {}

    /** The CA that the operator has written into the webhook's configuration. */
    static String caBundle(ApiServer server) {
        return new String(
                Base64.getDecoder()
                        .decode(server.client()
                                .admissionRegistration()
                                .v1()
                                .mutatingWebhookConfigurations()
                                .withName("holdfast")
                                .get()
                                .getWebhooks()
                                .getFirst()
                                .getClientConfig()
                                .getCaBundle()),
                StandardCharsets.UTF_8);
    }

    /** The API server reaches this machine under the name in the certificate. */
    static Service localService() {
        return new ServiceBuilder()
                .withNewMetadata()
                .withNamespace(Chart.NAMESPACE)
                .withName("holdfast-webhook")
                .endMetadata()
                .withNewSpec()
                .withType("ExternalName")
                .withExternalName("localhost")
                .endSpec()
                .build();
    }

    /** For a new pod that names a lock. */
    static String review(String namespace, String lock) {
        return """
                {"apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview", "request": {"uid": "1",
                  "kind": {"group": "", "version": "v1", "kind": "Pod"}, "operation": "CREATE",
                  "namespace": "%s", "object": {"apiVersion": "v1", "kind": "Pod", "metadata": {
                    "name": "new", "labels": {"holdfast.dev/inject": "true"},
                    "annotations": {"holdfast.dev/locks": "%s"}},
                    "spec": {"containers": [{"name": "app", "image": "app"}]}}}}
                """.formatted(namespace, lock);
    }
}

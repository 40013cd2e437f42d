package dev.holdfast.operator.webhook;

import static dev.holdfast.operator.api.Json.object;

import com.fasterxml.jackson.databind.JsonNode;
import dev.holdfast.operator.api.Json;
import dev.holdfast.operator.webhook.InjectionDecision.PatchOperation;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.api.model.admissionregistration.v1.MutatingWebhookConfiguration;
import io.fabric8.kubernetes.client.utils.Serialization;
import io.vertx.core.Vertx;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.http.HttpServer;
import io.vertx.core.http.HttpServerOptions;
import io.vertx.core.net.PemKeyCertOptions;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** A webhook that sets CPU requests after Holdfast's has run, as that of the Vertical Pod Autoscaler does. */
final class FakeAutoscaler {
    private final HttpServer server;
    private final String chain;
    private volatile Buffer lastReview = Buffer.buffer();

    /** Listens with the certificate of Holdfast's webhook, until Vert.x is closed. */
    FakeAutoscaler(Vertx vertx, String chain, String key) {
        this.chain = chain;
        var certificate =
                new PemKeyCertOptions().addCertValue(Buffer.buffer(chain)).addKeyValue(Buffer.buffer(key));
        this.server = vertx.createHttpServer(
                        new HttpServerOptions().setSsl(true).setKeyCertOptions(certificate))
                .requestHandler(request -> request.body().onSuccess(review -> {
                    lastReview = review;
                    request.response()
                            .putHeader("Content-Type", "application/json")
                            .end(respond(review));
                }))
                .listen(0, "127.0.0.1")
                .await();
    }

    /** Makes the webhook set these requests. Without one, it leaves the sidecar alone. */
    static void recommend(Pod pod, String ofApplication, @Nullable String ofSidecar) {
        pod.getMetadata().getLabels().put("autoscaled", "true");
        pod.getMetadata().getAnnotations().put("containers", ofApplication);
        if (ofSidecar != null) {
            pod.getMetadata().getAnnotations().put("initContainers", ofSidecar);
        }
    }

    /** The API server calls webhooks in the order of these names. */
    MutatingWebhookConfiguration configuration() {
        String authority = Base64.getEncoder().encodeToString(chain.getBytes(StandardCharsets.UTF_8));
        return Serialization.unmarshal(
                """
                apiVersion: admissionregistration.k8s.io/v1
                kind: MutatingWebhookConfiguration
                metadata: {name: vpa-webhook-config}
                webhooks:
                  - name: vpa.example.com
                    admissionReviewVersions: [v1]
                    sideEffects: None
                    objectSelector: {matchLabels: {autoscaled: "true"}}
                    rules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods]}]
                    clientConfig:
                      caBundle: %s
                      service: {namespace: holdfast-system, name: holdfast-webhook, port: %d}
                """.formatted(authority, server.actualPort()), MutatingWebhookConfiguration.class);
    }

    /** As the API server sent it, so its pod has the sidecar. */
    byte[] lastReview() {
        return lastReview.getBytes();
    }

    private static String respond(Buffer review) {
        JsonNode request;
        try {
            request = AdmissionReviews.JSON.readTree(review.getBytes()).path("request");
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        List<PatchOperation> patch = new ArrayList<>();
        for (String list : List.of("containers", "initContainers")) {
            JsonNode amount = request.at("/object/metadata/annotations/" + list);
            if (amount.isTextual()) {
                patch.add(new PatchOperation("/spec/" + list + "/0/resources/requests/cpu", amount.asText()));
            }
        }
        var response = object("uid", request.path("uid").asText(), "allowed", true, "patchType", "JSONPatch");
        response.put("patch", Json.serialize(patch).getBytes(StandardCharsets.UTF_8));
        return Json.serialize(
                object("apiVersion", "admission.k8s.io/v1", "kind", "AdmissionReview", "response", response));
    }
}

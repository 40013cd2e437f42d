package dev.holdfast.e2e;

import static org.awaitility.Awaitility.await;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.fabric8.kubernetes.api.model.ConfigMapBuilder;
import io.fabric8.kubernetes.api.model.GenericKubernetesResource;
import io.fabric8.kubernetes.api.model.NamespaceBuilder;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.client.Config;
import io.fabric8.kubernetes.client.ConfigBuilder;
import io.fabric8.kubernetes.client.KubernetesClient;
import io.fabric8.kubernetes.client.KubernetesClientBuilder;
import io.fabric8.kubernetes.client.KubernetesClientException;
import io.fabric8.kubernetes.client.dsl.base.PatchContext;
import io.fabric8.kubernetes.client.dsl.base.PatchType;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;

/** Kubernetes API helpers for the tests, scoped to one namespace. */
record Kube(KubernetesClient client, String namespace) implements AutoCloseable {

    private static final ObjectMapper JSON = new ObjectMapper();
    private static final Duration EXEC_TIMEOUT = Duration.ofSeconds(30);

    static Kube of(Path kubeconfig, String namespace) {
        Config config = new ConfigBuilder(Config.fromKubeconfig(kubeconfig.toFile()))
                .withRequestTimeout(10_000)
                .build();
        return new Kube(new KubernetesClientBuilder().withConfig(config).build(), namespace);
    }

    /** Creates an empty namespace. First deletes the one that an earlier run left. */
    void createNamespace() {
        deleteNamespace();
        client.resource(new NamespaceBuilder()
                        .withNewMetadata()
                        .withName(namespace)
                        .endMetadata()
                        .build())
                .serverSideApply();
    }

    void deleteNamespace() {
        client.namespaces().withName(namespace).delete();
        client.namespaces().withName(namespace).waitUntilCondition(Objects::isNull, 3, TimeUnit.MINUTES);
    }

    /** Returns when the pods are gone. Kubernetes removes the empty namespace up to half a grace period later. */
    void deleteNamespaceAndAwaitPods() {
        client.namespaces().withName(namespace).delete();
        await("no pods in " + namespace)
                .atMost(Duration.ofMinutes(3))
                .pollInterval(Duration.ofMillis(500))
                .until(() ->
                        client.pods().inNamespace(namespace).list().getItems().isEmpty());
    }

    /** Deletes the namespace, and does not wait until it is gone. */
    void deleteNamespaceAsync() {
        client.namespaces().withName(namespace).delete();
        close();
    }

    void apply(String yaml) {
        client.load(new ByteArrayInputStream(yaml.getBytes(StandardCharsets.UTF_8)))
                .inNamespace(namespace)
                .serverSideApply();
    }

    /** Applies a ConfigMap with one file. */
    void applyConfigMap(String name, Path file) {
        client.resource(new ConfigMapBuilder()
                        .withNewMetadata()
                        .withName(name)
                        .endMetadata()
                        .withData(Map.of(file.getFileName().toString(), Project.read(file)))
                        .build())
                .inNamespace(namespace)
                .serverSideApply();
    }

    List<Pod> pods(String label, String value) {
        return client.pods()
                .inNamespace(namespace)
                .withLabel(label, value)
                .list()
                .getItems();
    }

    /** Runs a command in a container, and returns its output. */
    String exec(String pod, String container, String... command) {
        var output = new ByteArrayOutputStream();
        var errors = new ByteArrayOutputStream();
        try (var running = client.pods()
                .inNamespace(namespace)
                .withName(pod)
                .inContainer(container)
                .writingOutput(output)
                .writingError(errors)
                .exec(command)) {
            int code = running.exitCode().get(EXEC_TIMEOUT.toSeconds(), TimeUnit.SECONDS);
            if (code != 0) {
                throw new IllegalStateException("%s in %s/%s ended with %d: %s%s"
                        .formatted(
                                String.join(" ", command),
                                pod,
                                container,
                                code,
                                output.toString(StandardCharsets.UTF_8),
                                errors.toString(StandardCharsets.UTF_8)));
            }
            return output.toString(StandardCharsets.UTF_8);
        } catch (ExecutionException | TimeoutException | KubernetesClientException e) {
            throw new IllegalStateException(String.join(" ", command) + " in " + pod + "/" + container + " failed", e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IllegalStateException("interrupted", e);
        }
    }

    /** Sends a GET request to a pod through the API server. Returns null if there is no answer. */
    @Nullable
    JsonNode httpGet(String pod, int port) {
        try {
            String body = client.raw("/api/v1/namespaces/" + namespace + "/pods/" + pod + ":" + port + "/proxy/");
            return body == null ? null : JSON.readTree(body);
        } catch (Exception _) {
            return null; // The pod is starting, stopping or gone.
        }
    }

    /** Returns a resource as JSON, or a missing node if there is no resource with this name. */
    JsonNode resource(String apiVersion, String kind, String name) {
        GenericKubernetesResource found = client.genericKubernetesResources(apiVersion, kind)
                .inNamespace(namespace)
                .withName(name)
                .get();
        return found == null ? JSON.missingNode() : JSON.valueToTree(found);
    }

    static JsonNode json(String text) {
        try {
            return JSON.readTree(text);
        } catch (java.io.IOException e) {
            throw new IllegalArgumentException("not JSON: " + text, e);
        }
    }

    /** Cordons or uncordons all nodes of the cluster. */
    void setSchedulable(boolean schedulable) {
        for (var node : client.nodes().list().getItems()) {
            // Sends no resourceVersion, because the kubelet changes the node all the time.
            client.nodes()
                    .withName(node.getMetadata().getName())
                    .patch(
                            PatchContext.of(PatchType.JSON_MERGE),
                            "{\"spec\":{\"unschedulable\":" + (schedulable ? "null" : "true") + "}}");
        }
    }

    /** Deletes a resource of Holdfast. */
    void delete(String kind, String name) {
        client.genericKubernetesResources("holdfast.dev/v1alpha1", kind)
                .inNamespace(namespace)
                .withName(name)
                .delete();
    }

    /** Sets an annotation of a pod. */
    void annotate(String pod, String name, String value) {
        client.pods()
                .inNamespace(namespace)
                .withName(pod)
                .patch(
                        PatchContext.of(PatchType.JSON_MERGE),
                        "{\"metadata\":{\"annotations\":{\"" + name + "\":\"" + value + "\"}}}");
    }

    /** Deletes a pod without a grace period. */
    void forceDelete(String pod) {
        client.pods().inNamespace(namespace).withName(pod).withGracePeriod(0).delete();
    }

    void deleteWithGrace(String pod) {
        client.pods().inNamespace(namespace).withName(pod).delete();
    }

    @Override
    public void close() {
        client.close();
    }
}

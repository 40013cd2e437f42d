package dev.holdfast.e2e;

import static org.awaitility.Awaitility.await;

import com.fasterxml.jackson.databind.JsonNode;
import com.marcnuri.helm.Helm;
import com.marcnuri.helm.Release;
import io.fabric8.kubernetes.api.model.ConfigMapBuilder;
import io.fabric8.kubernetes.api.model.Pod;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Pods that compete for a lock. Each one runs a server that returns the state of the lock. The lock has the name of the
 * workload.
 *
 * @param values the values of the test chart
 */
record Workload(Kube kube, String name, Map<String, Object> values) {

    static final Duration LEASE = Duration.ofSeconds(3);

    private static final Path CHART = Project.ROOT.resolve("e2e/src/test/resources/workload");
    private static final Duration AWAIT_TIMEOUT = Duration.ofMinutes(3);

    /** Creates a workload whose pods are all Ready. The lock's Service reaches only the holder. */
    static Workload withService(Kube kube, String name) {
        return new Workload(kube, name, Map.of())
                .declare("{service: {ports: [{port: 80, targetPort: 8080}]}}")
                .with("name", name);
    }

    /**
     * Creates a workload whose only Ready pod is the holder. So a Service that selects all pods reaches only the
     * holder.
     */
    static Workload withGate(Kube kube, String name) {
        kube.apply("""
                apiVersion: v1
                kind: Service
                metadata:
                  name: %1$s
                spec:
                  selector: {app: %1$s}
                  ports: [{port: 80, targetPort: 8080}]
                """.formatted(name));
        return new Workload(kube, name, Map.of())
                .declare("{readinessGate: Holder}")
                .with("name", name);
    }

    private Workload declare(String exposure) {
        FencedStore.start(kube);
        kube.apply("""
                apiVersion: holdfast.dev/v1alpha1
                kind: DistributedLock
                metadata:
                  name: %s
                spec:
                  leaseDuration: 3s
                  exposure: %s
                """.formatted(name, exposure));
        kube.client()
                .resource(new ConfigMapBuilder()
                        .withNewMetadata()
                        .withName(name)
                        .endMetadata()
                        .withData(Map.of("server.pl", server()))
                        .build())
                .inNamespace(kube.namespace())
                .serverSideApply();
        return this;
    }

    /** Returns the server of the example leader-election, for this lock. */
    private String server() {
        try {
            Path example = Project.ROOT.resolve("examples/leader-election/deployment.yaml");
            return Manifests.read(Files.readString(example)).stream()
                    .map(manifest -> manifest.at("/data/server.pl").asText())
                    .filter(text -> !text.isEmpty())
                    .findFirst()
                    .orElseThrow()
                    .replace("/v1/locks/payments", "/v1/locks/" + name);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /**
     * Returns the workload with another value of the chart. The cluster has it after {@link #apply} or
     * {@link #upgrade}.
     */
    Workload with(String value, Object newValue) {
        Map<String, Object> changed = new HashMap<>(values);
        changed.put(value, newValue);
        return new Workload(kube, name, Map.copyOf(changed));
    }

    /** Applies the manifests, like {@code kubectl apply}. */
    Workload apply() {
        kube.apply(manifest());
        return this;
    }

    String manifest() {
        var template = new Helm(CHART).template().withName(name);
        template.set("image", Images.app());
        values.forEach(template::set);
        return template.call();
    }

    /** Installs or upgrades the chart, like {@code helm upgrade --install --wait}. */
    Release upgrade(Path kubeconfig, Duration atMost) {
        var upgrade = new Helm(CHART)
                .upgrade()
                .install()
                .withKubeConfig(kubeconfig)
                .withNamespace(kube.namespace())
                .withName(name)
                .waitReady()
                .withTimeout((int) atMost.toSeconds());
        upgrade.set("image", Images.app());
        values.forEach(upgrade::set);
        return upgrade.call();
    }

    /** Returns the pods that are not being deleted. */
    List<Pod> pods() {
        return kube.pods("app", name).stream()
                .filter(pod -> pod.getMetadata().getDeletionTimestamp() == null)
                .toList();
    }

    /** Returns the names of the pods for which this condition is True. */
    List<String> podsWithCondition(String condition) {
        return pods().stream()
                .filter(pod -> Payments.condition(pod, condition).equals("True"))
                .map(pod -> pod.getMetadata().getName())
                .toList();
    }

    List<String> readyPods() {
        return podsWithCondition("Ready");
    }

    /** Returns the pods whose condition says that they hold the lock. */
    List<String> holders() {
        return podsWithCondition("holdfast.dev/" + name);
    }

    List<String> podsWithHolderLabel() {
        return kube.pods("holder.holdfast.dev/" + name, "true").stream()
                .map(pod -> pod.getMetadata().getName())
                .toList();
    }

    /** Returns the pods that the lock's Service reaches. */
    List<String> endpoints() {
        JsonNode slice = kube.resource("discovery.k8s.io/v1", "EndpointSlice", name + "-holder");
        List<String> pods = new ArrayList<>();
        slice.path("endpoints")
                .forEach(endpoint -> pods.add(endpoint.at("/targetRef/name").asText()));
        return pods;
    }

    List<String> ofRevision(int revision) {
        return pods().stream()
                .filter(pod -> Integer.toString(revision)
                        .equals(pod.getMetadata().getAnnotations().get("revision")))
                .map(pod -> pod.getMetadata().getName())
                .toList();
    }

    /**
     * Waits until there are exactly this many pods, all of this revision and with ready containers, and one of them
     * holds the lock.
     */
    void awaitRollout(int replicas, int revision) {
        await(replicas + " pods of revision " + revision + ", one of which holds")
                .atMost(AWAIT_TIMEOUT)
                .until(() -> pods().size() == replicas
                        && ofRevision(revision).size() == replicas
                        && podsWithCondition("ContainersReady").size() == replicas
                        && holders().size() == 1);
    }

    /** Returns the writes of the pods to the store. */
    FencedStore.Writes writes() {
        return new FencedStore(kube).writes(name);
    }

    /** Waits until the last leader of this log, or a later one, has written. Returns all writes so far. */
    FencedStore.Writes awaitWriteOf(CallLog log) {
        return new FencedStore(kube)
                .awaitToken(name, log.leaders().inOrder().getLast().token());
    }

    JsonNode lock() {
        return kube.resource("holdfast.dev/v1alpha1", "DistributedLock", name);
    }

    JsonNode stateIn(String pod) {
        return Kube.json(kube.exec(pod, "app", "curl", "-s", "http://127.0.0.1:4040/v1/locks/" + name));
    }

    void resign(String pod, String body) {
        kube.exec(
                pod,
                "app",
                "curl",
                "-sf",
                "-X",
                "POST",
                "-d",
                body,
                "http://127.0.0.1:4040/v1/locks/" + name + "/resign");
    }
}

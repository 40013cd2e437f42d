package dev.holdfast.e2e;

import static org.awaitility.Awaitility.await;

import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.client.KubernetesClientException;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.function.Predicate;

/** The pods of an example's application, and their logs. */
record ExamplePods(Kube kube, String app, String container) {

    private static final Duration AWAIT_TIMEOUT = Duration.ofMinutes(3);

    /** Returns the pods that are not being deleted. */
    List<Pod> all() {
        return kube.pods("app", app).stream()
                .filter(pod -> pod.getMetadata().getDeletionTimestamp() == null)
                .toList();
    }

    Pod named(String name) {
        return Objects.requireNonNull(
                kube.client()
                        .pods()
                        .inNamespace(kube.namespace())
                        .withName(name)
                        .get(),
                name);
    }

    /** Returns the log lines of the running containers, pod by pod. */
    List<String> lines() {
        return all().stream()
                .flatMap(pod -> lines(pod.getMetadata().getName()).stream())
                .toList();
    }

    List<String> lines(String pod) {
        try {
            String log = kube.client()
                    .pods()
                    .inNamespace(kube.namespace())
                    .withName(pod)
                    .inContainer(container)
                    .getLog();
            return log == null ? List.of() : log.lines().toList();
        } catch (KubernetesClientException _) {
            return List.of(); // The container has not started.
        }
    }

    /** Waits for a matching line, and returns the first one. */
    String awaitLine(String what, Predicate<String> matches) {
        return await(what)
                .atMost(AWAIT_TIMEOUT)
                .until(() -> lines().stream().filter(matches).toList(), found -> !found.isEmpty())
                .getFirst();
    }
}

package dev.holdfast.operator.lock.pods;

import dev.holdfast.crds.DistributedLock;
import io.fabric8.kubernetes.api.model.Node;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.client.KubernetesClient;
import io.fabric8.kubernetes.client.KubernetesClientException;
import java.net.HttpURLConnection;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Reads objects directly from the API server, because the informer caches can be stale even while their watches
 * respond. Each read blocks, and throws a {@link KubernetesClientException} if it fails. Thread-safe.
 */
public class LiveReads {

    /** The maximum number of pods that are read for one lock. It exceeds the number of holders that a lock can have. */
    private static final int MAX_PODS = 64;

    private static final int MAX_NODES = 16;

    private final KubernetesClient client;

    public LiveReads(KubernetesClient client) {
        this.client = client;
    }

    /** Reads the current version of the lock. Empty if it was deleted. */
    public Optional<DistributedLock> lock(DistributedLock cached) {
        return Optional.ofNullable(client.resource(cached).get());
    }

    /** Reads the pod that now has this pod's name. Empty if there is none. */
    protected Optional<Pod> pod(Pod cached) {
        return Optional.ofNullable(client.resource(cached).get());
    }

    /** Reads a Kubernetes node. Empty if it does not exist, or if the operator lacks the permission to list nodes. */
    public Optional<Node> node(String name) {
        try {
            return client.nodes().withField("metadata.name", name).list().getItems().stream()
                    .findAny();
        } catch (KubernetesClientException e) {
            if (e.getCode() == HttpURLConnection.HTTP_FORBIDDEN) {
                return Optional.empty();
            }
            throw e;
        }
    }

    /**
     * Reads the lock's non-terminated pods again, the holders first. A pod is left out if it was deleted, was replaced
     * by another one of the same name, or no longer names the lock.
     */
    public final LockHolders pods(LockHolders cached) {
        List<Pod> current = new ArrayList<>(cached.all());
        cached.living().stream()
                .sorted(Comparator.comparing(pod -> !cached.pods().contains(pod)
                        && !cached.silent().contains(pod.getMetadata().getName())))
                .limit(MAX_PODS)
                .forEach(old -> {
                    current.remove(old);
                    pod(old).filter(pod -> pod.getMetadata()
                                    .getUid()
                                    .equals(old.getMetadata().getUid()))
                            .filter(pod -> LockHolders.locksOf(pod).contains(cached.lock()))
                            .ifPresent(current::add);
                });
        return cached.withPods(current);
    }

    /**
     * Returns the names of these pods' Kubernetes nodes that are unreachable, which means that their {@code Ready}
     * condition is {@code Unknown}.
     */
    public final Set<String> lostNodes(List<Pod> pods) {
        return pods.stream()
                .flatMap(pod -> Stream.ofNullable(pod.getSpec().getNodeName()))
                .distinct()
                .limit(MAX_NODES)
                .filter(name -> node(name).map(Node::getStatus).stream()
                        .flatMap(status -> status.getConditions().stream())
                        .anyMatch(it -> "Ready".equals(it.getType()) && "Unknown".equals(it.getStatus())))
                .collect(Collectors.toSet());
    }
}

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
    private static final int MAX_POD_READS = 64;

    private static final int MAX_KUBERNETES_NODE_READS_PER_CALL = 16;

    private final KubernetesClient client;

    public LiveReads(KubernetesClient client) {
        this.client = client;
    }

    /** Reads the current version of the lock. Empty if it was deleted. */
    public Optional<DistributedLock> readLock(DistributedLock cached) {
        return Optional.ofNullable(client.resource(cached).get());
    }

    /** Reads the pod that now has this pod's name. Empty if there is none. */
    protected Optional<Pod> readPod(Pod cached) {
        return Optional.ofNullable(client.resource(cached).get());
    }

    /** Reads a Kubernetes node. Empty if it does not exist, or if the operator lacks the permission to list nodes. */
    public Optional<Node> readKubernetesNode(String name) {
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
     * Reads up to {@link #MAX_POD_READS} of the lock's non-terminated pods again from the API server, the holders
     * first. A pod is left out if it was deleted, was replaced by another one of the same name, or no longer names the
     * lock.
     */
    public final LockHolders readPods(LockHolders cached) {
        List<Pod> current = new ArrayList<>(cached.allPods());
        cached.livePods().stream()
                .sorted(Comparator.comparing(pod -> !isHolder(cached, pod)))
                .limit(MAX_POD_READS)
                .forEach(old -> {
                    current.remove(old);
                    readPod(old)
                            .filter(pod -> pod.getMetadata()
                                    .getUid()
                                    .equals(old.getMetadata().getUid()))
                            .filter(pod -> PodReports.locksOf(pod).contains(cached.lockName()))
                            .ifPresent(current::add);
                });
        return cached.withUpdatedPods(current);
    }

    /**
     * Returns the names of these pods' Kubernetes nodes that are unreachable, which means that their {@code Ready}
     * condition is {@code Unknown}.
     */
    public final Set<String> findLostKubernetesNodes(List<Pod> pods) {
        return findLostKubernetesNodes(pods.stream(), MAX_KUBERNETES_NODE_READS_PER_CALL);
    }

    /** Returns the names of the unreachable Kubernetes nodes among those of all holders, and of some other pods. */
    public final Set<String> findLostKubernetesNodes(LockHolders pods) {
        List<Pod> holders =
                pods.livePods().stream().filter(pod -> isHolder(pods, pod)).toList();
        return findLostKubernetesNodes(
                Stream.concat(holders.stream(), pods.livePods().stream()),
                Math.min(holders.size(), MAX_POD_READS) + MAX_KUBERNETES_NODE_READS_PER_CALL);
    }

    private Set<String> findLostKubernetesNodes(Stream<Pod> pods, int maxReads) {
        return pods.flatMap(pod -> Stream.ofNullable(pod.getSpec().getNodeName()))
                .distinct()
                .limit(maxReads)
                .filter(name -> readKubernetesNode(name).map(Node::getStatus).stream()
                        .flatMap(status -> status.getConditions().stream())
                        .anyMatch(it -> "Ready".equals(it.getType()) && "Unknown".equals(it.getStatus())))
                .collect(Collectors.toSet());
    }

    private static boolean isHolder(LockHolders pods, Pod pod) {
        return pods.holderPods().contains(pod)
                || pods.unreportedHolders().contains(pod.getMetadata().getName());
    }
}

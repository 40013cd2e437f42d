package dev.holdfast.operator.nodeset.managed;

import dev.holdfast.crds.RedisNodeSetStatus.Node;
import dev.holdfast.crds.RedisNodeSetStatus.State;
import dev.holdfast.operator.api.NodeSetNames;
import io.fabric8.kubernetes.api.model.ContainerState;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.api.model.PodCondition;
import java.util.Collection;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Explains why a Redis node is unreachable when its pod is still Pending. The node's Service then has no address, so
 * the connection error alone would wrongly suggest a DNS problem.
 *
 * @param pods the Redis pods of one node set
 */
public record PendingPodDiagnosis(Collection<Pod> pods) {

    /**
     * Returns the Redis node's status entry. If the node is unreachable and its pod is Pending, the connection error in
     * the entry is replaced by an explanation of why the pod is Pending.
     */
    public Node withReasonWhyPodIsPending(Node node) {
        return pods.stream()
                .filter(pod -> node.state() == State.Unreachable && isPendingPodOf(node, pod))
                .findAny()
                .map(pod ->
                        new Node(node.name(), node.address(), node.state(), describeWhyPending(pod), node.clusterIP()))
                .orElse(node);
    }

    private static boolean isPendingPodOf(Node node, Pod pod) {
        return pod.getMetadata().getName().equals(NodeSetNames.podName(node.name()))
                && pod.getStatus() != null
                && "Pending".equals(pod.getStatus().getPhase());
    }

    private static String describeWhyPending(Pod pod) {
        return "its pod " + pod.getMetadata().getName() + " is Pending"
                + schedulerMessage(pod)
                        .or(() -> kubeletMessage(pod))
                        .map(message -> ": " + message)
                        .orElse("; see the pod's Events");
    }

    private static Optional<String> schedulerMessage(Pod pod) {
        return pod.getStatus().getConditions().stream()
                .filter(it -> "PodScheduled".equals(it.getType()) && "False".equals(it.getStatus()))
                .map(PodCondition::getMessage)
                .filter(Objects::nonNull)
                .findAny();
    }

    /**
     * Returns the kubelet's message on why a container cannot start. A container that is merely being created has no
     * message, and is skipped.
     */
    private static Optional<String> kubeletMessage(Pod pod) {
        return pod.getStatus().getContainerStatuses().stream()
                .flatMap(container -> Stream.ofNullable(container.getState())
                        .map(ContainerState::getWaiting)
                        .filter(waiting -> waiting != null && waiting.getMessage() != null)
                        .map(waiting -> waiting.getReason() + " with the image " + container.getImage() + ": "
                                + waiting.getMessage()))
                .findFirst();
    }
}

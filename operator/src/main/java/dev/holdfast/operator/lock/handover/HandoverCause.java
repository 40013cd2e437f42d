package dev.holdfast.operator.lock.handover;

import dev.holdfast.contract.PodContract;
import dev.holdfast.contract.ResignRequest;
import io.fabric8.kubernetes.api.model.Pod;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Why the operator requests a hand-over, the most urgent first. It notes the cause in the holder's {@link
 * PodContract#rolloutAnnotation}, which tells the lock's history that no person has asked.
 */
public enum HandoverCause {
    UNREADY(" unready", "is not ready", "its containers were not ready"),
    CORDON(" cordon", "is on a cordoned Kubernetes node", "its Kubernetes node was cordoned"),
    ROLLOUT("", "has an older revision", "in a rollout"),
    PREFERENCE(" prefer", "has a worse rank in spec.prefer", "to a preferred pod");

    private final String suffix;
    private final String ofHolder;
    private final String inHistory;

    HandoverCause(String suffix, String ofHolder, String inHistory) {
        this.suffix = suffix;
        this.ofHolder = ofHolder;
        this.inHistory = inHistory;
    }

    /** The last request that the pod got, from anyone. */
    public static Optional<ResignRequest> lastRequest(String lock, Pod pod) {
        return ResignRequest.parse(
                pod.getMetadata().getAnnotations().getOrDefault(PodContract.resignAnnotation(lock), ""));
    }

    /** Empty unless the operator has asked the pod to hand over the lease with this token. */
    public static Optional<HandoverCause> noted(String lock, Pod pod, long token) {
        String note = pod.getMetadata().getAnnotations().get(PodContract.rolloutAnnotation(lock));
        return Stream.of(values())
                .filter(cause -> cause.note(token).equals(note))
                .findAny();
    }

    /** The value of the annotation. */
    String note(long token) {
        return token + suffix;
    }

    /** Follows the holder's name in an Event. */
    String ofHolder() {
        return ofHolder;
    }

    /** The message of the turn that has ended. */
    public String inHistory() {
        return inHistory;
    }
}

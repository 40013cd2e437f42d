package dev.holdfast.operator.lock.handover;

import dev.holdfast.contract.PodContract;
import dev.holdfast.contract.ResignRequest;
import io.fabric8.kubernetes.api.model.Pod;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Why the operator requests a hand-over, the most urgent cause first. Each cause has its rules in one
 * {@link HandoverPolicy}.
 *
 * <p>The operator records the cause in the holder's {@link PodContract#rolloutAnnotation}, so that the lock's history
 * can tell its requests from those of users.
 */
public enum HandoverCause {
    UNREADY(" unready", "is not ready", "its containers were not ready"),
    CORDON(" cordon", "is on a cordoned Kubernetes node", "its Kubernetes node was cordoned"),
    ROLLOUT("", "has an older revision", "in a rollout"),
    PREFERENCE(" prefer", "has a worse rank in spec.prefer", "to a preferred pod");

    private final String annotationSuffix;
    private final String eventPhrase;
    private final String historyMessage;

    HandoverCause(String annotationSuffix, String eventPhrase, String historyMessage) {
        this.annotationSuffix = annotationSuffix;
        this.eventPhrase = eventPhrase;
        this.historyMessage = historyMessage;
    }

    /** The last hand-over request in the pod's annotation, whether it came from the operator or from a user. */
    public static Optional<ResignRequest> lastResignRequest(String lock, Pod pod) {
        return ResignRequest.parse(
                pod.getMetadata().getAnnotations().getOrDefault(PodContract.resignAnnotation(lock), ""));
    }

    /**
     * The cause that the operator recorded when it requested a hand-over of the lease with this token. Empty if it
     * requested none.
     */
    public static Optional<HandoverCause> recordedCause(String lock, Pod pod, long token) {
        String note = pod.getMetadata().getAnnotations().get(PodContract.rolloutAnnotation(lock));
        return Stream.of(values())
                .filter(cause -> cause.annotationValue(token).equals(note))
                .findAny();
    }

    /** The value of {@link PodContract#rolloutAnnotation} that records this cause for the lease with this token. */
    String annotationValue(long token) {
        return token + annotationSuffix;
    }

    /** The phrase that follows the holder's name in an Event, such as "is not ready". */
    String eventPhrase() {
        return eventPhrase;
    }

    /** The message that the lock's history shows for a term that ended for this cause. */
    public String historyMessage() {
        return historyMessage;
    }
}

package dev.holdfast.operator.lock.handover;

import io.fabric8.kubernetes.api.model.Pod;
import java.time.Instant;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Records that the operator chose another pod for the lock because this pod failed. The pod either turned unready while
 * it held the lock, or became unable to work after it was named as successor. The record is stored in an annotation of
 * the failed pod.
 *
 * <p>Such a pod may look healthy as a standby and then fail again, so its backoff grows with each failure.
 * {@link Nomination} cannot serve this purpose, because it is discarded once the pod has held the lock.
 *
 * @param token the fencing token of the lease that was to be handed over
 * @param failureCount the number of failures, starting at 1
 * @param wasReplacedByCordonedPod whether the pod that was named instead was on a cordoned Kubernetes node
 */
record PodFailure(long token, int failureCount, Instant failedAt, boolean wasReplacedByCordonedPod) {

    private static final Pattern ANNOTATION_FORMAT =
            Pattern.compile("(\\d{1,16}) ([1-9]\\d{0,3}) (\\d{1,11})( cordon)?");

    static String annotationName(String lock) {
        return "failed.holdfast.dev/" + lock;
    }

    static Optional<PodFailure> of(String lock, Pod pod) {
        return Optional.of(ANNOTATION_FORMAT.matcher(
                        pod.getMetadata().getAnnotations().getOrDefault(annotationName(lock), "")))
                .filter(Matcher::matches)
                .map(found -> new PodFailure(
                        Long.parseLong(found.group(1)),
                        Integer.parseInt(found.group(2)),
                        Instant.ofEpochSecond(Long.parseLong(found.group(3))),
                        found.group(4) != null));
    }

    /**
     * Creates the record of a new failure. The count grows only once per lease, because the operator may have to repeat
     * its request.
     */
    static PodFailure next(Optional<PodFailure> last, long token, Instant now, boolean wasReplacedByCordonedPod) {
        int failureCount = last.map(it -> it.token == token
                        ? it.failureCount
                        : Math.min(it.failureCount + 1, Nomination.MAX_ATTEMPT_COUNT))
                .orElse(1);
        return new PodFailure(token, failureCount, now, wasReplacedByCordonedPod);
    }

    /** When the backoff ends, so that the pod may be named as successor again. */
    Instant backoffEnd() {
        return failedAt.plus(Nomination.backoff(failureCount));
    }

    /** Serializes this failure as the value of the pod's annotation. */
    String annotationValue() {
        return token + " " + failureCount + ' ' + failedAt.getEpochSecond()
                + (wasReplacedByCordonedPod ? " cordon" : "");
    }
}

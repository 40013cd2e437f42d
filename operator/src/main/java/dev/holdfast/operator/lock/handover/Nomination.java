package dev.holdfast.operator.lock.handover;

import io.fabric8.kubernetes.api.model.Pod;
import java.time.Duration;
import java.time.Instant;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Records that the operator has named a pod as successor, for any cause except a rollout. Each attempt interrupts the
 * work, so a pod that does not take and keep the lock gets an exponential backoff.
 *
 * <p>The record is stored in an annotation of the named pod. It therefore survives a restart of the operator, and a new
 * pod of the same name starts without one.
 *
 * @param token the fencing token of the lease that was to be handed over
 * @param attempt the number of the attempt, starting at 1
 * @param isFailureReported whether an Event has reported that the attempt failed
 */
record Nomination(long token, int attempt, Instant nominatedAt, boolean isFailureReported) {

    private static final Duration MAX_BACKOFF = Duration.ofDays(1);
    static final int MAX_ATTEMPT_COUNT = 9999;
    private static final Pattern ANNOTATION_FORMAT =
            Pattern.compile("(\\d{1,16}) ([1-9]\\d{0,3}) (\\d{1,11})( failed)?");

    static String annotationName(String lock) {
        return "named.holdfast.dev/" + lock;
    }

    /**
     * Reads the pod's annotation that records that it was named as successor. Empty if the annotation is missing or
     * malformed, or if the nomination has succeeded. It counts as successful if the pod has itself been asked to hand
     * over a later lease (one with a greater fencing token), because it must have held the lock for that.
     */
    static Optional<Nomination> of(String lock, Pod pod) {
        Matcher found =
                ANNOTATION_FORMAT.matcher(pod.getMetadata().getAnnotations().getOrDefault(annotationName(lock), ""));
        if (!found.matches()) {
            return Optional.empty();
        }
        long token = Long.parseLong(found.group(1));
        return HandoverCause.lastResignRequest(lock, pod)
                        .filter(request -> request.token() > token)
                        .isPresent()
                ? Optional.empty()
                : Optional.of(new Nomination(
                        token,
                        Integer.parseInt(found.group(2)),
                        Instant.ofEpochSecond(Long.parseLong(found.group(3))),
                        found.group(4) != null));
    }

    /**
     * Creates the record of a new attempt to hand the lock over to this pod. The attempt number does not grow if the
     * previous record is for the same lease, because the operator may have written that record and then failed to write
     * the hand-over request.
     */
    static Nomination next(Optional<Nomination> last, long token, Instant now) {
        int attempt = last.map(it -> it.token == token ? it.attempt : Math.min(it.attempt + 1, MAX_ATTEMPT_COUNT))
                .orElse(1);
        return new Nomination(token, attempt, now, false);
    }

    Nomination withFailureMarkedAsReported() {
        return new Nomination(token, attempt, nominatedAt, true);
    }

    /** When the backoff ends, so that the pod may be named as successor again. */
    Instant backoffEnd() {
        return nominatedAt.plus(backoff(attempt));
    }

    /** The backoff after this attempt. It doubles with each attempt, up to {@link #MAX_BACKOFF}. */
    static Duration backoff(int attempt) {
        Duration backoff = Succession.STABILIZATION_PERIOD.multipliedBy(1L << Math.min(attempt - 1, 16));
        return backoff.compareTo(MAX_BACKOFF) < 0 ? backoff : MAX_BACKOFF;
    }

    /** The message that reports this attempt as failed, for an Event or a condition. */
    String failureMessage(String pod) {
        return pod + " was named as successor at " + nominatedAt + " (attempt " + attempt
                + "), but did not acquire the lock or lost it soon; the operator does not name it again before "
                + backoffEnd() + "; read the log of its sidecar, or delete the pod";
    }

    /** Serializes this nomination as the value of the pod's annotation. */
    String annotationValue() {
        return token + " " + attempt + ' ' + nominatedAt.getEpochSecond() + (isFailureReported ? " failed" : "");
    }
}

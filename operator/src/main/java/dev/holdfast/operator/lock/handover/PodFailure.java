package dev.holdfast.operator.lock.handover;

import io.fabric8.kubernetes.api.model.Pod;
import java.time.Instant;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * That a pod has turned unready as a holder, or has failed as a named successor, so that the operator named another one. The
 * pod may look healthy as a standby and fail again, so it waits longer each time. It carries this as an annotation. A {@link
 * Nomination} would not do, because that is forgotten once the pod has held the lock.
 *
 * @param token of the lease that was to be handed over
 * @param count from 1 on
 * @param isDespiteCordon whether the other pod was on a cordoned Kubernetes node
 */
record PodFailure(long token, int count, Instant at, boolean isDespiteCordon) {

    private static final Pattern TEXT = Pattern.compile("(\\d{1,16}) ([1-9]\\d{0,3}) (\\d{1,11})( cordon)?");

    static String annotation(String lock) {
        return "failed.holdfast.dev/" + lock;
    }

    static Optional<PodFailure> of(String lock, Pod pod) {
        return Optional.of(TEXT.matcher(pod.getMetadata().getAnnotations().getOrDefault(annotation(lock), "")))
                .filter(Matcher::matches)
                .map(found -> new PodFailure(
                        Long.parseLong(found.group(1)),
                        Integer.parseInt(found.group(2)),
                        Instant.ofEpochSecond(Long.parseLong(found.group(3))),
                        found.group(4) != null));
    }

    /** A failure counts once for each lease, because the operator may have to repeat its request. */
    static PodFailure next(Optional<PodFailure> last, long token, Instant now, boolean isDespiteCordon) {
        int count = last.map(it -> it.token == token ? it.count : Math.min(it.count + 1, Nomination.MOST_COUNTED))
                .orElse(1);
        return new PodFailure(token, count, now, isDespiteCordon);
    }

    /** When the pod may be named again. */
    Instant again() {
        return at.plus(Nomination.pause(count));
    }

    /** The value of the annotation. */
    String text() {
        return token + " " + count + ' ' + at.getEpochSecond() + (isDespiteCordon ? " cordon" : "");
    }
}

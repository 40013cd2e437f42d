package dev.holdfast.operator.lock.handover;

import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.DistributedLockStatus;
import dev.holdfast.crds.DistributedLockStatus.TermRecord;
import dev.holdfast.operator.lock.pods.LockHolders.HeldLease;
import java.time.DateTimeException;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Looks up in a lock's history when its pods held it. A pod's condition is no reliable source for that, because a
 * restarted sidecar writes a new transition time.
 */
record RecentTerms(List<TermRecord> history, Instant now) {

    /**
     * How long after a term the kubelet may still report a readiness probe that passed only because the pod held the
     * lock.
     */
    private static final Duration READINESS_REPORT_LAG = Duration.ofSeconds(15);

    static List<TermRecord> historyOf(DistributedLock lock) {
        return Optional.ofNullable(lock.getStatus())
                .map(DistributedLockStatus::history)
                .orElse(List.of());
    }

    /** When the holder's current term started. Empty until the lock's status shows the term. */
    Optional<Instant> termStart(HeldLease heldLease) {
        return termsOf(heldLease.pod().getMetadata().getName())
                .filter(term -> term.fencingToken() == heldLease.token())
                .map(term -> parseTimeOrNow(term.since()))
                .findAny();
    }

    /**
     * Returns the end of a standby's last term, if the pod became ready during one of its terms as holder. Empty
     * otherwise. The readiness probe of such a pod may pass only while the pod holds the lock, so the pod may wrongly
     * appear ready for a while after the returned time.
     */
    Optional<Instant> lastTermEndIfTurnedReadyAsHolder(RankedPod pod) {
        Instant ready = pod.readySince();
        boolean turnedReadyAsHolder = termsOf(pod.name())
                .anyMatch(term -> !ready.isBefore(parseTimeOrNow(term.since()))
                        && !ready.isAfter(parseTimeOrNow(term.until()).plus(READINESS_REPORT_LAG)));
        return turnedReadyAsHolder
                ? termsOf(pod.name()).map(term -> parseTimeOrNow(term.until())).max(Comparator.naturalOrder())
                : Optional.empty();
    }

    private Stream<TermRecord> termsOf(String pod) {
        return history.stream().filter(term -> pod.equals(term.pod()));
    }

    /** Parses a timestamp. Returns the current time if it is absent or malformed. */
    private Instant parseTimeOrNow(@Nullable String text) {
        try {
            return text == null ? now : Instant.parse(text);
        } catch (DateTimeException _) {
            return now;
        }
    }
}

package dev.holdfast.operator.lock.handover;

import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.DistributedLockStatus;
import dev.holdfast.crds.DistributedLockStatus.Turn;
import dev.holdfast.operator.lock.pods.LockHolders.Hold;
import java.time.DateTimeException;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** When pods have held a lock, according to its history. A pod's condition does not tell, because a restarted sidecar writes a new time. */
record RecentTerms(List<Turn> history, Instant now) {

    /** For this time after a term, the kubelet may still report a probe that passed because of the lock. */
    private static final Duration PROBE_DELAY = Duration.ofSeconds(15);

    static List<Turn> historyOf(DistributedLock lock) {
        return Optional.ofNullable(lock.getStatus())
                .map(DistributedLockStatus::history)
                .orElse(List.of());
    }

    /** Empty until the status shows the term. */
    Optional<Instant> start(Hold hold) {
        return termsOf(hold.pod().getMetadata().getName())
                .filter(term -> term.fencingToken() == hold.token())
                .map(term -> time(term.since()))
                .findAny();
    }

    /** The end of a ready standby's last term. Empty if it turned ready without the lock, because then its probe needs none. */
    Optional<Instant> endIfReadyAsHolder(RankedPod pod) {
        Instant ready = pod.readySince();
        boolean turnedReadyAsHolder = termsOf(pod.name())
                .anyMatch(term -> !ready.isBefore(time(term.since()))
                        && !ready.isAfter(time(term.until()).plus(PROBE_DELAY)));
        return turnedReadyAsHolder
                ? termsOf(pod.name()).map(term -> time(term.until())).max(Comparator.naturalOrder())
                : Optional.empty();
    }

    private Stream<Turn> termsOf(String pod) {
        return history.stream().filter(term -> pod.equals(term.pod()));
    }

    /** Now, if the text is absent or no time. */
    private Instant time(@Nullable String text) {
        try {
            return text == null ? now : Instant.parse(text);
        } catch (DateTimeException _) {
            return now;
        }
    }
}

package dev.holdfast.operator.lock.handover;

import static dev.holdfast.operator.lock.handover.HandoverCause.PREFERENCE;
import static dev.holdfast.operator.lock.handover.Succession.STABILIZATION_PERIOD;
import static java.util.stream.Collectors.joining;

import dev.holdfast.contract.ResignRequest;
import dev.holdfast.operator.api.Conditions;
import dev.holdfast.operator.lock.pods.LockHolders.HeldLease;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * The condition {@code Preferred} of a lock with {@code spec.prefer}: whether the best pod holds the lock, and if not,
 * why. Its messages count whole minutes, so that the status rarely changes.
 *
 * @param nextChangeAt the next time at which the message changes even if no pod does
 */
public record PreferredCondition(String reason, String message, Optional<Instant> nextChangeAt) {

    private static final String TYPE = "Preferred";
    private static final String REASON_BEST_POD_HOLDS = "BestPodHolds";
    private static final String REASON_NO_HOLDER = "NoHolder";
    private static final String REASON_BETTER_POD_NOT_READY = "BetterPodNotReady";
    static final String REASON_BETTER_POD_DID_NOT_ACQUIRE = "BetterPodDidNotAcquire";

    /**
     * Limits the label list in a message. The operator's cache truncates long messages, so a longer one would always
     * look changed and the status would be written again and again.
     */
    private static final int MAX_LABELS_TEXT_CHARS = 1000;

    private PreferredCondition(String reason, String message) {
        this(reason, message, Optional.empty());
    }

    /** Computes the condition. Empty for a lock without {@code spec.prefer}. */
    public static Optional<PreferredCondition> of(Succession succession) {
        if (succession.spec().preferred().isEmpty()) {
            return Optional.empty();
        }
        List<HeldLease> holds = succession.pods().leases();
        return Optional.of(
                holds.isEmpty()
                        ? new PreferredCondition(REASON_NO_HOLDER, "no pod of this cluster holds the lock")
                        : of(succession, holds.getFirst()));
    }

    private static PreferredCondition of(Succession succession, HeldLease heldLease) {
        RankedPod holder = succession.holder(heldLease);
        List<Map<String, String>> prefer = succession.spec().preferred();
        if (succession.rankedPods().stream().allMatch(pod -> pod.preferenceRank() == prefer.size())) {
            return new PreferredCondition("NoPodHasLabel", missingLabelsMessage(prefer));
        }
        Optional<String> successor = succession.dueHandovers().stream()
                .map(plannedHandover -> plannedHandover.successor().name())
                .findFirst()
                .or(() -> succession.pendingHandoverRequest(heldLease).map(ResignRequest::successor));
        List<RankedPod> better = succession.rankedPods().stream()
                .filter(pod -> pod.preferenceRank() < holder.preferenceRank())
                .toList();
        if (better.isEmpty()) {
            String holds = holder.name() + " holds the lock and has "
                    + formatLabels(prefer.subList(holder.preferenceRank(), holder.preferenceRank() + 1));
            return new PreferredCondition(
                    REASON_BEST_POD_HOLDS,
                    holder.preferenceRank() == 0
                            ? holds
                            : holds + "; " + missingLabelsMessage(prefer.subList(0, holder.preferenceRank())));
        }
        if (better.stream().anyMatch(pod -> successor.equals(Optional.of(pod.name())))) {
            return new PreferredCondition(
                    "MovingToBetterPod", holder.name() + " was asked to hand over to " + successor.orElseThrow());
        }
        return succession
                .successorCandidates(heldLease, PREFERENCE)
                .filter(_ -> !succession.spec().suspends())
                .min(Comparator.comparing(pod -> succession.earliestHandoverTime(heldLease, pod, PREFERENCE)))
                .map(pod -> explainDelayedHandover(succession, heldLease, pod))
                .orElseGet(() -> explainIneligiblePod(succession, better.getFirst()));
    }

    private static PreferredCondition explainIneligiblePod(Succession succession, RankedPod pod) {
        String why;
        if (succession.spec().suspends()) {
            why = "the lock has spec.suspend";
        } else if (pod.isCordoned()) {
            why = "its Kubernetes node " + pod.pod().getSpec().getNodeName() + " is cordoned";
        } else {
            why = pod.whyCannotTakeOver(succession.pods()).orElse("it has an older revision");
        }
        return new PreferredCondition(REASON_BETTER_POD_NOT_READY, pod.name() + " is better, but " + why);
    }

    /** Explains why the lock has not yet moved to a better pod that is able to take over. */
    private static PreferredCondition explainDelayedHandover(
            Succession succession, HeldLease heldLease, RankedPod pod) {
        RankedPod holder = succession.holder(heldLease);
        Optional<String> whyHarmful = holder.whyLosingLockWouldBeHarmful();
        if (whyHarmful.isPresent()) {
            return new PreferredCondition(
                    "HolderCannotMove",
                    pod.name() + " is better, but " + holder.name() + " keeps the lock: " + whyHarmful.get());
        }
        Optional<Instant> again =
                succession.podFailureBackoffEnd(pod, PREFERENCE).filter(succession.now()::isBefore);
        if (again.isPresent()) {
            return new PreferredCondition(
                    REASON_BETTER_POD_NOT_READY,
                    pod.name() + " is better, but it has failed lately; the operator does not name it again before "
                            + again.get(),
                    again);
        }
        Instant ready = pod.readySince();
        // Report a failed hand-over to this pod while its backoff lasts. If the pod has turned ready again since, and
        // its stabilization period ends later than the backoff, report that wait instead.
        Optional<Nomination> failure = succession
                .failedNomination(heldLease, pod)
                .filter(named -> !ready.isAfter(named.nominatedAt())
                        || named.backoffEnd().isAfter(ready.plus(STABILIZATION_PERIOD)))
                .filter(named -> named.backoffEnd().isAfter(succession.now()));
        if (failure.isPresent()) {
            return new PreferredCondition(
                    REASON_BETTER_POD_DID_NOT_ACQUIRE,
                    failure.get().failureMessage(pod.name()),
                    Optional.of(failure.get().backoffEnd()));
        }
        Instant held = succession.heldSince(heldLease);
        Instant since = held.isAfter(ready) ? held : ready;
        long minutes = Math.max(0, Duration.between(since, succession.now()).toMinutes());
        if (minutes >= STABILIZATION_PERIOD.toMinutes()) {
            return new PreferredCondition(
                    "MovingToBetterPod", pod.name() + " is better, and " + holder.name() + " is giving up the lock");
        }
        String what = held.isAfter(ready) ? "but " + holder.name() + " has held the lock" : "ready";
        return new PreferredCondition(
                "BetterPodSettling",
                pod.name() + " is better, " + what + " for " + minutes + " of " + STABILIZATION_PERIOD.toMinutes()
                        + " minutes",
                Optional.of(since.plus(Duration.ofMinutes(minutes + 1))));
    }

    private static String missingLabelsMessage(List<Map<String, String>> entries) {
        boolean isTopology = entries.stream()
                .flatMap(entry -> entry.keySet().stream())
                .anyMatch(key -> key.startsWith("topology.kubernetes.io/"));
        return "no pod has " + formatLabels(entries)
                + "; prefer reads the labels of pods, not of Kubernetes nodes, so set them in the pod template"
                + (isTopology
                        ? "; pods get the zone and region of their Kubernetes node only from Kubernetes 1.35 on"
                        : "");
    }

    private static String formatLabels(List<Map<String, String>> entries) {
        String text = entries.stream()
                .map(entry -> new TreeMap<>(entry)
                        .entrySet().stream()
                                .map(label -> label.getKey() + '=' + label.getValue())
                                .collect(joining(",")))
                .collect(joining(" or "));
        return text.length() > MAX_LABELS_TEXT_CHARS ? text.substring(0, MAX_LABELS_TEXT_CHARS) + "..." : text;
    }

    public void addTo(Conditions conditions) {
        if (reason.equals(REASON_NO_HOLDER)) {
            conditions.setUnknown(TYPE, reason, message);
        } else {
            conditions.set(TYPE, reason.equals(REASON_BEST_POD_HOLDS), reason, message);
        }
    }
}

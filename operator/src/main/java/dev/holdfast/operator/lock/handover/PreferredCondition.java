package dev.holdfast.operator.lock.handover;

import static dev.holdfast.operator.lock.handover.HandoverCause.PREFERENCE;
import static dev.holdfast.operator.lock.handover.Succession.SETTLING;
import static java.util.stream.Collectors.joining;

import dev.holdfast.contract.ResignRequest;
import dev.holdfast.operator.api.Conditions;
import dev.holdfast.operator.lock.pods.LockHolders.Hold;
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
 * @param changes the next time at which the message changes even if no pod does
 */
public record PreferredCondition(String reason, String message, Optional<Instant> changes) {

    private static final String TYPE = "Preferred";
    private static final String BEST = "BestPodHolds";
    private static final String NO_HOLDER = "NoHolder";
    private static final String NOT_READY = "BetterPodNotReady";
    static final String NOT_ACQUIRED = "BetterPodDidNotAcquire";

    /**
     * Limits the label list in a message. The operator's cache truncates long messages, so a longer one would always
     * look changed and the status would be written again and again.
     */
    private static final int LONGEST_LABELS = 1000;

    private PreferredCondition(String reason, String message) {
        this(reason, message, Optional.empty());
    }

    /** Computes the condition. Empty for a lock without {@code spec.prefer}. */
    public static Optional<PreferredCondition> of(Succession succession) {
        if (succession.spec().preferred().isEmpty()) {
            return Optional.empty();
        }
        List<Hold> holds = succession.pods().holds();
        return Optional.of(
                holds.isEmpty()
                        ? new PreferredCondition(NO_HOLDER, "no pod of this cluster holds the lock")
                        : of(succession, holds.getFirst()));
    }

    private static PreferredCondition of(Succession succession, Hold hold) {
        RankedPod holder = succession.holder(hold);
        List<Map<String, String>> prefer = succession.spec().preferred();
        if (succession.ranked().stream().allMatch(pod -> pod.rank() == prefer.size())) {
            return new PreferredCondition("NoPodHasLabel", missing(prefer));
        }
        Optional<String> successor = succession.transfers().stream()
                .map(transfer -> transfer.successor().name())
                .findFirst()
                .or(() -> succession.request(hold).map(ResignRequest::successor));
        List<RankedPod> better = succession.ranked().stream()
                .filter(pod -> pod.rank() < holder.rank())
                .toList();
        if (better.isEmpty()) {
            String holds = holder.name() + " holds the lock and has "
                    + labels(prefer.subList(holder.rank(), holder.rank() + 1));
            return new PreferredCondition(
                    BEST, holder.rank() == 0 ? holds : holds + "; " + missing(prefer.subList(0, holder.rank())));
        }
        if (better.stream().anyMatch(pod -> successor.equals(Optional.of(pod.name())))) {
            return new PreferredCondition(
                    "MovingToBetterPod", holder.name() + " was asked to hand over to " + successor.orElseThrow());
        }
        return succession
                .candidates(hold, PREFERENCE)
                .filter(_ -> !succession.spec().suspends())
                .min(Comparator.comparing(pod -> succession.due(hold, pod, PREFERENCE)))
                .map(pod -> waiting(succession, hold, pod))
                .orElseGet(() -> notReady(succession, better.getFirst()));
    }

    private static PreferredCondition notReady(Succession succession, RankedPod pod) {
        String why;
        if (succession.spec().suspends()) {
            why = "the lock has spec.suspend";
        } else if (pod.isCordoned()) {
            why = "its Kubernetes node " + pod.pod().getSpec().getNodeName() + " is cordoned";
        } else {
            why = pod.obstacle(succession.pods()).orElse("it has an older revision");
        }
        return new PreferredCondition(NOT_READY, pod.name() + " is better, but " + why);
    }

    /** Explains why the lock has not yet moved to a better pod that is able to take over. */
    private static PreferredCondition waiting(Succession succession, Hold hold, RankedPod pod) {
        RankedPod holder = succession.holder(hold);
        Optional<String> bond = holder.bond();
        if (bond.isPresent()) {
            return new PreferredCondition(
                    "HolderCannotMove",
                    pod.name() + " is better, but " + holder.name() + " keeps the lock: " + bond.get());
        }
        Optional<Instant> again = succession.backOff(pod, PREFERENCE).filter(succession.now()::isBefore);
        if (again.isPresent()) {
            return new PreferredCondition(
                    NOT_READY,
                    pod.name() + " is better, but it has failed lately; the operator does not name it again before "
                            + again.get(),
                    again);
        }
        Instant ready = pod.readySince();
        // If the pod has restarted since its failed attempt, report that it is settling, unless its backoff ends later.
        Optional<Nomination> failure = succession
                .failure(hold, pod)
                .filter(named -> !ready.isAfter(named.at()) || named.again().isAfter(ready.plus(SETTLING)))
                .filter(named -> named.again().isAfter(succession.now()));
        if (failure.isPresent()) {
            return new PreferredCondition(
                    NOT_ACQUIRED,
                    failure.get().failure(pod.name()),
                    Optional.of(failure.get().again()));
        }
        Instant held = succession.heldSince(hold);
        Instant since = held.isAfter(ready) ? held : ready;
        long minutes = Math.max(0, Duration.between(since, succession.now()).toMinutes());
        if (minutes >= SETTLING.toMinutes()) {
            return new PreferredCondition(
                    "MovingToBetterPod", pod.name() + " is better, and " + holder.name() + " is giving up the lock");
        }
        String what = held.isAfter(ready) ? "but " + holder.name() + " has held the lock" : "ready";
        return new PreferredCondition(
                "BetterPodSettling",
                pod.name() + " is better, " + what + " for " + minutes + " of " + SETTLING.toMinutes() + " minutes",
                Optional.of(since.plus(Duration.ofMinutes(minutes + 1))));
    }

    private static String missing(List<Map<String, String>> entries) {
        boolean isTopology = entries.stream()
                .flatMap(entry -> entry.keySet().stream())
                .anyMatch(key -> key.startsWith("topology.kubernetes.io/"));
        return "no pod has " + labels(entries)
                + "; prefer reads the labels of pods, not of Kubernetes nodes, so set them in the pod template"
                + (isTopology
                        ? "; pods get the zone and region of their Kubernetes node only from Kubernetes 1.35 on"
                        : "");
    }

    private static String labels(List<Map<String, String>> entries) {
        String text = entries.stream()
                .map(entry -> new TreeMap<>(entry)
                        .entrySet().stream()
                                .map(label -> label.getKey() + '=' + label.getValue())
                                .collect(joining(",")))
                .collect(joining(" or "));
        return text.length() > LONGEST_LABELS ? text.substring(0, LONGEST_LABELS) + "..." : text;
    }

    public void addTo(Conditions conditions) {
        if (reason.equals(NO_HOLDER)) {
            conditions.setUnknown(TYPE, reason, message);
        } else {
            conditions.set(TYPE, reason.equals(BEST), reason, message);
        }
    }
}

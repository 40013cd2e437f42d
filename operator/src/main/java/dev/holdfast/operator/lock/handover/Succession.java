package dev.holdfast.operator.lock.handover;

import static dev.holdfast.operator.lock.handover.HandoverCause.CORDON;
import static dev.holdfast.operator.lock.handover.HandoverCause.PREFERENCE;
import static dev.holdfast.operator.lock.handover.HandoverCause.ROLLOUT;

import dev.holdfast.contract.Preference;
import dev.holdfast.contract.ResignRequest;
import dev.holdfast.crds.DistributedLockSpec;
import dev.holdfast.crds.DistributedLockSpec.Mode;
import dev.holdfast.crds.DistributedLockSpec.ReadinessGate;
import dev.holdfast.operator.lock.pods.LockHolders;
import dev.holdfast.operator.lock.pods.LockHolders.Hold;
import io.fabric8.kubernetes.api.model.Pod;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * Decides which holders of a lock hand over, and to whom. It has no memory and calls no server.
 *
 * @param ranked the living pods, in {@link RankedPod#ORDER}
 */
public record Succession(DistributedLockSpec spec, LockHolders pods, List<RankedPod> ranked, Instant now) {

    /** Before a lock moves for a better rank, the holder has held it and the successor has been ready for this time. */
    static final Duration SETTLING = Duration.ofMinutes(5);

    /** A hand-over that the operator should request. */
    record Transfer(Hold hold, RankedPod successor, HandoverCause cause) {}

    /** @param revisions is asked only if they can matter, because it may call the API server */
    static Succession of(
            DistributedLockSpec spec,
            LockHolders pods,
            Function<Pod, Cordon> cordons,
            Supplier<Revisions> revisions,
            Instant now) {
        Succession plain = new Succession(spec, pods, rank(spec, pods, cordons, Revisions.NONE), now);
        boolean mayMove = plain.movable().stream()
                .map(plain::holder)
                .anyMatch(holder -> plain.ranked.stream().anyMatch(plain::takesOverInRollout)
                        || holder.isCordoned()
                        || plain.ranked.stream().anyMatch(pod -> pod.rank() < holder.rank()));
        return mayMove ? new Succession(spec, pods, rank(spec, pods, cordons, revisions.get()), now) : plain;
    }

    private static List<RankedPod> rank(
            DistributedLockSpec spec, LockHolders pods, Function<Pod, Cordon> cordons, Revisions revisions) {
        return pods.living().stream()
                .map(pod -> new RankedPod(
                        pod,
                        cordons.apply(pod),
                        revisions.isOutdated(pod.getMetadata().getName()),
                        revisions.workload(pod.getMetadata().getName()),
                        Preference.rank(spec.preferred(), pod.getMetadata().getLabels())))
                .sorted(RankedPod.ORDER)
                .toList();
    }

    /** At most one for each holder, and each to another pod. */
    List<Transfer> transfers() {
        List<Transfer> transfers = new ArrayList<>();
        Set<String> named = new HashSet<>();
        pods.holds().stream()
                .filter(hold -> isUnderWay(hold, CORDON) || isUnderWay(hold, PREFERENCE))
                .forEach(hold -> request(hold).ifPresent(request -> named.add(request.successor())));
        for (Hold hold : movable()) {
            causes(hold)
                    .flatMap(cause -> candidates(hold, cause)
                            .filter(pod -> !named.contains(pod.name()) && isDue(hold, pod, cause))
                            .map(pod -> new Transfer(hold, pod, cause)))
                    .findFirst()
                    .ifPresent(transfer -> {
                        named.add(transfer.successor.name());
                        transfers.add(transfer);
                    });
        }
        return transfers;
    }

    /** When the mere passing of time makes a hand-over due. */
    Optional<Instant> nextDue() {
        return movable().stream()
                .flatMap(hold -> causes(hold)
                        .filter(cause -> cause != ROLLOUT)
                        .flatMap(cause -> candidates(hold, cause).map(pod -> due(hold, pod, cause))))
                .filter(now::isBefore)
                .min(Comparator.naturalOrder());
    }

    /** A pod that is being deleted releases the lock by itself, when its application has finished. */
    private List<Hold> movable() {
        return spec.mode() != Mode.Leader || spec.suspends()
                ? List.of()
                : pods.holds().stream()
                        .filter(hold -> hold.pod().getMetadata().getDeletionTimestamp() == null)
                        .toList();
    }

    /** Only a rollout replaces a request that the holder has not carried out yet, because it could not end otherwise. */
    private Stream<HandoverCause> causes(Hold hold) {
        if (isUnderWay(hold, CORDON) || isUnderWay(hold, PREFERENCE)) {
            return Stream.empty();
        }
        return request(hold).isPresent() || holder(hold).bond().isPresent()
                ? Stream.of(ROLLOUT)
                : Stream.of(HandoverCause.values());
    }

    /** The pods that can work and are better than the holder in this respect, the best first. */
    Stream<RankedPod> candidates(Hold hold, HandoverCause cause) {
        RankedPod holder = holder(hold);
        return ranked.stream()
                .filter(pod ->
                        isBetter(pod, holder, cause) && pod.obstacle(pods).isEmpty());
    }

    private boolean isBetter(RankedPod pod, RankedPod holder, HandoverCause cause) {
        return switch (cause) {
            case CORDON -> holder.isCordoned() && !pod.isCordoned();
            case ROLLOUT ->
                takesOverInRollout(pod)
                        && holder.isOutdated()
                        && !pod.isOutdated()
                        && pod.workload().equals(holder.workload())
                        && (holder.isCordoned() || !pod.isCordoned());
            case PREFERENCE -> pod.rank() < holder.rank() && !pod.isOutdated() && !pod.isCordoned();
        };
    }

    /**
     * With the readiness gate, a rollout could not complete without a hand-over. With a Service, the lock moves only once,
     * and while both pods run. Under holdfast-run, only a term shows whether the new program starts.
     */
    private boolean takesOverInRollout(RankedPod pod) {
        return LockHolders.isSupervised(pods.lock(), pod.pod())
                || spec.exposure().readinessGate() != ReadinessGate.Off
                || spec.exposure().service() != null;
    }

    private boolean isDue(Hold hold, RankedPod pod, HandoverCause cause) {
        return cause == ROLLOUT
                ? !wasNamedInRollout(pod, hold)
                : !due(hold, pod, cause).isAfter(now);
    }

    /** From when on the pod may be named. Not for rollouts. */
    Instant due(Hold hold, RankedPod pod, HandoverCause cause) {
        Instant earliest = Stream.concat(
                        failure(hold, pod).map(Nomination::again).stream(),
                        ranked.stream().map(other -> other.cordon().settled()))
                .max(Comparator.naturalOrder())
                .orElseThrow();
        return cause == CORDON
                ? earliest
                : Collections.max(List.of(
                        earliest,
                        pod.readySince().plus(SETTLING),
                        heldSince(hold).plus(SETTLING)));
    }

    /** The last time that the pod was named, if that did not give it the lock for long. */
    Optional<Nomination> failure(Hold hold, RankedPod pod) {
        return Nomination.of(pods.lock(), pod.pod()).filter(named -> named.token() != hold.token());
    }

    /**
     * Such a pod is not named again, because two pods of the old revision could otherwise take turns. Requests with other
     * causes do not count; their pods live on, and a StatefulSet's next pod has the same name.
     */
    private boolean wasNamedInRollout(RankedPod pod, Hold hold) {
        return pods.living().stream()
                .anyMatch(other -> HandoverCause.lastRequest(pods.lock(), other)
                        .filter(request -> request.successor().equals(pod.name()) && request.token() != hold.token())
                        .filter(request -> HandoverCause.noted(pods.lock(), other, request.token())
                                        .orElse(ROLLOUT)
                                == ROLLOUT)
                        .isPresent());
    }

    /** The request that the holder has yet to carry out. */
    Optional<ResignRequest> request(Hold hold) {
        return HandoverCause.lastRequest(pods.lock(), hold.pod()).filter(request -> request.token() == hold.token());
    }

    private boolean isUnderWay(Hold hold, HandoverCause cause) {
        return request(hold).isPresent()
                && HandoverCause.noted(pods.lock(), hold.pod(), hold.token()).equals(Optional.of(cause));
    }

    RankedPod holder(Hold hold) {
        return ranked.stream()
                .filter(pod -> pod.name().equals(hold.pod().getMetadata().getName()))
                .findAny()
                .orElseThrow();
    }

    Instant heldSince(Hold hold) {
        return holder(hold).timeOrCreation(Optional.ofNullable(hold.since()));
    }
}

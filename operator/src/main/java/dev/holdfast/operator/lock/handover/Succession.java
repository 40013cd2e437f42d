package dev.holdfast.operator.lock.handover;

import static dev.holdfast.operator.lock.handover.HandoverCause.CORDON;
import static dev.holdfast.operator.lock.handover.HandoverCause.PREFERENCE;
import static dev.holdfast.operator.lock.handover.HandoverCause.ROLLOUT;
import static dev.holdfast.operator.lock.handover.HandoverCause.UNREADY;

import dev.holdfast.contract.ConditionMessage.Flag;
import dev.holdfast.contract.LockFile.IdleUntil;
import dev.holdfast.contract.Preference;
import dev.holdfast.contract.ResignRequest;
import dev.holdfast.crds.DistributedLockSpec;
import dev.holdfast.crds.DistributedLockSpec.Mode;
import dev.holdfast.crds.DistributedLockSpec.ReadinessGate;
import dev.holdfast.crds.DistributedLockStatus.Turn;
import dev.holdfast.operator.lock.pods.LockHolders;
import dev.holdfast.operator.lock.pods.LockHolders.Hold;
import io.fabric8.kubernetes.api.model.Pod;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * Decides which holders of a lock hand over, and to whom. It has no memory and calls no server.
 *
 * @param ranked the living pods, in {@link RankedPod#ORDER}
 */
public record Succession(
        DistributedLockSpec spec, LockHolders pods, RecentTerms terms, List<RankedPod> ranked, Instant now) {

    /** Before a lock moves for a better rank, the holder has held it and the successor has been ready for this time. */
    static final Duration SETTLING = Duration.ofMinutes(5);

    /**
     * A holder may be unready for this time, so that a quick restart keeps its token. Its successor has been ready for as long,
     * so that the lock stays when all pods start or recover together.
     */
    private static final Duration GRACE = Duration.ofSeconds(15);

    /** A holder that turns unready this early in its term may be warming up, unless it keeps crashing. */
    private static final Duration EARLY = Duration.ofMinutes(1);

    private static final Duration WARM_UP = Duration.ofMinutes(10);

    /** The counts of failures start afresh this long after the last back-off of any pod has ended. */
    private static final Duration FAILURE_EXPIRY = Duration.ofHours(1);

    /** @param revisions is asked only if they can matter, because it may call the API server */
    static Succession of(
            DistributedLockSpec spec,
            LockHolders pods,
            List<Turn> history,
            Function<Pod, Cordon> cordons,
            Supplier<Revisions> revisions,
            Instant now) {
        RecentTerms terms = new RecentTerms(history, now);
        Succession plain = new Succession(spec, pods, terms, rank(spec, pods, cordons, Revisions.NONE), now);
        boolean mayMove = plain.holds().stream()
                .filter(hold -> !isEnding(hold) || plain.underWay(hold).isPresent())
                .map(plain::holder)
                .anyMatch(holder -> plain.ranked.stream().anyMatch(plain::takesOverInRollout)
                        || holder.isCordoned()
                        || plain.ranked.stream().anyMatch(pod -> pod.rank() < holder.rank()));
        return mayMove ? new Succession(spec, pods, terms, rank(spec, pods, cordons, revisions.get()), now) : plain;
    }

    private static List<RankedPod> rank(
            DistributedLockSpec spec, LockHolders pods, Function<Pod, Cordon> cordons, Revisions revisions) {
        Predicate<Pod> wouldYield = wouldYield(spec, pods);
        return pods.living().stream()
                .map(pod -> new RankedPod(
                        pod,
                        cordons.apply(pod),
                        revisions.isOutdated(pod.getMetadata().getName()),
                        revisions.workload(pod.getMetadata().getName()),
                        Preference.rank(spec.preferred(), pod.getMetadata().getLabels()),
                        wouldYield.test(pod)))
                .sorted(RankedPod.ORDER)
                .toList();
    }

    /** Whether a pod's sidecar hands the lock over by itself, because its application has never asked and another one does. */
    public static Predicate<Pod> wouldYield(DistributedLockSpec spec, LockHolders pods) {
        boolean isWanted = spec.idleUntil().equals(Optional.of(IdleUntil.Asked))
                && pods.living().stream()
                        .anyMatch(pod -> LockHolders.message(pods.lock(), pod).has(Flag.ASKING));
        return pod -> isWanted && LockHolders.message(pods.lock(), pod).has(Flag.NEVER_ASKED);
    }

    /** At most one for each holder, and each to another pod. */
    List<Transfer> transfers() {
        List<Transfer> transfers = new ArrayList<>();
        Map<Integer, String> named = new HashMap<>();
        pods.holds().forEach(hold -> request(hold).ifPresent(request -> named.put(hold.slot(), request.successor())));
        for (Hold hold : holds()) {
            Predicate<RankedPod> isFree =
                    pod -> pod.name().equals(named.get(hold.slot())) || !named.containsValue(pod.name());
            redirection(hold, isFree).or(() -> transfer(hold, isFree)).ifPresent(transfer -> {
                named.put(hold.slot(), transfer.successor().name());
                transfers.add(transfer);
            });
        }
        return transfers;
    }

    private Optional<Transfer> transfer(Hold hold, Predicate<RankedPod> isFree) {
        return causes(hold)
                .flatMap(cause -> candidates(hold, cause)
                        .filter(pod -> isFree.test(pod) && isDue(hold, pod, cause))
                        .map(pod -> new Transfer(hold, pod, cause, failedHolder(hold, cause))))
                .findFirst();
    }

    /** The lock is not what makes a pod fail that was unready before its term, so that pod needs no back-off. */
    private Optional<RankedPod> failedHolder(Hold hold, HandoverCause cause) {
        return turnedUnready(hold).filter(_ -> cause == UNREADY).map(_ -> holder(hold));
    }

    /**
     * Replaces a successor that has failed while the holder waits for its validity to end. A request cannot be withdrawn. If it
     * names the holder itself, the lock is reserved for no pod, and the sidecars' priorities decide.
     */
    private Optional<Transfer> redirection(Hold hold, Predicate<RankedPod> isFree) {
        Optional<RankedPod> failed = request(hold)
                .filter(request -> Transfer.isFromOperator(pods.lock(), hold.pod(), request))
                .flatMap(request -> ranked.stream()
                        .filter(pod -> pod.name().equals(request.successor()))
                        .findAny())
                .filter(pod -> !pod.has(hold) && pod.defect(pods.lock()).isPresent());
        return underWay(hold).filter(_ -> failed.isPresent()).map(cause -> {
            RankedPod successor = ranked.stream()
                    .filter(pod -> isFree.test(pod) && pod.obstacle(pods).isEmpty())
                    .filter(pod -> backOff(pod, cause).filter(now::isBefore).isEmpty())
                    .findFirst()
                    .orElseGet(() -> holder(hold));
            return new Transfer(hold, successor, cause, failed);
        });
    }

    /**
     * Why a holder whose containers are not ready keeps an exposed lock, as the end of a sentence. Empty if it is ready, or if
     * the lock is about to move.
     */
    public Optional<String> whyUnreadyHolderStays(Hold hold) {
        RankedPod holder = holder(hold);
        if (holder.unreadySince().isEmpty() || !movable().contains(hold)) {
            return Optional.empty();
        }
        Optional<String> exemption = whyReadinessIsIgnored(holder);
        if (exemption.isPresent() || request(hold).isPresent()) {
            return exemption;
        }
        Optional<RankedPod> next = candidates(hold, UNREADY).min(Comparator.comparing(pod -> due(hold, pod, UNREADY)));
        if (next.isEmpty()) {
            return Optional.of("no other pod is ready to take over");
        }
        Instant due = due(hold, next.get(), UNREADY);
        if (!due.isAfter(now) || due.equals(graceEnd(hold, next.get()))) {
            return Optional.empty();
        }
        if (warmUpEnd(hold).equals(Optional.of(due))) {
            return Optional.of("it may be warming up, so it keeps the lock until " + due);
        }
        return Optional.of(next.get().name()
                + " is ready, but has held the lock or failed to take it lately, so the lock stays until " + due);
    }

    private Optional<String> whyReadinessIsIgnored(RankedPod holder) {
        if (!spec.idleUntil().equals(Optional.of(IdleUntil.Ready))) {
            return Optional.of(
                    spec.idleUntil().isEmpty() ? "the lock has spec.keepIdleHolder" : "the lock has no exposure");
        }
        return holder.runsOnlyAsHolder(pods.lock())
                ? Optional.of("readiness moves no lock of a pod with WhenHeld or holdfast-run")
                : holder.bond();
    }

    /** The pods whose {@link PodFailure} the operator should remove. */
    List<Pod> withExpiredFailure() {
        List<Pod> failed = pods.living().stream()
                .filter(pod -> PodFailure.of(pods.lock(), pod).isPresent())
                .toList();
        boolean haveExpired = failed.stream()
                .flatMap(pod -> PodFailure.of(pods.lock(), pod).stream())
                .allMatch(failure -> failure.again().plus(FAILURE_EXPIRY).isBefore(now));
        return haveExpired ? failed : List.of();
    }

    /** When the mere passing of time makes a hand-over due. */
    Optional<Instant> nextDue() {
        return movable().stream()
                .flatMap(hold ->
                        causes(hold).flatMap(cause -> candidates(hold, cause).map(pod -> due(hold, pod, cause))))
                .filter(now::isBefore)
                .min(Comparator.naturalOrder());
    }

    private List<Hold> holds() {
        return spec.mode() != Mode.Leader || spec.suspends() ? List.of() : pods.holds();
    }

    private List<Hold> movable() {
        return holds().stream().filter(hold -> !isEnding(hold)).toList();
    }

    /** A pod that is being deleted releases the lock by itself, when its application has finished. */
    private static boolean isEnding(Hold hold) {
        return hold.pod().getMetadata().getDeletionTimestamp() != null;
    }

    /** Only a rollout replaces a request that the holder has not carried out yet, because it could not end otherwise. */
    private Stream<HandoverCause> causes(Hold hold) {
        if (isEnding(hold) || underWay(hold).filter(cause -> cause != ROLLOUT).isPresent()) {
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
            case UNREADY ->
                holder.unreadySince().isPresent()
                        && whyReadinessIsIgnored(holder).isEmpty()
                        && !pod.runsOnlyAsHolder(pods.lock());
            case CORDON -> holder.isCordoned() && !pod.isCordoned();
            case ROLLOUT ->
                takesOverInRollout(pod)
                        && !awaitsRequest(pod, holder)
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

    /** Unlike the holder, this pod has no worker yet, and may hang. Only a gated rollout needs the hand-over all the same. */
    private boolean awaitsRequest(RankedPod pod, RankedPod holder) {
        return spec.exposure().readinessGate() == ReadinessGate.Off
                && LockHolders.message(pods.lock(), holder.pod()).has(Flag.ASKING)
                && LockHolders.message(pods.lock(), pod.pod()).has(Flag.NEVER_ASKED);
    }

    private boolean isDue(Hold hold, RankedPod pod, HandoverCause cause) {
        return !due(hold, pod, cause).isAfter(now) && !(cause == ROLLOUT && wasNamedInRollout(pod, hold));
    }

    /** From when on the pod may be named. */
    Instant due(Hold hold, RankedPod pod, HandoverCause cause) {
        List<Instant> waits = new ArrayList<>(List.of(Instant.EPOCH));
        backOff(pod, cause).ifPresent(waits::add);
        if (cause != ROLLOUT) {
            failure(hold, pod).map(Nomination::again).ifPresent(waits::add);
        }
        if (cause == UNREADY) {
            waits.add(graceEnd(hold, pod));
            warmUpEnd(hold).ifPresent(waits::add);
            // If a probe passes only in the holder, a former holder looks ready for a while.
            terms.endIfReadyAsHolder(pod).ifPresent(end -> waits.add(end.plus(SETTLING)));
        }
        if (cause == CORDON || cause == PREFERENCE) {
            ranked.forEach(other -> waits.add(other.cordon().settled()));
        }
        if (cause == PREFERENCE) {
            waits.add(pod.readySince().plus(SETTLING));
            waits.add(heldSince(hold).plus(SETTLING));
        }
        return Collections.max(waits);
    }

    /**
     * Until when a pod that has failed is not named. This holds for all causes, because one would otherwise undo another. But a
     * drain must finish, so it waits only if the lock has gone from this pod to a cordoned Kubernetes node.
     */
    Optional<Instant> backOff(RankedPod pod, HandoverCause cause) {
        return PodFailure.of(pods.lock(), pod.pod())
                .filter(failure -> cause != CORDON || failure.isDespiteCordon())
                .map(PodFailure::again);
    }

    /**
     * A standby does not read its pod, so it may take a free lock long after it has turned unready. That time counts. A pod that
     * was never ready may only need the lock for that, so its time begins with its term.
     */
    private Instant graceEnd(Hold hold, RankedPod successor) {
        Instant unready = holder(hold)
                .unreadySince()
                .filter(_ -> !LockHolders.wasNeverReady(hold.pod()))
                .or(() -> turnedUnready(hold))
                .orElseGet(() -> termStart(hold));
        return Collections.max(List.of(unready, successor.readySince())).plus(GRACE);
    }

    private Optional<Instant> warmUpEnd(Hold hold) {
        return turnedUnready(hold)
                .filter(termStart(hold).plus(EARLY)::isAfter)
                .filter(_ -> !holder(hold).isCrashLooping())
                .map(since -> since.plus(WARM_UP));
    }

    /** Empty if the holder is ready, or has been unready since before its term. */
    private Optional<Instant> turnedUnready(Hold hold) {
        return holder(hold).unreadySince().filter(since -> !since.isBefore(termStart(hold)));
    }

    /** Earlier than {@link #heldSince} if a restarted sidecar has resumed the lease. */
    private Instant termStart(Hold hold) {
        Instant reported = heldSince(hold);
        return terms.start(hold).filter(reported::isAfter).orElse(reported);
    }

    /** The last time that the pod was named, if that did not give it the lock for long. */
    Optional<Nomination> failure(Hold hold, RankedPod pod) {
        return Nomination.of(pods.lock(), pod.pod()).filter(named -> named.token() != hold.token());
    }

    /**
     * Such a pod is not named again, because two pods of the old revision could otherwise take turns. Requests with other
     * causes do not count; their pods live on, and a StatefulSet's next pod has the same name. A pod that took the lock and lost it
     * for being unready has its {@link #backOff} instead, so that the rollout can finish.
     */
    private boolean wasNamedInRollout(RankedPod pod, Hold hold) {
        long unreadyTerm = HandoverCause.lastRequest(pods.lock(), pod.pod())
                .map(ResignRequest::token)
                .filter(token ->
                        HandoverCause.noted(pods.lock(), pod.pod(), token).equals(Optional.of(UNREADY)))
                .orElse(0L);
        return pods.living().stream()
                .anyMatch(other -> HandoverCause.lastRequest(pods.lock(), other)
                        .filter(request -> request.successor().equals(pod.name()) && request.token() != hold.token())
                        .filter(request -> request.token() >= unreadyTerm)
                        .filter(request -> HandoverCause.noted(pods.lock(), other, request.token())
                                        .orElse(ROLLOUT)
                                == ROLLOUT)
                        .isPresent());
    }

    /** The request that the holder has yet to carry out. */
    Optional<ResignRequest> request(Hold hold) {
        return HandoverCause.lastRequest(pods.lock(), hold.pod()).filter(request -> request.token() == hold.token());
    }

    /** The cause of the operator's request that the holder has yet to carry out. */
    private Optional<HandoverCause> underWay(Hold hold) {
        return request(hold).flatMap(_ -> HandoverCause.noted(pods.lock(), hold.pod(), hold.token()));
    }

    RankedPod holder(Hold hold) {
        return ranked.stream().filter(pod -> pod.has(hold)).findAny().orElseThrow();
    }

    Instant heldSince(Hold hold) {
        return holder(hold).timeOrCreation(Optional.ofNullable(hold.since()));
    }
}

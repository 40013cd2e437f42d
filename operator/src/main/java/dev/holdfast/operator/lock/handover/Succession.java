package dev.holdfast.operator.lock.handover;

import dev.holdfast.contract.ConditionMessage.Flag;
import dev.holdfast.contract.LockFile.IdleUntil;
import dev.holdfast.contract.Preference;
import dev.holdfast.contract.ResignRequest;
import dev.holdfast.crds.DistributedLockSpec;
import dev.holdfast.crds.DistributedLockSpec.Mode;
import dev.holdfast.crds.DistributedLockStatus;
import dev.holdfast.crds.DistributedLockStatus.Successor;
import dev.holdfast.crds.DistributedLockStatus.TermRecord;
import dev.holdfast.operator.lock.pods.LockHolders;
import dev.holdfast.operator.lock.pods.LockHolders.HeldLease;
import dev.holdfast.operator.lock.pods.PodReports;
import dev.holdfast.operator.lock.pods.PodStates;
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
import java.util.Set;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Decides which holders of a lock should hand over, and to which pods. An instance is an immutable plan for one moment.
 * It keeps no state between reconciliations and makes no remote calls; the backoffs are stored in pod annotations.
 *
 * <p>The rules of each {@link HandoverCause} are in its {@link HandoverPolicy}. This class has the rules that all
 * causes share. For each holder, it proceeds as follows:
 *
 * <ol>
 *   <li>If the successor of the operator's pending request has failed, it names another one.
 *   <li>Otherwise it tries the causes that apply to the holder, the most urgent first.
 *   <li>For each cause, it considers the pods that can work and that the policy finds better than the holder, in
 *       {@link RankedPod#BEST_FIRST}.
 *   <li>It picks the first of them whose delays and backoffs have passed, that the policy does not exclude, and that is
 *       not already the successor for another slot.
 * </ol>
 *
 * @param rankedPods the lock's pods that have not terminated, in {@link RankedPod#BEST_FIRST}
 * @param hasRevisions whether that order takes the pods' revisions into account
 */
public record Succession(
        DistributedLockSpec spec,
        LockHolders pods,
        RecentTerms recentTerms,
        List<RankedPod> rankedPods,
        boolean hasRevisions,
        Instant now) {

    /**
     * How long a state must last to count as stable. Before a lock moves to a preferred pod, the holder must have held
     * it, and the successor must have been ready, for this long. It is also the initial backoff of a pod that has
     * failed.
     */
    static final Duration STABILIZATION_PERIOD = Duration.ofMinutes(5);

    /**
     * A pod that fails as holder or successor gets a backoff, which grows with its number of failures. Those counts are
     * reset for all pods of the lock this long after the last such backoff has ended.
     */
    private static final Duration DELAY_BEFORE_RESETTING_POD_FAILURE_COUNTS = Duration.ofHours(1);

    /** Stands for the fencing token of a term that has not begun. */
    private static final long FUTURE_TOKEN = Long.MAX_VALUE;

    /**
     * Ranks the lock's pods and creates the plan.
     *
     * @param revisions called only if the revisions can affect the result, because it may query the API server
     */
    static Succession of(
            DistributedLockSpec spec,
            LockHolders pods,
            List<TermRecord> history,
            Function<Pod, CordonState> cordons,
            Supplier<Revisions> revisions,
            Instant now) {
        RecentTerms terms = new RecentTerms(history, now);
        Succession withoutRevisions =
                new Succession(spec, pods, terms, rankPods(spec, pods, cordons, Revisions.NONE), false, now);
        boolean mayMove = withoutRevisions.leasesEligibleForHandover().stream()
                .filter(heldLease -> !isHolderTerminating(heldLease)
                        || withoutRevisions.pendingHandoverCause(heldLease).isPresent())
                .map(withoutRevisions::holder)
                .anyMatch(holder -> Stream.of(HandoverCause.values())
                        .anyMatch(cause -> HandoverPolicy.of(cause).needsWorkloadRevisions(withoutRevisions, holder)));
        return mayMove ? withoutRevisions.withRevisions(cordons, revisions.get()) : withoutRevisions;
    }

    Succession withRevisions(Function<Pod, CordonState> cordons, Revisions revisions) {
        return new Succession(spec, pods, recentTerms, rankPods(spec, pods, cordons, revisions), true, now);
    }

    private static List<RankedPod> rankPods(
            DistributedLockSpec spec, LockHolders pods, Function<Pod, CordonState> cordons, Revisions revisions) {
        Predicate<Pod> wouldYieldLockAsUnused = wouldYieldBecauseAppNeverRequestedLock(spec, pods);
        return pods.livePods().stream()
                .map(pod -> new RankedPod(
                        pod,
                        cordons.apply(pod),
                        revisions.isOutdated(pod.getMetadata().getName()),
                        revisions.workloadUid(pod.getMetadata().getName()),
                        Preference.rank(spec.preferred(), pod.getMetadata().getLabels()),
                        wouldYieldLockAsUnused.test(pod)))
                .sorted(RankedPod.BEST_FIRST)
                .toList();
    }

    /**
     * Returns a test for whether a pod's sidecar would yield the lock by itself, because its application has never
     * requested the lock while the application of another pod is requesting it.
     */
    public static Predicate<Pod> wouldYieldBecauseAppNeverRequestedLock(DistributedLockSpec spec, LockHolders pods) {
        boolean isWanted = spec.idleUntil().equals(Optional.of(IdleUntil.Asked))
                && pods.livePods().stream()
                        .anyMatch(pod -> PodReports.conditionMessage(pods.lockName(), pod)
                                .has(Flag.ASKING));
        return pod ->
                isWanted && PodReports.conditionMessage(pods.lockName(), pod).has(Flag.NEVER_ASKED);
    }

    /**
     * The value of {@code status.successors}, from which the kubectl plugin chooses a pod and warns of a hand-over that
     * the operator would undo. It ignores delays and backoffs, so time alone never changes it.
     */
    List<Successor> successors() {
        Set<String> holders = pods.holderPods().stream()
                .map(pod -> pod.getMetadata().getName())
                .collect(Collectors.toSet());
        Predicate<RankedPod> canWork = pod -> holders.contains(pod.name())
                ? pod.whyWouldDoNoWorkAsHolder(pods.lockName()).isEmpty()
                : pod.whyCannotTakeOver(pods).isEmpty();
        List<RankedPod> candidates = rankedPods.stream()
                .filter(pod -> PodStates.isCandidate(pod.pod()))
                .toList();
        List<RankedPod> able = candidates.stream().filter(canWork).toList();
        return Stream.concat(able.stream(), candidates.stream().filter(canWork.negate()))
                .filter(pod -> !holders.contains(pod.name()))
                .limit(DistributedLockStatus.MAX_SUCCESSORS)
                .map(pod -> describeAsSuccessor(pod, able))
                .toList();
    }

    /** @param able the holders and standbys that can work, the best first */
    private Successor describeAsSuccessor(RankedPod standby, List<RankedPod> able) {
        long betterPods = able.stream()
                .takeWhile(pod -> RankedPod.BY_MERIT.compare(pod, standby) < 0)
                .count();
        Integer place = able.contains(standby) ? (int) betterPods + 1 : null;
        return Stream.of(HandoverCause.values())
                .filter(_ -> standby.whyLosingLockWouldBeHarmful().isEmpty())
                .flatMap(cause -> able.stream()
                        .filter(pod -> HandoverPolicy.of(cause).isBetterThanHolder(this, pod, standby))
                        .filter(pod -> !HandoverPolicy.of(cause).isExcludedAsSuccessor(this, FUTURE_TOKEN, pod))
                        .map(pod -> new Successor(standby.name(), place, pod.name(), cause.name())))
                .findFirst()
                .orElseGet(() -> new Successor(standby.name(), place, null, null));
    }

    /** The hand-overs that are due now: at most one for each holder, and each to a different pod. */
    List<PlannedHandover> dueHandovers() {
        List<PlannedHandover> handovers = new ArrayList<>();
        Map<Integer, String> successorBySlot = new HashMap<>();
        pods.leases()
                .forEach(heldLease -> pendingHandoverRequest(heldLease)
                        .ifPresent(request -> successorBySlot.put(heldLease.slot(), request.successor())));
        for (HeldLease heldLease : leasesEligibleForHandover()) {
            Predicate<RankedPod> isAvailableAsSuccessor =
                    pod -> pod.name().equals(successorBySlot.get(heldLease.slot()))
                            || !successorBySlot.containsValue(pod.name());
            replaceFailedSuccessor(heldLease, isAvailableAsSuccessor)
                    .or(() -> findDueHandover(heldLease, isAvailableAsSuccessor))
                    .ifPresent(plannedHandover -> {
                        successorBySlot.put(
                                heldLease.slot(), plannedHandover.successor().name());
                        handovers.add(plannedHandover);
                    });
        }
        return handovers;
    }

    private Optional<PlannedHandover> findDueHandover(
            HeldLease heldLease, Predicate<RankedPod> isAvailableAsSuccessor) {
        return applicableHandoverCauses(heldLease)
                .flatMap(cause -> successorCandidates(heldLease, cause)
                        .filter(pod -> isAvailableAsSuccessor.test(pod) && isHandoverDue(heldLease, pod, cause))
                        .map(pod -> new PlannedHandover(
                                heldLease, pod, cause, holderIfHandoverCountsAsItsFailure(heldLease, cause))))
                .findFirst();
    }

    /** Returns the holder if a hand-over for this cause records a {@link PodFailure} on it, and otherwise empty. */
    private Optional<RankedPod> holderIfHandoverCountsAsItsFailure(HeldLease heldLease, HandoverCause cause) {
        return HandoverPolicy.of(cause).countsAsHolderFailure(this, heldLease)
                ? Optional.of(holder(heldLease))
                : Optional.empty();
    }

    /**
     * Plans a new hand-over request if the successor in the operator's pending request can no longer work, and the
     * holder has not released the lock yet. A request cannot be withdrawn, so if no other pod qualifies, the new
     * request names the holder itself. The released lock is then not kept for any pod, and goes to the standby with the
     * highest priority.
     */
    private Optional<PlannedHandover> replaceFailedSuccessor(
            HeldLease heldLease, Predicate<RankedPod> isAvailableAsSuccessor) {
        Optional<RankedPod> failed = pendingHandoverRequest(heldLease)
                .filter(request -> PlannedHandover.isFromOperator(pods.lockName(), heldLease.pod(), request))
                .flatMap(request -> rankedPods.stream()
                        .filter(pod -> pod.name().equals(request.successor()))
                        .findAny())
                .filter(pod -> !pod.isHolderOf(heldLease)
                        && pod.whyWouldDoNoWorkAsHolder(pods.lockName()).isPresent());
        return pendingHandoverCause(heldLease).filter(_ -> failed.isPresent()).map(cause -> {
            RankedPod successor = rankedPods.stream()
                    .filter(pod -> isAvailableAsSuccessor.test(pod)
                            && pod.whyCannotTakeOver(pods).isEmpty())
                    .filter(pod -> podFailureBackoffEnd(pod, cause)
                            .filter(now::isBefore)
                            .isEmpty())
                    .findFirst()
                    .orElseGet(() -> holder(heldLease));
            return new PlannedHandover(heldLease, successor, cause, failed);
        });
    }

    /**
     * Why the operator does not move the lock away from a holder whose containers are not ready, as a clause for a
     * status message. Empty if it is ready, or if the lock is about to move.
     */
    public Optional<String> whyUnreadyHolderStays(HeldLease heldLease) {
        return UnreadyPolicy.whyHolderStays(this, heldLease);
    }

    /** The pods whose {@link PodFailure} annotation has expired, so that the operator should remove it. */
    List<Pod> podsWithExpiredFailure() {
        List<Pod> failed = pods.livePods().stream()
                .filter(pod -> PodFailure.of(pods.lockName(), pod).isPresent())
                .toList();
        boolean haveExpired = failed.stream()
                .flatMap(pod -> PodFailure.of(pods.lockName(), pod).stream())
                .allMatch(failure -> failure.backoffEnd()
                        .plus(DELAY_BEFORE_RESETTING_POD_FAILURE_COUNTS)
                        .isBefore(now));
        return haveExpired ? failed : List.of();
    }

    /** The next time at which a hand-over becomes due even if no pod changes. */
    Optional<Instant> nextHandoverDueTime() {
        return leasesToConsiderForHandover().stream()
                .flatMap(heldLease -> applicableHandoverCauses(heldLease)
                        .flatMap(cause -> successorCandidates(heldLease, cause)
                                .map(pod -> earliestHandoverTime(heldLease, pod, cause))))
                .filter(now::isBefore)
                .min(Comparator.naturalOrder());
    }

    /**
     * The leases that the operator may hand over. There are none unless the lock has mode Leader and is not suspended.
     */
    private List<HeldLease> leasesEligibleForHandover() {
        return allowsHandovers() ? pods.leases() : List.of();
    }

    boolean allowsHandovers() {
        return spec.mode() == Mode.Leader && !spec.suspends();
    }

    List<HeldLease> leasesToConsiderForHandover() {
        return leasesEligibleForHandover().stream()
                .filter(heldLease -> !isHolderTerminating(heldLease))
                .toList();
    }

    /**
     * Whether the holder is being deleted. Such a pod releases the lock by itself when its application has finished.
     */
    private static boolean isHolderTerminating(HeldLease heldLease) {
        return heldLease.pod().getMetadata().getDeletionTimestamp() != null;
    }

    /** The causes that may move the lock from this holder, the most urgent first. */
    private Stream<HandoverCause> applicableHandoverCauses(HeldLease heldLease) {
        Predicate<HandoverCause> isMandatory = cause -> HandoverPolicy.of(cause).handsOverDespiteUserRequest();
        if (isHolderTerminating(heldLease)
                || holder(heldLease).whyLosingLockWouldBeHarmful().isPresent()
                || pendingHandoverCause(heldLease).filter(isMandatory.negate()).isPresent()) {
            return Stream.empty();
        }
        Stream<HandoverCause> all = Stream.of(HandoverCause.values());
        return pendingHandoverRequest(heldLease).isPresent() ? all.filter(isMandatory) : all;
    }

    /** The pods that can work and that this cause favors over the holder, the best first. */
    Stream<RankedPod> successorCandidates(HeldLease heldLease, HandoverCause cause) {
        RankedPod holder = holder(heldLease);
        HandoverPolicy policy = HandoverPolicy.of(cause);
        return rankedPods.stream()
                .filter(pod -> policy.isBetterThanHolder(this, pod, holder)
                        && pod.whyCannotTakeOver(pods).isEmpty());
    }

    private boolean isHandoverDue(HeldLease heldLease, RankedPod pod, HandoverCause cause) {
        return !earliestHandoverTime(heldLease, pod, cause).isAfter(now)
                && !HandoverPolicy.of(cause).isExcludedAsSuccessor(this, heldLease.token(), pod);
    }

    /** The earliest time at which the pod may be named as successor for this cause, after all delays and backoffs. */
    Instant earliestHandoverTime(HeldLease heldLease, RankedPod pod, HandoverCause cause) {
        HandoverPolicy policy = HandoverPolicy.of(cause);
        List<Instant> waits = new ArrayList<>(List.of(Instant.EPOCH));
        podFailureBackoffEnd(pod, cause).ifPresent(waits::add);
        if (policy.backsOffFailedSuccessors()) {
            failedNomination(heldLease, pod).map(Nomination::backoffEnd).ifPresent(waits::add);
        }
        policy.handoverDelayEndTimes(this, heldLease, pod).forEach(waits::add);
        return Collections.max(waits);
    }

    /**
     * When a pod that has failed as holder or successor may be named as successor again. Empty if it has no recorded
     * {@link PodFailure}, or if this hand-over cause ignores that backoff.
     */
    Optional<Instant> podFailureBackoffEnd(RankedPod pod, HandoverCause cause) {
        return PodFailure.of(pods.lockName(), pod.pod())
                .filter(HandoverPolicy.of(cause)::mustFailedPodWaitForBackoff)
                .map(PodFailure::backoffEnd);
    }

    /**
     * Returns the pod's {@link Nomination} if that attempt to make it the holder has failed. A nomination is removed
     * once the pod has taken and kept the lock. So a nomination that remains from a lease other than the current one
     * has failed.
     */
    Optional<Nomination> failedNomination(HeldLease heldLease, RankedPod pod) {
        return Nomination.of(pods.lockName(), pod.pod()).filter(named -> named.token() != heldLease.token());
    }

    /** The pending hand-over request for this lease, whether it came from the operator or from a user. */
    Optional<ResignRequest> pendingHandoverRequest(HeldLease heldLease) {
        return HandoverCause.lastResignRequest(pods.lockName(), heldLease.pod())
                .filter(request -> request.token() == heldLease.token());
    }

    /** The cause of the pending hand-over request for this lease. Empty unless the operator has requested one. */
    private Optional<HandoverCause> pendingHandoverCause(HeldLease heldLease) {
        return pendingHandoverRequest(heldLease)
                .flatMap(_ -> HandoverCause.recordedCause(pods.lockName(), heldLease.pod(), heldLease.token()));
    }

    RankedPod holder(HeldLease heldLease) {
        return rankedPods.stream()
                .filter(pod -> pod.isHolderOf(heldLease))
                .findAny()
                .orElseThrow();
    }

    Instant heldSince(HeldLease heldLease) {
        return holder(heldLease).parseTimeOrUsePodCreationTime(Optional.ofNullable(heldLease.acquiredAt()));
    }
}

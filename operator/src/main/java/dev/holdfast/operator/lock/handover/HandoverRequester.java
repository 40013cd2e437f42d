package dev.holdfast.operator.lock.handover;

import dev.holdfast.contract.ResignRequest;
import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.DistributedLockStatus.Successor;
import dev.holdfast.operator.api.ApplyErrors;
import dev.holdfast.operator.api.EventRecorder;
import dev.holdfast.operator.lock.pods.LiveReads;
import dev.holdfast.operator.lock.pods.LockHolders;
import dev.holdfast.operator.lock.pods.LockHolders.HeldLease;
import dev.holdfast.operator.lock.pods.PodPatches;
import dev.holdfast.operator.lock.pods.PodReports;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.client.KubernetesClient;
import io.fabric8.kubernetes.client.KubernetesClientException;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.Stream;

/**
 * Requests hand-overs: away from an unready holder or a cordoned Kubernetes node, to the newest revision, and back to a
 * preferred pod. {@link Succession} makes the decisions, and this class writes the requests to the pods.
 */
public final class HandoverRequester {

    private final KubernetesClient client;
    private final LiveReads liveReads;
    private final PodPatches patches;
    private final EventRecorder events;
    private final Function<Pod, CordonState> cordonLookup;
    private final Clock wallClock;

    public HandoverRequester(
            KubernetesClient client,
            LiveReads liveReads,
            PodPatches patches,
            EventRecorder events,
            Function<Pod, CordonState> cordons,
            Clock wallClock) {
        this.client = client;
        this.liveReads = liveReads;
        this.patches = patches;
        this.events = events;
        this.cordonLookup = cordons;
        this.wallClock = wallClock;
    }

    /**
     * Plans the lock's hand-overs without writing anything. Blocks on the API server if the pods have different
     * templates and the lock may have to move.
     *
     * @param errors collects the error if the API server refuses to return the pods' owners, so that the lock's status
     *     is still written
     */
    public Succession plan(DistributedLock lock, LockHolders pods, ApplyErrors errors) {
        return plan(lock, pods, cordonLookup, errors);
    }

    private Succession plan(
            DistributedLock lock, LockHolders pods, Function<Pod, CordonState> cordonOf, ApplyErrors errors) {
        return Succession.of(
                lock.getSpec(),
                pods,
                RecentTerms.historyOf(lock),
                cordonOf,
                () -> readRevisions(pods, errors),
                wallClock.instant());
    }

    private Revisions readRevisions(LockHolders pods, ApplyErrors errors) {
        return errors.applyOrThrowIfTransient("Pod", () -> Revisions.read(client, pods.livePods()))
                .orElse(Revisions.UNREADABLE);
    }

    /**
     * The value of {@code status.successors}. Blocks on the API server if the pods have different templates and the plan
     * did not need their revisions. Empty if that read fails, because the rest of the status must not depend on it.
     */
    public List<Successor> successors(Succession plan) {
        if (!plan.allowsHandovers()) {
            return List.of();
        }
        if (plan.hasRevisions()) {
            return plan.successors();
        }
        try {
            Revisions revisions = Revisions.read(client, plan.pods().livePods());
            return plan.withRevisions(cordonLookup, revisions).successors();
        } catch (KubernetesClientException _) {
            return List.of();
        }
    }

    /** Requests the hand-overs that are due, after confirming them with uncached reads. Blocks on the API server. */
    public void request(DistributedLock lock, Succession succession) {
        updateBackoffAnnotations(lock, succession);
        replanWithLiveReads(lock, succession)
                .ifPresent(confirmed ->
                        confirmed.dueHandovers().forEach(plannedHandover -> request(lock, confirmed, plannedHandover)));
    }

    /**
     * Plans again with objects read from the API server, because a stale cache must not move a lock. Empty if there is
     * nothing to request.
     */
    Optional<Succession> replanWithLiveReads(DistributedLock lock, Succession cached) {
        if (cached.dueHandovers().stream().allMatch(it -> isAlreadyRequested(cached, it))) {
            return Optional.empty();
        }
        Function<Pod, CordonState> confirmedCordons = pod -> Optional.of(cordonLookup.apply(pod))
                .filter(cordonState -> !cordonState.isCordoned()
                        || liveReads
                                .readKubernetesNode(pod.getSpec().getNodeName())
                                .filter(node ->
                                        Boolean.TRUE.equals(node.getSpec().getUnschedulable()))
                                .isPresent())
                .orElse(CordonState.NONE);
        return liveReads
                .readLock(lock)
                .map(current -> plan(
                        current,
                        withoutStandbysOnLostKubernetesNodes(liveReads.readPods(cached.pods())),
                        confirmedCordons,
                        new ApplyErrors()));
    }

    /**
     * Returns the snapshot without the standbys that have a readiness gate and run on an unreachable Kubernetes node.
     * The gate keeps a standby from being Ready anyway, so its pod status does not change when its node becomes
     * unreachable. This method therefore reads the Kubernetes nodes from the API server.
     */
    private LockHolders withoutStandbysOnLostKubernetesNodes(LockHolders pods) {
        List<Pod> gated = pods.livePods().stream()
                .filter(pod -> PodReports.hasReadinessGate(pods.lockName(), pod)
                        && !pods.holderPods().contains(pod))
                .toList();
        Set<String> lost = liveReads.findLostKubernetesNodes(gated);
        List<Pod> rest = pods.livePods().stream()
                .filter(pod ->
                        !gated.contains(pod) || !lost.contains(pod.getSpec().getNodeName()))
                .toList();
        return new LockHolders(
                pods.lockName(),
                pods.leases(),
                pods.staleClaimants(),
                rest,
                pods.allPods(),
                pods.contradictedLeases(),
                pods.unreportedHolders(),
                pods.renewingUnreportedHolders(),
                pods.stalledHolders());
    }

    private static boolean isAlreadyRequested(Succession succession, PlannedHandover plannedHandover) {
        return succession
                .pendingHandoverRequest(plannedHandover.heldLease())
                .equals(Optional.of(plannedHandover.resignRequest()));
    }

    /** The delay after which the plan must be recomputed even if no pod changes. */
    public Optional<Duration> requeueDelay(Succession succession) {
        Stream<Instant> proven = succession.pods().leases().stream()
                .filter(heldLease -> holderStillHasSuccessorAnnotation(succession, heldLease))
                .map(heldLease -> succession.heldSince(heldLease).plus(Succession.STABILIZATION_PERIOD));
        Optional<Instant> message = PreferredCondition.of(succession).flatMap(PreferredCondition::nextChangeAt);
        return Stream.concat(
                        proven,
                        Stream.of(succession.nextHandoverDueTime(), message).flatMap(Optional::stream))
                .filter(succession.now()::isBefore)
                .min(Comparator.naturalOrder())
                .map(time -> Duration.between(succession.now(), time));
    }

    private void request(DistributedLock lock, Succession succession, PlannedHandover plannedHandover) {
        String name = succession.pods().lockName();
        HeldLease heldLease = plannedHandover.heldLease();
        ResignRequest request = plannedHandover.resignRequest();
        if (isAlreadyRequested(succession, plannedHandover)) {
            return;
        }
        for (PlannedHandover.AnnotationPatch patch : plannedHandover.patches(name, succession.now())) {
            if (!patches.annotate(patch.pod(), patch.annotations())) {
                return;
            }
        }
        Optional<RankedPod> replaced = plannedHandover.failedSuccessorOfEarlierRequest();
        String why = replaced.map(pod -> pod.name() + " was named as successor, but cannot work")
                .orElse(heldLease.pod().getMetadata().getName()
                        + ' '
                        + plannedHandover.cause().eventPhrase());
        events.normal(
                lock,
                "HandOverRequested",
                heldLease.token()
                        + replaced.map(pod -> '-' + pod.pod().getMetadata().getUid())
                                .orElse(""),
                why + "; the operator requests a hand-over to " + request.successor());
    }

    /**
     * Maintains the pod annotations that record backoffs. Removes each expired {@link PodFailure}, and the {@link
     * Nomination} of a successor that has kept the lock long enough. Records an Event for each named successor that did
     * not take and keep the lock.
     */
    private void updateBackoffAnnotations(DistributedLock lock, Succession succession) {
        LockHolders pods = succession.pods();
        succession
                .podsWithExpiredFailure()
                .forEach(pod -> patches.removeAnnotation(pod, PodFailure.annotationName(pods.lockName())));
        String annotation = Nomination.annotationName(pods.lockName());
        for (HeldLease heldLease : pods.leases()) {
            if (holderStillHasSuccessorAnnotation(succession, heldLease)
                    && !succession
                            .heldSince(heldLease)
                            .plus(Succession.STABILIZATION_PERIOD)
                            .isAfter(succession.now())) {
                patches.removeAnnotation(heldLease.pod(), annotation);
            }
        }
        if (pods.leases().size() < lock.getSpec().holders()) {
            // A slot is free, so a pod that was named as successor may be about to acquire it. It is too early to
            // report that the pod has failed to do so.
            return;
        }
        for (RankedPod pod : succession.rankedPods()) {
            Nomination.of(pods.lockName(), pod.pod())
                    .filter(nomination ->
                            !nomination.isFailureReported() && hasNominationFailed(pod.pod(), nomination, pods))
                    .ifPresent(nomination -> {
                        events.warning(
                                lock,
                                PreferredCondition.REASON_BETTER_POD_DID_NOT_ACQUIRE,
                                Long.toString(nomination.token()),
                                nomination.failureMessage(pod.name()));
                        patches.annotate(
                                pod.pod(),
                                annotation,
                                nomination.withFailureMarkedAsReported().annotationValue());
                    });
        }
    }

    /**
     * Whether the holder still has the annotation from when the operator named it as successor. The annotation is
     * removed once the holder has kept the lock for {@link Succession#STABILIZATION_PERIOD}.
     */
    private static boolean holderStillHasSuccessorAnnotation(Succession succession, HeldLease heldLease) {
        return Nomination.of(succession.pods().lockName(), heldLease.pod()).isPresent();
    }

    private static boolean hasNominationFailed(Pod pod, Nomination nomination, LockHolders pods) {
        return pod.getMetadata().getDeletionTimestamp() == null
                && pods.leases().stream()
                        .noneMatch(heldLease -> heldLease.token() == nomination.token()
                                || heldLease.pod().equals(pod));
    }
}

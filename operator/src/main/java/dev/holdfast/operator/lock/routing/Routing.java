package dev.holdfast.operator.lock.routing;

import dev.holdfast.contract.ConditionReasons;
import dev.holdfast.contract.LockFile.IdleUntil;
import dev.holdfast.crds.DistributedLockSpec;
import dev.holdfast.crds.DistributedLockSpec.Exposure;
import dev.holdfast.operator.lock.pods.LockHolders;
import dev.holdfast.operator.lock.pods.PodReports;
import dev.holdfast.operator.lock.pods.PodStates;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.api.model.PodCondition;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The decision on which pods of a lock get traffic, and which are marked as unreachable so that they yield the lock.
 * {@link #decide} implements the table "Where traffic goes" in {@code docs/who-holds.md}. It keeps no state and
 * makes no remote calls.
 *
 * @param trafficTargets the pods that get the Service's traffic and the holder label
 * @param unreachablePods the pods to mark as unreachable in Redis. A marked holder hands over if an unmarked pod is
 *     waiting
 * @param mayHaveHolderOnLostNode whether a holder may be on a lost Kubernetes node, so that the caller should read the Kubernetes
 *     nodes
 * @param needsPeriodicRecheck whether the result can change even if no pod does
 */
public record Routing(
        List<Pod> trafficTargets,
        List<Pod> unreachablePods,
        boolean mayHaveHolderOnLostNode,
        boolean needsPeriodicRecheck) {

    /**
     * A terminating pod that still exists this long after its grace period counts as unreachable, because a healthy
     * kubelet would have removed it.
     */
    private static final Duration TERMINATION_OVERDUE_AFTER = Duration.ofSeconds(30);

    /**
     * How long a holder may be unready before the operator suspects that its Kubernetes node is unreachable. By then, a
     * healthy kubelet would have seen the readiness gate open and set the pod Ready.
     */
    private static final Duration MAX_UNREADY_TIME_BEFORE_SUSPECTING_NODE = Duration.ofSeconds(15);

    /**
     * How long a former holder gets to update its pod condition after the operator has set that to false, before the
     * pod counts as unreachable. A sidecar that can reach the API server has done so by then.
     */
    private static final Duration TIME_FOR_FORMER_HOLDER_TO_UPDATE_CONDITION = Duration.ofSeconds(10);

    /**
     * Computes the routing. It does not check whether the pods are current, so the caller must read them again from the
     * API server before it acts on a suspicion.
     *
     * @param lostNodes the Kubernetes nodes that are known to be lost
     */
    public static Routing decide(DistributedLockSpec spec, LockHolders pods, Set<String> lostNodes, Instant now) {
        List<Pod> renewing = pods.livePods().stream()
                .filter(pod -> pods.renewingUnreportedHolders().contains(podName(pod)) && PodStates.isCandidate(pod))
                .toList();
        List<Pod> holders =
                Stream.concat(pods.holderPods().stream(), renewing.stream()).toList();
        List<Pod> targets = new ArrayList<>(pods.holderPods());
        int unreportedSlots = Math.max(0, spec.holders() - targets.size());
        renewing.stream().filter(Routing::isReady).limit(unreportedSlots).forEach(targets::add);

        // A former holder is marked as unreachable in Redis if the operator had to set its pod condition to false, and
        // its sidecar has not updated the condition since. This applies only while every slot has a holder that reports
        // its lease, which proves that pods can reach the API server. Otherwise a sidecar that cannot report would stay
        // marked even after an outage of the API server has ended. The mark also makes the sidecar write its condition
        // again, which repairs an old condition that a restore of etcd has brought back.
        Predicate<Pod> isSuperseded = pod -> unreportedSlots == 0
                && markedAsNotHoldingByOperatorAt(pods, pod).isPresent();
        Predicate<Pod> isLost = pod -> PodStates.isOnLostKubernetesNode(pod)
                || Stream.ofNullable(pod.getSpec().getNodeName()).anyMatch(lostNodes::contains)
                || isOlderThan(pod.getMetadata().getDeletionTimestamp(), TERMINATION_OVERDUE_AFTER, now)
                || (isSuperseded.test(pod)
                        && isOlderThan(
                                markedAsNotHoldingByOperatorAt(pods, pod).orElseThrow(),
                                TIME_FOR_FORMER_HOLDER_TO_UPDATE_CONDITION,
                                now));

        List<Pod> withoutTraffic = holders.stream()
                .filter(pod -> !isReady(pod)
                        && (!spec.exposure().equals(Exposure.NONE)
                                || PodReports.hasReadinessGate(pods.lockName(), pod)))
                .toList();
        Predicate<Pod> isUnreachable = isLost;
        for (Pod holder : withoutTraffic.stream().filter(renewing::contains).toList()) {
            Predicate<Pod> isReplacement = pod -> !holders.contains(pod)
                    && !isLost.test(pod)
                    && wouldStandbyGetTrafficAfterTakeover(spec, pods, pod, holder, now);
            if (pods.livePods().stream().anyMatch(isReplacement)) {
                isUnreachable = isUnreachable.or(
                        pod -> pod.equals(holder) || !(holders.contains(pod) || isReplacement.test(pod)));
            }
        }

        // When a Kubernetes node becomes unreachable, Kubernetes updates the status only of those of its pods that were
        // Ready. A pod that was already unready shows no change, so any holder that stays unready may be on such a
        // node.
        boolean mayHaveHolderOnLostNode = holders.stream().anyMatch(isLost)
                || withoutTraffic.stream().anyMatch(renewing::contains)
                || pods.leases().stream()
                        .anyMatch(heldLease -> withoutTraffic.contains(heldLease.pod())
                                && isOlderThan(heldLease.acquiredAt(), MAX_UNREADY_TIME_BEFORE_SUSPECTING_NODE, now));
        // An unreachable standby alone causes no periodic recheck, because a lost Kubernetes node can host the standbys
        // of many locks for days.
        boolean needsPeriodicRecheck = mayHaveHolderOnLostNode
                || !renewing.isEmpty()
                || !withoutTraffic.isEmpty()
                || pods.livePods().stream().anyMatch(isSuperseded.and(isLost.negate()));
        return new Routing(
                targets,
                pods.livePods().stream().filter(isUnreachable).toList(),
                mayHaveHolderOnLostNode,
                needsPeriodicRecheck);
    }

    /**
     * Whether a standby would get traffic if it took over from this holder, which gets none because it cannot update
     * its pod. With a readiness gate, the standby must be able to update its own pod, because only that opens the gate.
     * A standby proves this if its condition names this holder, because it has then reached the API server during the
     * current term.
     */
    private static boolean wouldStandbyGetTrafficAfterTakeover(
            DistributedLockSpec spec, LockHolders pods, Pod standby, Pod holder, Instant now) {
        if (!pods.isCampaigning(standby)) {
            return false;
        }
        if (PodReports.hasReadinessGate(pods.lockName(), holder)) {
            // A standby normally proves that it can update its pod by naming this holder in its pod condition. But the
            // condition names only one holder. If the lock has several, any recent transition of the condition, such as
            // at the standby's start or a hand-over, also counts as proof.
            Duration recently = spec.leaseDuration().plus(MAX_UNREADY_TIME_BEFORE_SUSPECTING_NODE.multipliedBy(2));
            return PodReports.conditionMessage(pods.lockName(), standby).follows(podName(holder))
                    || (spec.holders() > 1
                            && PodReports.lockConditionOf(pods.lockName(), standby)
                                    .map(PodCondition::getLastTransitionTime)
                                    .filter(time -> !isOlderThan(time, recently, now))
                                    .isPresent());
        }
        return isReady(standby)
                && spec.idleUntil().equals(Optional.of(IdleUntil.Ready))
                && readyCondition(holder)
                        .anyMatch(unready -> isOlderThan(
                                unready.getLastTransitionTime(), MAX_UNREADY_TIME_BEFORE_SUSPECTING_NODE, now));
    }

    /**
     * When the operator set the pod's lock condition to false because the pod no longer held the lock. Empty if it did
     * not, or if the sidecar has updated the condition since.
     */
    private static Optional<String> markedAsNotHoldingByOperatorAt(LockHolders pods, Pod pod) {
        return PodReports.lockConditionOf(pods.lockName(), pod)
                .filter(it -> ConditionReasons.SUPERSEDED.equals(it.getReason()))
                .map(PodCondition::getLastTransitionTime);
    }

    static boolean isReady(Pod pod) {
        return readyCondition(pod).anyMatch(ready -> "True".equals(ready.getStatus()));
    }

    private static Stream<PodCondition> readyCondition(Pod pod) {
        return Stream.ofNullable(pod.getStatus())
                .flatMap(status -> status.getConditions().stream())
                .filter(condition -> "Ready".equals(condition.getType()));
    }

    private static boolean isOlderThan(@Nullable String time, Duration age, Instant now) {
        return time != null && Instant.parse(time).plus(age).isBefore(now);
    }

    public static String podName(Pod pod) {
        return pod.getMetadata().getName();
    }
}

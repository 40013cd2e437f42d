package dev.holdfast.operator.lock;

import dev.holdfast.contract.CandidateReport;
import dev.holdfast.contract.ConditionReasons;
import dev.holdfast.contract.LockFile.IdleUntil;
import dev.holdfast.crds.DistributedLockSpec;
import dev.holdfast.crds.DistributedLockSpec.Exposure;
import dev.holdfast.operator.lock.pods.LockHolders;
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
 * Where the traffic of a lock goes, and which pods should leave the lock to others. {@link #decide} implements the table
 * "Where traffic goes" of {@code docs/how-it-works.md}. It has no memory and calls no server.
 *
 * @param targets the pods that get the Service's traffic and the holder's label
 * @param unreachable the pods to mark in Redis. A marked holder hands over if a pod without a mark waits
 * @param doubtsHolder whether a holder may be on a lost Kubernetes node, so that the nodes are worth reading
 * @param needsTimer whether the result can change although no pod does
 */
record Routing(List<Pod> targets, List<Pod> unreachable, boolean doubtsHolder, boolean needsTimer) {

    /** A kubelet that works has removed a terminating pod this long after its grace period. */
    private static final Duration OVERDUE = Duration.ofSeconds(30);

    /** How long a holder may be unready. A kubelet that works has opened a readiness gate by then. */
    private static final Duration UNREADY_GRACE = Duration.ofSeconds(15);

    /** A former holder that reaches the API server has replaced a withdrawn report after this time. */
    private static final Duration REPORT_TIMEOUT = Duration.ofSeconds(10);

    /**
     * Decides from the evidence, which it takes to be true.
     *
     * @param lostNodes the Kubernetes nodes that are known to be lost
     */
    static Routing decide(DistributedLockSpec spec, LockHolders pods, Set<String> lostNodes, Instant now) {
        List<Pod> renewing = pods.living().stream()
                .filter(pod -> pods.renewing().contains(name(pod)) && LockHolders.isCandidate(pod))
                .toList();
        List<Pod> holders =
                Stream.concat(pods.pods().stream(), renewing.stream()).toList();
        List<Pod> targets = new ArrayList<>(pods.pods());
        int unreportedSlots = Math.max(0, spec.holders() - targets.size());
        renewing.stream().filter(Routing::isReady).limit(unreportedSlots).forEach(targets::add);

        // A mark outlasts the outage in a sidecar that cannot report. So a former holder gets one only while the
        // present holders show that pods can reach the API server. The mark also makes it report again after a
        // restore of etcd.
        Predicate<Pod> isSuperseded =
                pod -> unreportedSlots == 0 && supersededAt(pods, pod).isPresent();
        Predicate<Pod> isLost = pod -> LockHolders.isOnLostKubernetesNode(pod)
                || Stream.ofNullable(pod.getSpec().getNodeName()).anyMatch(lostNodes::contains)
                || isOlder(pod.getMetadata().getDeletionTimestamp(), OVERDUE, now)
                || (isSuperseded.test(pod) && isOlder(supersededAt(pods, pod).orElseThrow(), REPORT_TIMEOUT, now));

        List<Pod> withoutTraffic = holders.stream()
                .filter(pod -> !isReady(pod)
                        && (!spec.exposure().equals(Exposure.NONE) || LockHolders.hasGate(pods.lock(), pod)))
                .toList();
        Predicate<Pod> isUnreachable = isLost;
        for (Pod holder : withoutTraffic.stream().filter(renewing::contains).toList()) {
            Predicate<Pod> isRelief =
                    pod -> !holders.contains(pod) && !isLost.test(pod) && canRelieve(spec, pods, pod, holder, now);
            if (pods.living().stream().anyMatch(isRelief)) {
                isUnreachable =
                        isUnreachable.or(pod -> pod.equals(holder) || !(holders.contains(pod) || isRelief.test(pod)));
            }
        }

        // Kubernetes notes a lost node only in pods that were Ready, so any holder that stays unready may be on one.
        boolean doubtsHolder = holders.stream().anyMatch(isLost)
                || withoutTraffic.stream().anyMatch(renewing::contains)
                || pods.holds().stream()
                        .anyMatch(hold ->
                                withoutTraffic.contains(hold.pod()) && isOlder(hold.since(), UNREADY_GRACE, now));
        // A lost Kubernetes node can have standbys of many locks for days, so a marked standby is not worth a timer.
        boolean needsTimer = doubtsHolder
                || !renewing.isEmpty()
                || !withoutTraffic.isEmpty()
                || pods.living().stream().anyMatch(isSuperseded.and(isLost.negate()));
        return new Routing(targets, pods.living().stream().filter(isUnreachable).toList(), doubtsHolder, needsTimer);
    }

    /**
     * Whether a standby would get the traffic that a holder without a report cannot get. Only a report opens a readiness gate,
     * and a standby that names this holder has reached the API server since the term began.
     */
    private static boolean canRelieve(
            DistributedLockSpec spec, LockHolders pods, Pod standby, Pod holder, Instant now) {
        if (!pods.isCampaigning(standby)) {
            return false;
        }
        if (LockHolders.hasGate(pods.lock(), holder)) {
            String follows =
                    CandidateReport.campaigning(Optional.of(name(holder))).conditionMessage();
            // A standby's report names only one holder. So with several holders, a standby also counts if it has
            // recently reported its start or a hand-over.
            Duration recently = spec.leaseDuration().plus(UNREADY_GRACE.multipliedBy(2));
            return LockHolders.message(pods.lock(), standby).report().equals(follows)
                    || (spec.holders() > 1
                            && LockHolders.condition(pods.lock(), standby)
                                    .map(PodCondition::getLastTransitionTime)
                                    .filter(time -> !isOlder(time, recently, now))
                                    .isPresent());
        }
        return isReady(standby)
                && spec.idleUntil().equals(Optional.of(IdleUntil.Ready))
                && readiness(holder).anyMatch(unready -> isOlder(unready.getLastTransitionTime(), UNREADY_GRACE, now));
    }

    /** When the operator has withdrawn the pod's claim, if the pod has not reported since. */
    private static Optional<String> supersededAt(LockHolders pods, Pod pod) {
        return LockHolders.condition(pods.lock(), pod)
                .filter(it -> ConditionReasons.SUPERSEDED.equals(it.getReason()))
                .map(PodCondition::getLastTransitionTime);
    }

    static boolean isReady(Pod pod) {
        return readiness(pod).anyMatch(ready -> "True".equals(ready.getStatus()));
    }

    private static Stream<PodCondition> readiness(Pod pod) {
        return Stream.ofNullable(pod.getStatus())
                .flatMap(status -> status.getConditions().stream())
                .filter(condition -> "Ready".equals(condition.getType()));
    }

    private static boolean isOlder(@Nullable String time, Duration age, Instant now) {
        return time != null && Instant.parse(time).plus(age).isBefore(now);
    }

    static String name(Pod pod) {
        return pod.getMetadata().getName();
    }
}

package dev.holdfast.operator.lock.status;

import dev.holdfast.contract.CandidateReport.Cause;
import dev.holdfast.contract.ConditionMessage.Flag;
import dev.holdfast.contract.PodContract;
import dev.holdfast.crds.DistributedLockSpec;
import dev.holdfast.crds.DistributedLockSpec.Exposure;
import dev.holdfast.operator.lock.clusters.CrossClusterStatus;
import dev.holdfast.operator.lock.pods.LockHolders;
import dev.holdfast.operator.lock.pods.LockHolders.HeldLease;
import dev.holdfast.operator.lock.pods.PodReports;
import dev.holdfast.operator.lock.pods.PodStates;
import dev.holdfast.operator.lock.routing.ServicePorts;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.api.model.PodCondition;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.Stream;

/**
 * A state in which no pod of a Leader lock does the leader's work. For example, no pod can receive the lock's traffic,
 * or the holder's application has never requested the lock while a standby's application is waiting for it. A pod that
 * merely fails to report its state does not count as an outage. Every startup and every hand-over causes a brief
 * outage, so {@link OutageTimers} keeps it out of the status until its grace period has passed.
 *
 * @param gracePeriod how long a healthy workload may be in this state
 */
public record Outage(DegradedCondition condition, Duration gracePeriod) {

    /**
     * The grace period for an outage that a hand-over may resolve. An unready holder keeps the lock for 15 s (see
     * {@code UnreadyPolicy}), and its hand-over takes up to 10 s more.
     */
    private static final Duration OUTAGE_GRACE_PERIOD_FOR_HAND_OVER = Duration.ofSeconds(30);

    /** The grace period for a pod that is starting. The kubectl plugin uses the same value. */
    private static final Duration OUTAGE_GRACE_PERIOD_FOR_STARTUP = Duration.ofMinutes(1);

    private static final String REASON_HOLDER_NOT_READY = "HolderNotReady";
    private static final String REASON_TARGET_PORT_MISSING = "TargetPortMissing";
    private static final String REASON_NO_HEALTHY_POD = "NoHealthyPod";
    private static final String REASON_HOLDER_IDLE = "HolderIdle";
    static final Set<String> DEGRADED_REASONS =
            Set.of(REASON_HOLDER_NOT_READY, REASON_TARGET_PORT_MISSING, REASON_NO_HEALTHY_POD, REASON_HOLDER_IDLE);

    /**
     * Detects the lock's current outage, if it has one.
     *
     * @param whyHolderStays explains why the operator leaves the lock with a holder whose containers are not ready
     */
    public static Optional<Outage> of(
            DistributedLockSpec spec,
            LockHolders pods,
            CrossClusterStatus crossClusterStatus,
            Function<HeldLease, Optional<String>> whyHolderStays) {
        if (spec.suspends()
                || crossClusterStatus.isPausedByOtherCluster()
                || crossClusterStatus.remoteHolder().isPresent()
                || pods.candidateCount() == 0) {
            return Optional.empty();
        }
        Optional<Outage> ofPrograms = detectProgramUnderHoldfastRunNeverReady(spec, pods);
        if (ofPrograms.isPresent()) {
            return ofPrograms;
        }
        // Existing pods keep their readiness gate after it is removed from the lock's spec.
        boolean isExposed = !spec.exposure().equals(Exposure.NONE)
                || pods.livePods().stream().anyMatch(pod -> PodReports.hasReadinessGate(pods.lockName(), pod));
        if (pods.leases().isEmpty()) {
            return isExposed ? detectNoHealthyPod(pods) : Optional.empty();
        }
        if (isExposed
                && pods.holderPods().stream()
                        .allMatch(pod -> conditionIfFalse("Ready", pod).isPresent())) {
            return Optional.of(holderNotReadyOutage(spec, pods, whyHolderStays));
        }
        return detectMissingTargetPort(spec, pods).or(() -> detectHolderNotUsingLock(pods));
    }

    /**
     * Detects the outage in which the application becomes ready in no pod, for pods that use holdfast-run. That wrapper
     * starts the application anew whenever its pod acquires the lock. The lock thus always has a holder that appears to
     * be starting, so this case needs its own check.
     */
    private static Optional<Outage> detectProgramUnderHoldfastRunNeverReady(
            DistributedLockSpec spec, LockHolders pods) {
        List<Pod> candidates =
                pods.livePods().stream().filter(PodStates::isCandidate).toList();
        // Require only one pod to report that it runs under holdfast-run, because a pod leaves that out of its
        // condition while it hands over after a failed appHealth check.
        boolean failEverywhere = spec.appHealth() != null
                && candidates.stream().anyMatch(pod -> PodReports.runsUnderHoldfastRun(pods.lockName(), pod))
                && candidates.stream()
                        .allMatch(
                                pod -> conditionIfFalse("ContainersReady", pod).isPresent());
        String message = "no pod's program gets ready under holdfast-run; read the pods' logs, and raise"
                + " appHealth.startupTimeout if the program needs longer to start";
        return Optional.of(new Outage(new DegradedCondition(REASON_NO_HEALTHY_POD, message), startupTimeout(spec)))
                .filter(_ -> failEverywhere);
    }

    private static Duration startupTimeout(DistributedLockSpec spec) {
        return Optional.ofNullable(spec.appHealth())
                .map(DistributedLockSpec.AppHealth::startupTimeout)
                .filter(timeout -> timeout.compareTo(OUTAGE_GRACE_PERIOD_FOR_STARTUP) > 0)
                .orElse(OUTAGE_GRACE_PERIOD_FOR_STARTUP);
    }

    private static Outage holderNotReadyOutage(
            DistributedLockSpec spec, LockHolders pods, Function<HeldLease, Optional<String>> whyHolderStays) {
        HeldLease heldLease = pods.leases().getFirst();
        Duration gracePeriod = pods.holderPods().stream().anyMatch(PodStates::wasNeverReady)
                ? OUTAGE_GRACE_PERIOD_FOR_STARTUP
                : OUTAGE_GRACE_PERIOD_FOR_HAND_OVER;
        return new Outage(
                DegradedCondition.forProblemOfHolder(
                        REASON_HOLDER_NOT_READY,
                        heldLease.pod(),
                        "it gets no traffic, because " + whyNotReady(pods.lockName(), heldLease, whyHolderStays)),
                PodReports.runsUnderHoldfastRun(pods.lockName(), heldLease.pod()) ? startupTimeout(spec) : gracePeriod);
    }

    private static String whyNotReady(
            String lock, HeldLease heldLease, Function<HeldLease, Optional<String>> whyHolderStays) {
        Pod pod = heldLease.pod();
        if (pod.getMetadata().getDeletionTimestamp() != null) {
            return "it is terminating and not ready; let its application resign when it stops serving";
        }
        if (conditionIfFalse("ContainersReady", pod).isPresent()) {
            return "its containers are not ready"
                    + whyHolderStays.apply(heldLease).map(why -> "; " + why).orElse("")
                    + "; check its readiness probe and its log, or hand the lock over";
        }
        return PodReports.locksOf(pod).stream()
                .filter(other -> !other.equals(lock) && PodReports.hasReadinessGate(other, pod))
                .filter(other ->
                        conditionIfFalse(PodContract.conditionType(other), pod).isPresent())
                .min(Comparator.naturalOrder())
                .map(other -> "it also has the readiness gate of the lock " + other
                        + ", which it does not hold; use exposure.service for both locks instead of a gate")
                .orElse(
                        "it is not Ready, although its containers are; check its other readiness gates and its Kubernetes node");
    }

    private static Optional<Outage> detectMissingTargetPort(DistributedLockSpec spec, LockHolders pods) {
        return Optional.ofNullable(spec.exposure().service()).stream()
                .flatMap(service -> service.ports().stream())
                .filter(port ->
                        ServicePorts.endpointPort(port, pods.holderPods()).isEmpty())
                .findFirst()
                .map(port -> DegradedCondition.forProblemOfHolder(
                        REASON_TARGET_PORT_MISSING,
                        pods.holderPods().getFirst(),
                        "none of its containers has a port named "
                                + Objects.requireNonNull(port.targetPort()).getStrVal() + ", so port " + port.port()
                                + " of the Service leads nowhere; name the container's port, or correct targetPort"))
                .map(condition -> new Outage(condition, OUTAGE_GRACE_PERIOD_FOR_HAND_OVER));
    }

    /**
     * Detects the outage in which the lock has no holder because none of its candidate pods is able to acquire it.
     * Empty if at least one candidate is able to: that pod only has to wait for a lease to expire, for {@code
     * lockDelay}, or for its {@code standDown}.
     */
    private static Optional<Outage> detectNoHealthyPod(LockHolders pods) {
        List<Pod> candidates =
                pods.livePods().stream().filter(PodStates::isCandidate).toList();
        if (candidates.stream()
                .anyMatch(pod -> whyCannotAcquire(pods.lockName(), pod).isEmpty())) {
            return Optional.empty();
        }
        return candidates.stream()
                .min(Comparator.comparing(pod -> pod.getMetadata().getName()))
                .map(pod -> "no pod holds the lock, so none gets traffic; pod "
                        + pod.getMetadata().getName() + ' '
                        + whyCannotAcquire(pods.lockName(), pod).orElseThrow())
                .map(message -> new Outage(
                        new DegradedCondition(REASON_NO_HEALTHY_POD, message), OUTAGE_GRACE_PERIOD_FOR_STARTUP));
    }

    /**
     * Why the pod cannot take the lock, as a phrase that follows the pod's name in a message. Empty if it can. A
     * missing quorum is left out, because the lock's condition {@code Ready} already reports it.
     */
    private static Optional<String> whyCannotAcquire(String lock, Pod pod) {
        Optional<Cause> cause = PodReports.notHeldCause(lock, pod);
        if (cause.equals(Optional.of(Cause.UNHEALTHY))) {
            return Optional.of("fails the lock's appHealth, or its application does not run; read its log");
        }
        if (cause.equals(Optional.of(Cause.LACKS_EARLIER_LOCK))) {
            return Optional.of("waits for an earlier lock of its list; see who holds that lock");
        }
        boolean isFailing = PodReports.conditionMessage(lock, pod).has(Flag.FAILING)
                || PodReports.reportsNoLiveWorker(lock, pod)
                || (PodReports.runsUnderHoldfastRun(lock, pod)
                        && conditionIfFalse("ContainersReady", pod).isPresent());
        return isFailing ? Optional.of("is failing; read its log") : Optional.empty();
    }

    private static Optional<Outage> detectHolderNotUsingLock(LockHolders pods) {
        if (!pods.holderPods().stream()
                .allMatch(
                        pod -> PodReports.conditionMessage(pods.lockName(), pod).has(Flag.NEVER_ASKED))) {
            return Optional.empty();
        }
        return pods.livePods().stream()
                .filter(pod -> pods.isCampaigning(pod)
                        && PodReports.conditionMessage(pods.lockName(), pod).has(Flag.ASKING))
                .map(pod -> pod.getMetadata().getName())
                .min(Comparator.naturalOrder())
                .map(waiting -> DegradedCondition.forProblemOfHolder(
                        REASON_HOLDER_IDLE,
                        pods.holderPods().getFirst(),
                        "its application has never asked for it, while a worker waits in pod " + waiting
                                + "; read the holder's log, then hand the lock over or delete the holder"))
                .map(condition -> new Outage(condition, OUTAGE_GRACE_PERIOD_FOR_STARTUP));
    }

    /** The pod's condition of this type, if it is false. */
    private static Optional<PodCondition> conditionIfFalse(String type, Pod pod) {
        return Stream.ofNullable(pod.getStatus())
                .flatMap(status -> status.getConditions().stream())
                .filter(condition -> type.equals(condition.getType()) && "False".equals(condition.getStatus()))
                .findAny();
    }
}

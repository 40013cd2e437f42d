package dev.holdfast.operator.lock;

import dev.holdfast.contract.CandidateReport.Cause;
import dev.holdfast.contract.ConditionMessage.Flag;
import dev.holdfast.contract.PodContract;
import dev.holdfast.crds.DistributedLockSpec;
import dev.holdfast.crds.DistributedLockSpec.Exposure;
import dev.holdfast.operator.lock.clusters.AcrossClusters;
import dev.holdfast.operator.lock.pods.LockHolders;
import dev.holdfast.operator.lock.pods.LockHolders.Hold;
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
 * An outage of a Leader lock: its Service or readiness gate leads to no pod, or a worker is waiting while no worker is
 * active. A missing report alone does not count as one. Every startup and every hand-over causes a brief outage, so
 * {@link OutageTimers} delays the report.
 *
 * @param grace how long a healthy workload may be in this state
 */
record Outage(DegradedCondition condition, Duration grace) {

    /**
     * The grace period for an outage that a hand-over may resolve. An unready holder keeps the lock for 15 s (see
     * {@code UnreadyPolicy}), and its hand-over takes up to 10 s more.
     */
    private static final Duration HAND_OVER = Duration.ofSeconds(30);

    /** The grace period for a pod that is starting. The kubectl plugin uses the same value. */
    private static final Duration START = Duration.ofMinutes(1);

    private static final String HOLDER_NOT_READY = "HolderNotReady";
    private static final String PORT_MISSING = "TargetPortMissing";
    private static final String NO_HEALTHY_POD = "NoHealthyPod";
    private static final String HOLDER_IDLE = "HolderIdle";
    static final Set<String> REASONS = Set.of(HOLDER_NOT_READY, PORT_MISSING, NO_HEALTHY_POD, HOLDER_IDLE);

    /**
     * Detects the lock's current outage, if it has one.
     *
     * @param whyItStays explains why the operator leaves the lock with a holder whose containers are not ready
     */
    static Optional<Outage> of(
            DistributedLockSpec spec,
            LockHolders pods,
            AcrossClusters across,
            Function<Hold, Optional<String>> whyItStays) {
        if (spec.suspends() || across.isPausedElsewhere() || across.elsewhere().isPresent() || pods.candidates() == 0) {
            return Optional.empty();
        }
        Optional<Outage> ofPrograms = noProgramStarts(spec, pods);
        if (ofPrograms.isPresent()) {
            return ofPrograms;
        }
        // Existing pods keep their readiness gate after it is removed from the lock's spec.
        boolean isExposed = !spec.exposure().equals(Exposure.NONE)
                || pods.living().stream().anyMatch(pod -> LockHolders.hasGate(pods.lock(), pod));
        if (pods.holds().isEmpty()) {
            return isExposed ? noHealthyPod(pods) : Optional.empty();
        }
        if (isExposed
                && pods.pods().stream().allMatch(pod -> failed("Ready", pod).isPresent())) {
            return Optional.of(notReady(spec, pods, whyItStays));
        }
        return missingPort(spec, pods).or(() -> idleHolder(pods));
    }

    /**
     * Detects that the program under holdfast-run becomes ready in no pod. This needs its own check, because each term
     * starts the program again, so the lock always has a holder that appears to be starting.
     */
    private static Optional<Outage> noProgramStarts(DistributedLockSpec spec, LockHolders pods) {
        List<Pod> candidates =
                pods.living().stream().filter(LockHolders::isCandidate).toList();
        // One supervised pod suffices, because a pod omits the holdfast-run flag while it hands over because of
        // appHealth.
        boolean failEverywhere = spec.appHealth() != null
                && candidates.stream().anyMatch(pod -> LockHolders.isSupervised(pods.lock(), pod))
                && candidates.stream()
                        .allMatch(pod -> failed("ContainersReady", pod).isPresent());
        String message = "no pod's program gets ready under holdfast-run; read the pods' logs, and raise"
                + " appHealth.startupTimeout if the program needs longer to start";
        return Optional.of(new Outage(new DegradedCondition(NO_HEALTHY_POD, message), startupTimeout(spec)))
                .filter(_ -> failEverywhere);
    }

    private static Duration startupTimeout(DistributedLockSpec spec) {
        return Optional.ofNullable(spec.appHealth())
                .map(DistributedLockSpec.AppHealth::startupTimeout)
                .filter(timeout -> timeout.compareTo(START) > 0)
                .orElse(START);
    }

    private static Outage notReady(
            DistributedLockSpec spec, LockHolders pods, Function<Hold, Optional<String>> whyItStays) {
        Hold hold = pods.holds().getFirst();
        Duration grace = pods.pods().stream().anyMatch(LockHolders::wasNeverReady) ? START : HAND_OVER;
        return new Outage(
                DegradedCondition.ofHolder(
                        HOLDER_NOT_READY,
                        hold.pod(),
                        "it gets no traffic, because " + whyNotReady(pods.lock(), hold, whyItStays)),
                LockHolders.isSupervised(pods.lock(), hold.pod()) ? startupTimeout(spec) : grace);
    }

    private static String whyNotReady(String lock, Hold hold, Function<Hold, Optional<String>> whyItStays) {
        Pod pod = hold.pod();
        if (pod.getMetadata().getDeletionTimestamp() != null) {
            return "it is terminating and not ready; let its application resign when it stops serving";
        }
        if (failed("ContainersReady", pod).isPresent()) {
            return "its containers are not ready"
                    + whyItStays.apply(hold).map(why -> "; " + why).orElse("")
                    + "; check its readiness probe and its log, or hand the lock over";
        }
        return LockHolders.locksOf(pod).stream()
                .filter(other -> !other.equals(lock) && LockHolders.hasGate(other, pod))
                .filter(other -> failed(PodContract.conditionType(other), pod).isPresent())
                .min(Comparator.naturalOrder())
                .map(other -> "it also has the readiness gate of the lock " + other
                        + ", which it does not hold; use exposure.service for both locks instead of a gate")
                .orElse(
                        "it is not Ready, although its containers are; check its other readiness gates and its Kubernetes node");
    }

    private static Optional<Outage> missingPort(DistributedLockSpec spec, LockHolders pods) {
        return Optional.ofNullable(spec.exposure().service()).stream()
                .flatMap(service -> service.ports().stream())
                .filter(port -> LockResources.endpointPort(port, pods.pods()).isEmpty())
                .findFirst()
                .map(port -> DegradedCondition.ofHolder(
                        PORT_MISSING,
                        pods.pods().getFirst(),
                        "none of its containers has a port named "
                                + Objects.requireNonNull(port.targetPort()).getStrVal() + ", so port " + port.port()
                                + " of the Service leads nowhere; name the container's port, or correct targetPort"))
                .map(condition -> new Outage(condition, HAND_OVER));
    }

    /**
     * Detects that the lock has no holder because all candidates are unhealthy or blocked. One healthy candidate rules
     * that out, because it only waits for a lease to expire, for {@code lockDelay}, or for its {@code standDown}.
     */
    private static Optional<Outage> noHealthyPod(LockHolders pods) {
        List<Pod> candidates =
                pods.living().stream().filter(LockHolders::isCandidate).toList();
        if (candidates.stream().anyMatch(pod -> fault(pods.lock(), pod).isEmpty())) {
            return Optional.empty();
        }
        return candidates.stream()
                .min(Comparator.comparing(pod -> pod.getMetadata().getName()))
                .map(pod -> "no pod holds the lock, so none gets traffic; pod "
                        + pod.getMetadata().getName() + ' '
                        + fault(pods.lock(), pod).orElseThrow())
                .map(message -> new Outage(new DegradedCondition(NO_HEALTHY_POD, message), START));
    }

    /**
     * Why the pod cannot take the lock, as the end of a sentence. A missing quorum is left out, because the lock's
     * condition {@code Ready} already reports it.
     */
    private static Optional<String> fault(String lock, Pod pod) {
        Optional<Cause> cause = LockHolders.cause(lock, pod);
        if (cause.equals(Optional.of(Cause.UNHEALTHY))) {
            return Optional.of("fails the lock's appHealth, or its application does not run; read its log");
        }
        if (cause.equals(Optional.of(Cause.LACKS_EARLIER_LOCK))) {
            return Optional.of("waits for an earlier lock of its list; see who holds that lock");
        }
        boolean isFailing = LockHolders.message(lock, pod).has(Flag.FAILING)
                || LockHolders.lacksWorker(lock, pod)
                || (LockHolders.isSupervised(lock, pod)
                        && failed("ContainersReady", pod).isPresent());
        return isFailing ? Optional.of("is failing; read its log") : Optional.empty();
    }

    private static Optional<Outage> idleHolder(LockHolders pods) {
        if (!pods.pods().stream()
                .allMatch(pod -> LockHolders.message(pods.lock(), pod).has(Flag.NEVER_ASKED))) {
            return Optional.empty();
        }
        return pods.living().stream()
                .filter(pod -> pods.isCampaigning(pod)
                        && LockHolders.message(pods.lock(), pod).has(Flag.ASKING))
                .map(pod -> pod.getMetadata().getName())
                .min(Comparator.naturalOrder())
                .map(waiting -> DegradedCondition.ofHolder(
                        HOLDER_IDLE,
                        pods.pods().getFirst(),
                        "its application has never asked for it, while a worker waits in pod " + waiting
                                + "; read the holder's log, then hand the lock over or delete the holder"))
                .map(condition -> new Outage(condition, START));
    }

    /** The pod's condition of this type, if it is false. */
    private static Optional<PodCondition> failed(String type, Pod pod) {
        return Stream.ofNullable(pod.getStatus())
                .flatMap(status -> status.getConditions().stream())
                .filter(condition -> type.equals(condition.getType()) && "False".equals(condition.getStatus()))
                .findAny();
    }
}

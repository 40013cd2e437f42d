package dev.holdfast.operator.lock;

import dev.holdfast.crds.DistributedLockStatus;
import dev.holdfast.operator.lock.FaultSchedule.Exposure;
import dev.holdfast.operator.lock.FaultSchedule.Kind;
import dev.holdfast.operator.lock.status.DegradedCondition;
import io.fabric8.kubernetes.api.model.Pod;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/** Checks the operator against the true state of a {@link TrafficSimulation}. Times are in seconds. */
final class TrafficInvariants {

    enum Invariant {
        /** The operator's blindness moves no lock: a healthy holder that traffic can reach keeps its token. */
        HEALTHY_HOLDER_STAYS,
        /** The lock comes to rest: no pod begins two terms once all have recovered from the last change of the faults. */
        STABILIZES,
        /** Traffic goes to each healthy holder in bounded time, and another holder makes way or the status names it. */
        TRAFFIC_FOLLOWS
    }

    record Violation(Invariant invariant, String text) {}

    /**
     * What the operator's leader can do.
     *
     * @param seesPods whether its watch of pods delivers events
     * @param hasAllWatches whether none of its watches is broken
     * @param hasMarker whether it has once had all watches and Redis, and so knows where marks go
     */
    record LeaderCapabilities(boolean seesPods, boolean hasAllWatches, boolean hasMarker, boolean reachesRedis) {}

    /** A pod that has only just recovered may still hand over, because its kubelet and its sidecar retry only every 10 and 15 s. */
    private static final int RECOVERY_SECONDS = 20;

    /** A holder that turns unready this early in its term may be warming up, and keeps the lock for ten minutes. */
    private static final int WARM_UP_SECONDS = 60;

    /** The longest chain is a Kubernetes node that counts as lost after 50 s, and a leader that gives up after 60 s. */
    private static final int MAX_OUTAGE_SECONDS = 90;

    private final SimulatedWorld world;
    private final List<SimulatedSidecar> sidecars;
    private final List<Violation> violations = new ArrayList<>();
    private final Map<String, Integer> unhealthyAt = new HashMap<>();
    private final Map<String, Integer> readyAt = new HashMap<>();
    private final Set<String> hadLateTerm = new HashSet<>();

    /** The replicas that have lost their caches, and cannot list all resources. */
    private final Set<String> withoutCaches = new HashSet<>();

    /** For how long each problem has lasted without an excuse, since the faults last changed. */
    private final Map<String, Integer> problemSeconds = new HashMap<>();

    /** The pods whose sidecars keep a mark that they did not get as healthy holders. */
    private final Set<String> rightlyMarked = new HashSet<>();

    private final Map<String, Integer> unableToReportAt = new HashMap<>();
    private LeaderCapabilities leaderCapabilities = new LeaderCapabilities(true, true, true, true);
    private int terms;
    private int lastProblemAt;

    TrafficInvariants(SimulatedWorld world, List<SimulatedSidecar> sidecars) {
        this.world = world;
        this.sidecars = sidecars;
    }

    Optional<Violation> firstViolation() {
        return violations.stream().findFirst();
    }

    int terms() {
        return terms;
    }

    /** The last second in which traffic was not where it should be, with or without an excuse. */
    int lastProblemAt() {
        return lastProblemAt;
    }

    void onLeader(LeaderCapabilities updated) {
        leaderCapabilities = updated;
    }

    void onFaultsChanged() {
        problemSeconds.clear();
    }

    void onTerm(String pod) {
        terms++;
        if (world.now() > world.schedule().lastChange() + RECOVERY_SECONDS && !hadLateTerm.add(pod)) {
            recordViolation(Invariant.STABILIZES, pod + " begins a second term although the faults have not changed");
        }
    }

    void onRequest(String holder) {
        if (healthyFor(holder) > 1) {
            recordViolation(
                    Invariant.HEALTHY_HOLDER_STAYS, "the operator requests a hand-over of the healthy " + holder);
        }
    }

    void onEviction(String holder) {
        // Exception: a sidecar keeps its mark until a report succeeds, even if the operator has removed the mark.
        boolean keepsOldMark = rightlyMarked.contains(holder)
                && world.now() - unableToReportAt.getOrDefault(holder, SimulatedApi.POD_START_SECOND)
                        <= RECOVERY_SECONDS;
        if (healthyFor(holder) > RECOVERY_SECONDS && !keepsOldMark) {
            recordViolation(Invariant.HEALTHY_HOLDER_STAYS, "a mark makes the healthy " + holder + " hand over");
        }
    }

    private int healthyFor(String pod) {
        return isHealthy(pod) ? world.now() - unhealthyAt.getOrDefault(pod, SimulatedApi.POD_START_SECOND) : 0;
    }

    /** Whether the pod works and traffic can reach it. Only a readiness gate needs the pod's own connection to the API server. */
    private boolean isHealthy(String pod) {
        ActiveFaults faults = world.faults();
        boolean canPassGate = world.schedule().exposed() != Exposure.GATE
                || faults.canReport(pod)
                || SimulatedApi.isTrue(world.api().pod(pod), SimulatedApi.CONDITION_TYPE);
        return faults.isKubeletConnected(pod) && faults.areContainersReady(pod) && canPassGate;
    }

    /** Call it at the end of each second. */
    void check() {
        boolean hasOperator = hasOperator();
        Set<String> present = new HashSet<>();
        for (SimulatedSidecar sidecar : sidecars) {
            observe(sidecar);
            problem(sidecar).ifPresent(problem -> {
                lastProblemAt = world.now();
                present.add(problem);
                if (hasOperator
                        && !isExplained(sidecar)
                        && !isKnownLimitation(sidecar)
                        && problemSeconds.merge(problem, 1, Integer::sum) > MAX_OUTAGE_SECONDS) {
                    recordViolation(Invariant.TRAFFIC_FOLLOWS, problem);
                }
            });
        }
        problemSeconds.keySet().retainAll(present);
    }

    private void observe(SimulatedSidecar sidecar) {
        String pod = sidecar.pod;
        if (!isHealthy(pod)) {
            unhealthyAt.put(pod, world.now());
        }
        if (world.faults().areContainersReady(pod)) {
            readyAt.put(pod, world.now());
        }
        if (!world.faults().canReport(pod)) {
            unableToReportAt.put(pod, world.now());
        }
        if (!sidecar.isUnreachable()) {
            rightlyMarked.remove(pod);
        } else if (sidecar.hold().isEmpty() || healthyFor(pod) <= RECOVERY_SECONDS) {
            rightlyMarked.add(pod);
        }
    }

    /** The known cases in which traffic does not follow, and the status may not say why. */
    private boolean isKnownLimitation(SimulatedSidecar sidecar) {
        String pod = sidecar.pod;
        // A leader with a broken watch does not update the condition Ready. Its log names the watch.
        if (!leaderCapabilities.hasAllWatches && !leaderCapabilities.reachesRedis) {
            return true;
        }
        if (sidecar.hold().isEmpty() || isHealthy(pod)) {
            return false;
        }
        int turnedUnready = readyAt.getOrDefault(pod, 0) + 1 - sidecar.lastTransitionAt();
        boolean mayWarmUp = world.faults().isKubeletConnected(pod)
                && !world.faults().areContainersReady(pod)
                && turnedUnready >= 0
                && turnedUnready < WARM_UP_SECONDS;
        // A standby that has failed lately may have a back-off or a mark. The status says so only if no holder is
        // Ready.
        boolean mayBackOff = (world.schedule().holders() > 1 || !leaderCapabilities.hasAllWatches)
                && sidecars.stream()
                        .filter(SimulatedSidecar::isWaiting)
                        .allMatch(it -> unhealthyAt.containsKey(it.pod));
        // Redis does not show readiness, so only the watch of pods can tell that a holder has failed.
        return mayWarmUp
                || mayBackOff
                || !leaderCapabilities.seesPods
                || (!leaderCapabilities.hasAllWatches && !leaderCapabilities.hasMarker);
    }

    private Optional<String> problem(SimulatedSidecar sidecar) {
        String pod = sidecar.pod;
        if (sidecar.hold().isEmpty()) {
            return getsTraffic(pod) ? Optional.of(pod + " gets traffic without the lock") : Optional.empty();
        }
        if (isHealthy(pod)) {
            return getsTraffic(pod) ? Optional.empty() : Optional.of(pod + " is a healthy holder without traffic");
        }
        boolean shouldMove = world.schedule().exposed() != Exposure.NONE
                && sidecars.stream().anyMatch(it -> it.isWaiting() && isHealthy(it.pod));
        return shouldMove
                ? Optional.of(pod + " cannot serve, but keeps the lock from a healthy pod")
                : Optional.empty();
    }

    /** Without exposure, traffic comes through a Service of the user that selects the holder's label. */
    private boolean getsTraffic(String name) {
        Pod pod = world.api().pod(name);
        return switch (world.schedule().exposed()) {
            case SERVICE -> world.api().endpoints().getOrDefault(name, false);
            case GATE -> SimulatedApi.isTrue(pod, "Ready");
            case NONE -> SimulatedApi.hasHolderLabel(pod) && SimulatedApi.isTrue(pod, "Ready");
        };
    }

    /** Whether the status names the cause. That a healthy holder does not report is no cause, because Redis shows it. */
    private boolean isExplained(SimulatedSidecar sidecar) {
        DistributedLockStatus status = world.api().lock().getStatus();
        return status != null
                && (DegradedCondition.statusHasAnyReason(world.api().lock(), Set.of(SimulatedWrites.NO_QUORUM))
                        || (sidecar.hold().isPresent()
                                && !isHealthy(sidecar.pod)
                                && status.degradedPods() != null
                                && status.degradedPods().contains(sidecar.pod)));
    }

    /** Whether the faults leave a replica that could route. It asks no replica, because a bug may make one give up without need. */
    private boolean hasOperator() {
        boolean hasAny = false;
        for (String replica : SimulatedReplicas.NAMES) {
            ActiveFaults faults = world.faults();
            if (faults.has(replica, Kind.LOST_REPLICA)
                    || FaultSchedule.ROUTING_RESOURCES.stream()
                            .anyMatch(it -> faults.has(replica, Kind.BROKEN_WATCH, it))) {
                withoutCaches.add(replica);
            } else if (!faults.has(replica, Kind.BROKEN_WATCH)) {
                withoutCaches.remove(replica);
            }
            hasAny |= !withoutCaches.contains(replica);
        }
        return hasAny;
    }

    private void recordViolation(Invariant invariant, String text) {
        violations.add(new Violation(invariant, text));
    }
}

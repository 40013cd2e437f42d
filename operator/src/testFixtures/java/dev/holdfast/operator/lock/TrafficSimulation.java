package dev.holdfast.operator.lock;

import dev.holdfast.operator.lock.FaultSchedule.Fault;
import dev.holdfast.operator.lock.FaultSchedule.Target;
import dev.holdfast.operator.lock.TrafficInvariants.Violation;
import java.util.List;
import java.util.Optional;

/**
 * Runs the operator's decisions about one Leader lock through a {@link FaultSchedule}, on a fake clock and one thread.
 * {@link SimulatedReconciler} calls the real code. Redis, the sidecars, the caches and Kubernetes are models. Each of them takes one
 * step in each second, so the simulation shows no race within a reconciliation. No pod is replaced.
 */
final class TrafficSimulation {

    /** In seconds. A run lasts this long after the last change of its faults, which includes the eviction from a lost Kubernetes node. */
    private static final int SETTLE_SECONDS = 420;

    /** @param lastProblemAt the last second in which traffic was not where it should be */
    record Result(
            FaultSchedule schedule, Optional<Violation> violation, int terms, int lastProblemAt, String eventLog) {

        @Override
        public String toString() {
            return "seed %d: %s\n%d of %d pods hold, exposure %s, lease %d s\n%s"
                    .formatted(
                            schedule.seed(),
                            violation
                                    .map(it -> it.invariant() + ": " + it.text())
                                    .orElse("no violation"),
                            schedule.holders(),
                            schedule.pods(),
                            schedule.exposed(),
                            schedule.leaseSeconds(),
                            eventLog);
        }
    }

    private final SimulatedWorld world;
    private final List<SimulatedSidecar> sidecars;
    private final TrafficInvariants invariants;
    private final SimulatedReplicas replicas;

    private TrafficSimulation(SimulatedWorld world) {
        this.world = world;
        this.sidecars = world.api().podNames().stream()
                .map(pod -> new SimulatedSidecar(world, pod))
                .toList();
        this.invariants = new TrafficInvariants(world, sidecars);
        this.replicas = new SimulatedReplicas(world, invariants);
    }

    /** Ends at the first violation. The same arguments give the same result. */
    static Result run(FaultSchedule schedule, PlantedBug bug) {
        return new TrafficSimulation(SimulatedWorld.of(schedule, bug)).run();
    }

    private Result run() {
        List<SimulatedKubelet> kubelets = world.api().podNames().stream()
                .map(pod -> new SimulatedKubelet(world, pod))
                .toList();
        SimulatedNodeController nodeController = new SimulatedNodeController(world);
        SimulatedElection election = new SimulatedElection(world, sidecars, invariants);
        int end = world.schedule().lastChange() + SETTLE_SECONDS;
        for (;
                world.now() < end && invariants.firstViolation().isEmpty();
                world.time().advance()) {
            world.schedule().faults().forEach(this::apply);
            election.step();
            sidecars.forEach(SimulatedSidecar::step);
            kubelets.forEach(SimulatedKubelet::step);
            nodeController.step();
            replicas.step();
            invariants.check();
        }
        world.logEvent("the run ends");
        return new Result(
                world.schedule(),
                invariants.firstViolation(),
                invariants.terms(),
                invariants.lastProblemAt(),
                world.time().eventLog());
    }

    private void apply(Fault fault) {
        if (world.now() == fault.from()) {
            List<String> victims = victims(fault);
            world.logEvent("FAULT " + fault + " hits " + victims);
            world.faults().begin(fault, victims);
            invariants.onFaultsChanged();
        } else if (world.now() == fault.until()) {
            world.logEvent("HEALED " + fault);
            world.faults().heal(fault);
            invariants.onFaultsChanged();
        }
    }

    private List<String> victims(Fault fault) {
        boolean hitsOperator = fault.kind().hitsOperator();
        List<String> all = hitsOperator ? SimulatedReplicas.NAMES : world.api().podNames();
        if (fault.target() == Target.ALL) {
            return all;
        }
        List<String> active = hitsOperator
                ? List.of(replicas.leader())
                : sidecars.stream()
                        .filter(it -> it.hold().isPresent())
                        .map(it -> it.pod)
                        .toList();
        List<String> inRole = all.stream()
                .filter(name -> active.contains(name) == (fault.target() == Target.ACTIVE))
                .toList();
        return inRole.isEmpty() ? List.of() : List.of(inRole.get(world.random().nextInt(inRole.size())));
    }
}

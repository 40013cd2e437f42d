package dev.holdfast.operator.lock;

import java.util.Comparator;
import java.util.List;
import java.util.Optional;

/**
 * Simulates the election among the sidecars, as the engine and {@code Priority} decide it. It notifies the invariant
 * checker of each change of holder.
 */
final class SimulatedElection {

    private final SimulatedWorld world;
    private final List<SimulatedSidecar> sidecars;
    private final TrafficInvariants invariants;

    SimulatedElection(SimulatedWorld world, List<SimulatedSidecar> sidecars, TrafficInvariants invariants) {
        this.world = world;
        this.sidecars = sidecars;
        this.invariants = invariants;
    }

    void step() {
        for (int slot = 0; slot < world.schedule().holders(); slot++) {
            electHolder(slot);
        }
        sidecars.stream().filter(it -> it.hold().isPresent()).forEach(this::handOverIfDue);
    }

    /** A named successor goes first, then the better priority, then the pod that has waited longest. */
    private void electHolder(int slot) {
        SimulatedRedis.Entry entry = world.redis().slots.get(slot);
        if (entry != null && world.now() - entry.renewedAt() <= world.schedule().leaseSeconds()) {
            return;
        }
        String successor = world.redis().successors.getOrDefault(slot, "");
        sidecars.stream()
                .filter(SimulatedSidecar::isWaiting)
                .min(Comparator.comparing((SimulatedSidecar it) -> !it.pod.equals(successor))
                        .thenComparing(SimulatedSidecar::isUnreachable)
                        .thenComparingInt(SimulatedSidecar::lastTransitionAt))
                .ifPresent(next -> {
                    next.acquire(slot);
                    world.logEvent(next.pod + " acquires slot " + slot);
                    invariants.onTerm(next.pod);
                });
    }

    private void handOverIfDue(SimulatedSidecar holder) {
        Optional<String> successor = holder.resignRequest().map(request -> request.successor());
        if (successor.isPresent()) {
            world.logEvent(holder.pod + " hands over to " + successor.get() + ", as requested");
            world.redis().successors.put(holder.hold().orElseThrow().slot(), successor.get());
            holder.release();
        } else if (holder.isUnreachable() && sidecars.stream().anyMatch(it -> it.isWaiting() && !it.isUnreachable())) {
            world.logEvent(holder.pod + " hands over because of its mark");
            invariants.onEviction(holder.pod);
            holder.release();
        }
    }
}

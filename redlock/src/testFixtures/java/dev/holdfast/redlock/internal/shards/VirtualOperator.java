package dev.holdfast.redlock.internal.shards;

import dev.holdfast.redlock.internal.VirtualNodes;
import java.time.Duration;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/**
 * A model of the operator's steps for changing the number of shards, and of the kubelets that deliver each
 * configuration to the pods.
 */
final class VirtualOperator {
    enum Step {
        ANNOUNCE,
        PAUSE,
        WRITE_MARKERS,
        CHANGE,
        REMOVE_MARKERS
    }

    private record Configuration(int version, int shards, int next, boolean suspend) {}

    /** Their sidecars ignore every change. */
    final Set<VirtualPod> podsThatIgnoreChanges = new HashSet<>();

    /** They get no configuration, and the operator takes them for deleted. They may still reach the nodes. */
    final Set<VirtualPod> podsWithoutUpdates = new HashSet<>();

    /** It dies once after each of these steps. */
    final Set<Step> crashAfterSteps = EnumSet.noneOf(Step.class);

    int desiredShards;

    private final ShardSimulation simulation;
    private final Map<VirtualPod, Configuration> configByPod = new HashMap<>();
    private Configuration stored;
    private boolean hasPauseMarkers;

    // A death erases these.
    private VirtualNodes.Pauser pauser;
    private int secondsWritingMarkers;

    VirtualOperator(ShardSimulation run, int shards) {
        this.simulation = run;
        this.desiredShards = shards;
        this.stored = new Configuration(0, shards, 0, false);
        this.pauser = run.nodes.new Pauser(VirtualPod.LOCK);
        reconcile();
        deliver();
    }

    int shards() {
        return stored.shards;
    }

    private void reconcile() {
        boolean dies = step().filter(crashAfterSteps::remove).isPresent();
        if (dies) {
            pauser = simulation.nodes.new Pauser(VirtualPod.LOCK);
            secondsWritingMarkers = 0;
        }
        simulation.nodes.schedule(
                (dies ? simulation.randomMillis(1000, 30_000) : Duration.ofSeconds(1)).toNanos(), this::reconcile);
    }

    private Optional<Step> step() {
        int next = desiredShards == stored.shards ? 0 : desiredShards;
        boolean pauses = next > 0
                && simulation.running().stream()
                        .allMatch(pod -> podsWithoutUpdates.contains(pod)
                                || (configByPod.containsKey(pod) && configByPod.get(pod).next == next));
        if (stored.next != next || stored.suspend != pauses) {
            stored = new Configuration(stored.version + 1, stored.shards, next, pauses);
            return Optional.of(pauses ? Step.PAUSE : Step.ANNOUNCE);
        }
        if (pauses) {
            hasPauseMarkers = true;
            if (!pauser.advance(++secondsWritingMarkers > 20)) {
                return Optional.of(Step.WRITE_MARKERS);
            }
            stored = new Configuration(stored.version + 1, next, 0, false);
            return Optional.of(Step.CHANGE);
        }
        if (!hasPauseMarkers) {
            return Optional.empty();
        }
        pauser.lift();
        hasPauseMarkers = false;
        secondsWritingMarkers = 0;
        return Optional.of(Step.REMOVE_MARKERS);
    }

    private void deliver() {
        Configuration now = stored;
        for (VirtualPod pod : simulation.running()) {
            if (!podsThatIgnoreChanges.contains(pod)
                    && !podsWithoutUpdates.contains(pod)
                    && simulation.nodes.random.nextBoolean()) {
                pod.process.run(() -> {
                    if (!now.equals(configByPod.put(pod, now))) {
                        pod.shards.resize(now.shards);
                        pod.shards.suspend(now.suspend);
                    }
                });
            }
        }
        simulation.nodes.schedule(Duration.ofSeconds(1).toNanos(), this::deliver);
    }
}

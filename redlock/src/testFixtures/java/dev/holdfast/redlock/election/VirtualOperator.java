package dev.holdfast.redlock.election;

import dev.holdfast.redlock.VirtualNodes;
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
        BAR,
        CHANGE,
        LIFT
    }

    private record Configuration(int version, int shards, int next, boolean suspend) {}

    /** Their sidecars ignore every change. */
    final Set<VirtualPod> older = new HashSet<>();

    /** They get no configuration, and the operator takes them for deleted. They may still reach the nodes. */
    final Set<VirtualPod> unseen = new HashSet<>();

    /** It dies once after each of these steps. */
    final Set<Step> fatal = EnumSet.noneOf(Step.class);

    int wanted;

    private final ShardSimulation run;
    private final Map<VirtualPod, Configuration> read = new HashMap<>();
    private Configuration stored;
    private boolean isBarred;

    // A death erases these.
    private VirtualNodes.Bar bar;
    private int secondsBarring;

    VirtualOperator(ShardSimulation run, int shards) {
        this.run = run;
        this.wanted = shards;
        this.stored = new Configuration(0, shards, 0, false);
        this.bar = run.nodes.new Bar(VirtualPod.LOCK);
        reconcile();
        deliver();
    }

    int shards() {
        return stored.shards;
    }

    private void reconcile() {
        boolean dies = step().filter(fatal::remove).isPresent();
        if (dies) {
            bar = run.nodes.new Bar(VirtualPod.LOCK);
            secondsBarring = 0;
        }
        run.nodes.after((dies ? run.millis(1000, 30_000) : Duration.ofSeconds(1)).toNanos(), this::reconcile);
    }

    private Optional<Step> step() {
        int next = wanted == stored.shards ? 0 : wanted;
        boolean pauses = next > 0
                && run.running().stream()
                        .allMatch(pod -> unseen.contains(pod) || (read.containsKey(pod) && read.get(pod).next == next));
        if (stored.next != next || stored.suspend != pauses) {
            stored = new Configuration(stored.version + 1, stored.shards, next, pauses);
            return Optional.of(pauses ? Step.PAUSE : Step.ANNOUNCE);
        }
        if (pauses) {
            isBarred = true;
            if (!bar.advance(++secondsBarring > 20)) {
                return Optional.of(Step.BAR);
            }
            stored = new Configuration(stored.version + 1, next, 0, false);
            return Optional.of(Step.CHANGE);
        }
        if (!isBarred) {
            return Optional.empty();
        }
        bar.lift();
        isBarred = false;
        secondsBarring = 0;
        return Optional.of(Step.LIFT);
    }

    private void deliver() {
        Configuration now = stored;
        for (VirtualPod pod : run.running()) {
            if (!older.contains(pod) && !unseen.contains(pod) && run.nodes.random.nextBoolean()) {
                pod.process.run(() -> {
                    if (!now.equals(read.put(pod, now))) {
                        pod.shards.resize(now.shards);
                        pod.shards.suspend(now.suspend);
                    }
                });
            }
        }
        run.nodes.after(Duration.ofSeconds(1).toNanos(), this::deliver);
    }
}

package dev.holdfast.sidecar;

import dev.holdfast.redlock.Environment;
import dev.holdfast.sidecar.SimulatedShardPod.Grant;
import dev.holdfast.sidecar.SimulatedShardPod.ShardPollResponse;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;

/**
 * A model of the clients' {@code runShards}. A round cannot be interrupted. The next round begins after a second, and
 * a failed round gives up its shard, whose work then backs off for 1 to 30 seconds. Times are in nanoseconds.
 */
final class SimulatedShardClient {

    private static final long SECOND = Duration.ofSeconds(1).toNanos();
    private static final long MAX_BACKOFF = 30 * SECOND;

    final SimulatedShardPod pod;

    private final ShardWorkSimulation simulation;
    private final Map<Integer, Task> tasks = new TreeMap<>();
    private final Map<Integer, Long> lastTokens = new HashMap<>();
    private final Map<Integer, Backoff> backoffs = new HashMap<>();
    private Environment.Timer nextPoll = () -> {};

    private record Backoff(long length, long end) {}

    /** The work on one shard under one token. */
    private final class Task {
        final int shard;
        final int of;
        final long token;
        long validUntil;
        boolean mustStop;
        boolean isInRound;
        Environment.Timer nextRound = () -> {};

        Task(int shard, int of, long token) {
            this.shard = shard;
            this.of = of;
            this.token = token;
        }

        void beginRound() {
            if (mustStop || pod.now() >= validUntil) {
                end();
                return;
            }
            isInRound = true;
            long length = simulation.onRoundBegun(SimulatedShardClient.this, shard, of);
            pod.process.after(length, this::endRound);
        }

        void endRound() {
            isInRound = false;
            if (simulation.onRoundEnded(SimulatedShardClient.this, shard)) {
                backoffs.remove(shard);
                nextRound = pod.process.after(mustStop ? 0 : SECOND, this::beginRound);
                return;
            }
            if (!mustStop) {
                Backoff last = backoffs.get(shard);
                long length = last == null ? SECOND : Math.min(2 * last.length, MAX_BACKOFF);
                backoffs.put(shard, new Backoff(length, pod.now() + length));
            }
            end();
        }

        void stop() {
            if (!mustStop && !isInRound) {
                nextRound.cancel();
                nextRound = pod.process.after(0, this::beginRound);
            }
            mustStop = true;
        }

        void end() {
            tasks.remove(shard);
            pod.resign(shard, token);
            pollAfter(0);
        }
    }

    SimulatedShardClient(ShardWorkSimulation simulation, SimulatedShardPod pod) {
        this.simulation = simulation;
        this.pod = pod;
        pod.onWakeUp = () -> pollAfter(SECOND / 1000);
        pollAfter(0);
    }

    /** How many shards this client has, including those whose work backs off. */
    int ownedShardCount() {
        return tasks.size();
    }

    /** Whether a round of this client runs on the rows of that shard. Under another count, any round may. */
    boolean worksOn(int shard, int of) {
        return tasks.values().stream().anyMatch(task -> task.isInRound && (task.shard == shard || task.of != of));
    }

    private void pollAfter(long nanos) {
        nextPoll.cancel();
        nextPoll = pod.process.after(nanos, this::poll);
    }

    private void poll() {
        ShardPollResponse shardPollResponse =
                pod.poll(tasks.values().stream().map(task -> task.token).collect(Collectors.toSet()));
        pollAfter(shardPollResponse.pollAfter().toNanos());
        boolean hasOtherCount = tasks.values().stream().anyMatch(task -> task.of != shardPollResponse.of());
        Map<Integer, Grant> grants = hasOtherCount ? Map.of() : shardPollResponse.grants();
        grants.forEach((shard, grant) -> {
            if (!tasks.containsKey(shard) && lastTokens.getOrDefault(shard, 0L) != grant.token()) {
                begin(new Task(shard, shardPollResponse.of(), grant.token()));
            }
        });
        for (Task task : tasks.values()) {
            Grant grant = grants.get(task.shard);
            if (grant != null && grant.token() == task.token) {
                task.validUntil = pod.now() + grant.validFor().toNanos();
            }
            if (grant == null || grant.token() != task.token || grant.isLeaving()) {
                task.stop();
            }
        }
    }

    private void begin(Task task) {
        tasks.put(task.shard, task);
        lastTokens.put(task.shard, task.token);
        simulation.onShardArrived(this, task.shard);
        Backoff backoff = backoffs.get(task.shard);
        task.nextRound =
                pod.process.after(backoff == null ? 0 : Math.max(0, backoff.end - pod.now()), task::beginRound);
    }
}

package dev.holdfast.sidecar.metrics;

import dev.holdfast.redlock.NodeStatus;
import dev.holdfast.redlock.Redlock;
import dev.holdfast.redlock.RedlockObserver;
import dev.holdfast.redlock.election.Election;
import dev.holdfast.redlock.election.Shards;
import dev.holdfast.sidecar.mutex.KeyLease;
import dev.holdfast.sidecar.mutex.KeyLease.Ending;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.DoubleSupplier;
import java.util.function.LongSupplier;
import java.util.function.ToLongFunction;

/** The metrics of this process. They contain neither fencing tokens nor keys of Mutex locks. Thread-safe. */
public final class SidecarMetrics {

    private static final Map<NodeStatus.State, String> NODE_STATES = Map.of(
            NodeStatus.State.VOTING, "Voting",
            NodeStatus.State.QUARANTINED, "Quarantined",
            NodeStatus.State.UNREACHABLE, "Unreachable");

    private final Registry registry;
    private final LeaseMetrics leases;
    private final ElectionMetrics elections;
    private final ShardMetrics shards;
    private final Map<String, Redlock> nodeSets = new ConcurrentHashMap<>();

    /**
     * Registers the metrics of the process and the Redis nodes.
     *
     * @param cluster the name of this pod's cluster, if the pod has a lock that several clusters share. As a label, it
     *     distinguishes the pod from pods with the same name in other clusters
     */
    public SidecarMetrics(Optional<String> cluster) {
        this.registry = new Registry(cluster);
        this.leases = new LeaseMetrics(registry);
        this.elections = new ElectionMetrics(registry);
        this.shards = new ShardMetrics(registry);
        Runtime runtime = Runtime.getRuntime();
        registry.gauge(
                "jvm_memory_used_bytes",
                "Memory in use",
                callback -> callback.call((double) (runtime.totalMemory() - runtime.freeMemory()), "heap"),
                "area");
        registry.gauge(
                "jvm_memory_max_bytes",
                "Memory that may be used at most",
                callback -> callback.call((double) runtime.maxMemory(), "heap"),
                "area");
        ProcessHandle.current()
                .info()
                .startInstant()
                .ifPresent(start -> registry.gauge(
                        "process_start_time_seconds",
                        "When this process started, since 1970",
                        callback -> callback.call(start.toEpochMilli() / 1e3)));
        registry.gauge(
                "holdfast_node_state",
                "The state of a Redis node: 1 for the current one, 0 for the others",
                callback -> eachNode((set, slot, node) -> NODE_STATES.forEach(
                        (state, name) -> callback.call(node.state() == state ? 1 : 0, set, slot, name))),
                "node_set",
                "node",
                "state");
        registry.gauge(
                "holdfast_nodes",
                "Redis nodes as this pod sees them",
                callback -> nodeSets.forEach((set, redlock) -> NODE_STATES.forEach(
                        (state, name) -> callback.call(count(redlock.nodeStatus(), state), set, name))),
                "node_set",
                "state");
        registry.gauge(
                "holdfast_nodes_needed",
                "Redis nodes that must vote to acquire or keep a lock",
                callback -> nodeSets.forEach((set, redlock) -> callback.call(redlock.quorum(), set)),
                "node_set");
        // The second name is the metric's former name, which is still exported for compatibility.
        for (String name : List.of("holdfast_node_clock_recoveries_total", "holdfast_node_clock_admissions_total")) {
            registry.counter(
                    name,
                    "Redis nodes that this pod let vote while too few other Redis nodes were readable",
                    callback -> eachNode((set, slot, node) -> callback.call(node.recoveredByClock(), set, slot)),
                    "node_set",
                    "node");
        }
    }

    private static double count(List<NodeStatus> nodes, NodeStatus.State state) {
        return (double) nodes.stream().filter(node -> node.state() == state).count();
    }

    private void eachNode(NodeConsumer action) {
        nodeSets.forEach((set, redlock) -> {
            List<NodeStatus> nodes = redlock.nodeStatus();
            for (int slot = 0; slot < nodes.size(); slot++) {
                action.accept(set, Integer.toString(slot), nodes.get(slot));
            }
        });
    }

    /**
     * Receives the status of a Redis node with its node set's name and its node index, which a replacement node keeps.
     */
    @FunctionalInterface
    private interface NodeConsumer {
        void accept(String nodeSet, String slot, NodeStatus node);
    }

    /** Adds an election. Call it before the election starts, or the metrics miss its first transitions. */
    public void add(Election election) {
        leases.add(election.lock());
        elections.add(election);
    }

    /**
     * Adds a Shards lock. Its shards share the lock's series, and each has a few of its own. Call it before the shards
     * start.
     */
    public void add(Shards lock) {
        leases.add(lock.lock());
        elections.add(lock);
        shards.add(lock);
    }

    /** Adds a Mutex lock, whose keys share its series. */
    public void add(String mutex) {
        leases.add(mutex);
        leases.addKeys(mutex);
    }

    /** Counts the end of a key's lease, by reason. */
    public void ended(KeyLease key, Ending why) {
        leases.ended(key, why);
    }

    /** Counts the leases of a lock, or of its keys or shards, that this process resumed at its start. */
    public void resumed(String lock, long count) {
        leases.resumed(lock, count);
    }

    /** Creates the observer that records the metrics of a node set with {@code size} Redis nodes. */
    public RedlockObserver observer(String nodeSet, int size) {
        return leases.observer(nodeSet, size);
    }

    /** Adds a node set, so that the state of each of its Redis nodes is exported. */
    public void add(String nodeSet, Redlock redlock) {
        nodeSets.put(nodeSet, redlock);
    }

    /** Registers a gauge that counts, for each of these locks, the keys whose caller may have died. */
    public void addOrphanedKeys(List<String> locks, ToLongFunction<String> count) {
        registry.gauge(
                "holdfast_orphaned_keys",
                "Keys with autoRenew that were not used since a container of this pod restarted",
                callback -> locks.forEach(lock -> callback.call((double) count.applyAsLong(lock), lock)),
                "lock");
    }

    /** Registers the counter of failed API server requests for this pod's conditions. */
    public void addPodConditionFailures(LongSupplier failures) {
        registry.counter(
                "holdfast_pod_condition_failures_total",
                "Requests to the API server for a condition of this pod that failed",
                callback -> callback.call((double) failures.getAsLong()));
    }

    /**
     * Registers the total time of CPU starvation. It is a counter rather than a gauge, because scrapes may time out
     * during starvation.
     */
    public void addStarvation(DoubleSupplier seconds) {
        registry.counter(
                "holdfast_cpu_starved_seconds_total",
                "Time in which this sidecar lacked CPU",
                callback -> callback.call(seconds.getAsDouble()));
    }

    /** The current values of all metrics, in the Prometheus text format. */
    public String scrape() {
        return registry.scrape();
    }
}

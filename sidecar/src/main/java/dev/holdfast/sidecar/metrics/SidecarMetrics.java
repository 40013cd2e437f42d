package dev.holdfast.sidecar.metrics;

import dev.holdfast.redlock.NodeStatus;
import dev.holdfast.redlock.internal.InternalRedlock;
import dev.holdfast.redlock.internal.election.InternalElection;
import dev.holdfast.redlock.internal.protocol.InternalObserver;
import dev.holdfast.redlock.internal.shards.Shards;
import dev.holdfast.sidecar.mutex.KeyLease;
import dev.holdfast.sidecar.mutex.KeyLease.EndReason;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.DoubleSupplier;
import java.util.function.Function;
import java.util.function.LongSupplier;
import java.util.function.ToLongFunction;

/** The metrics of this process. They contain neither fencing tokens nor keys of Mutex locks. Thread-safe. */
public final class SidecarMetrics {

    private static final Map<NodeStatus.State, String> NODE_STATE_LABELS = Map.of(
            NodeStatus.State.VOTING, "Voting",
            NodeStatus.State.QUARANTINED, "Quarantined",
            NodeStatus.State.UNREACHABLE, "Unreachable");

    private final MetricRegistry registry;
    private final LeaseMetrics leaseMetrics;
    private final ElectionMetrics electionMetrics;
    private final ShardMetrics shardMetrics;
    private final Map<String, InternalRedlock> enginesByNodeSetName = new ConcurrentHashMap<>();

    /**
     * Registers the metrics of the process and the Redis nodes.
     *
     * @param cluster the name of this pod's cluster, if the pod has a lock that several clusters share. As a label, it
     *     distinguishes the pod from pods with the same name in other clusters
     */
    public SidecarMetrics(Optional<String> cluster) {
        this.registry = new MetricRegistry(cluster);
        this.leaseMetrics = new LeaseMetrics(registry);
        this.electionMetrics = new ElectionMetrics(registry);
        this.shardMetrics = new ShardMetrics(registry);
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
                callback -> forEachNode((set, nodeIndex, node) -> NODE_STATE_LABELS.forEach(
                        (state, name) -> callback.call(node.state() == state ? 1 : 0, set, nodeIndex, name))),
                "node_set",
                "node",
                "state");
        registry.gauge(
                "holdfast_nodes",
                "Redis nodes as this pod sees them",
                callback -> enginesByNodeSetName.forEach((set, redlock) -> NODE_STATE_LABELS.forEach(
                        (state, name) -> callback.call(countNodesInState(redlock.nodeStatus(), state), set, name))),
                "node_set",
                "state");
        registry.gauge(
                "holdfast_nodes_needed",
                "Redis nodes that must vote to acquire or keep a lock",
                callback -> enginesByNodeSetName.forEach((set, redlock) -> callback.call(redlock.quorum(), set)),
                "node_set");
        registry.counter(
                "holdfast_node_clock_recoveries_total",
                "Redis nodes that this pod let vote while too few other Redis nodes were readable",
                callback ->
                        forEachNode((set, nodeIndex, node) -> callback.call(node.recoveredByClock(), set, nodeIndex)),
                "node_set",
                "node");
    }

    private static double countNodesInState(List<NodeStatus> nodes, NodeStatus.State state) {
        return (double) nodes.stream().filter(node -> node.state() == state).count();
    }

    private void forEachNode(NodeConsumer action) {
        enginesByNodeSetName.forEach((set, redlock) -> {
            List<NodeStatus> nodes = redlock.nodeStatus();
            for (int nodeIndex = 0; nodeIndex < nodes.size(); nodeIndex++) {
                action.accept(set, Integer.toString(nodeIndex), nodes.get(nodeIndex));
            }
        });
    }

    /**
     * Receives the status of one Redis node, with the name of its node set and its index in that set. The index stays
     * the same when the node is replaced.
     */
    @FunctionalInterface
    private interface NodeConsumer {
        void accept(String nodeSet, String nodeIndex, NodeStatus node);
    }

    /** Adds an election. Call it before the election starts, or the metrics miss its first transitions. */
    public void add(InternalElection election) {
        leaseMetrics.initLockSeries(election.lock());
        electionMetrics.add(election);
    }

    /**
     * Adds a Shards lock. Most metrics are aggregated over its shards, and a few have a label for the shard. Call it
     * before the shards start.
     */
    public void add(Shards lock) {
        leaseMetrics.initLockSeries(lock.lock());
        electionMetrics.add(lock);
        shardMetrics.add(lock);
    }

    /** Adds a Mutex lock. Its metrics are aggregated over all of its keys. */
    public void add(String mutex) {
        leaseMetrics.initLockSeries(mutex);
        leaseMetrics.initMutexSeries(mutex);
    }

    /** Counts the end of a key's lease, by reason. */
    public void recordKeyLeaseEnded(KeyLease key, EndReason why) {
        leaseMetrics.recordKeyLeaseEnded(key, why);
    }

    /** Counts the leases of a lock, or of its keys or shards, that this process resumed at its start. */
    public void recordResumedLeases(String lock, long count) {
        leaseMetrics.recordResumedLeases(lock, count);
    }

    /** Creates the observer that records the metrics of a node set with {@code size} Redis nodes. */
    public InternalObserver createObserver(String nodeSet, int size) {
        return leaseMetrics.createObserver(nodeSet, size);
    }

    /** Adds a node set, so that the state of each of its Redis nodes is exported. */
    public void add(String nodeSet, InternalRedlock redlock) {
        enginesByNodeSetName.put(nodeSet, redlock);
    }

    /** Registers a gauge that counts, for each of these locks, the keys whose caller may have died. */
    public void registerOrphanedKeysGauge(List<String> locks, ToLongFunction<String> count) {
        registry.gauge(
                "holdfast_orphaned_keys",
                "Keys with autoRenew that were not used since a container of this pod restarted",
                callback -> locks.forEach(lock -> callback.call((double) count.applyAsLong(lock), lock)),
                "lock");
    }

    /** Registers a gauge that shows, for each of these Mutex locks, the longest time for which a key has been blocked. */
    public void registerBlockedKeysGauge(List<String> locks, Function<String, Duration> longest) {
        registry.gauge(
                "holdfast_key_blocked_seconds",
                "The longest time for which calls have waited or timed out without their key getting a new holder",
                callback ->
                        locks.forEach(lock -> callback.call(longest.apply(lock).toMillis() / 1e3, lock)),
                "lock");
    }

    /** Registers the counter of failed API server requests for this pod's conditions. */
    public void registerPodConditionFailuresCounter(LongSupplier failures) {
        registry.counter(
                "holdfast_pod_condition_failures_total",
                "Requests to the API server for a condition of this pod that failed",
                callback -> callback.call((double) failures.getAsLong()));
    }

    /**
     * Registers the total time of CPU starvation. It is a counter rather than a gauge, because scrapes may time out
     * during starvation.
     */
    public void registerCpuStarvationCounter(DoubleSupplier seconds) {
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

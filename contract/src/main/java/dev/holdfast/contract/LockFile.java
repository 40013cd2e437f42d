package dev.holdfast.contract;

import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * The settings of a lock, which the operator writes as JSON and a sidecar reads from a mounted file.
 *
 * <p>To add a setting, add a record component, and write and read it in {@link LockFileJson}. It needs a default,
 * because stored files lack it. The sidecars of the last release ignore it.
 *
 * @param namespace the lock's namespace, only as information for people who read the file; empty if the file has none
 * @param maxHold how long one holder may keep the lock; empty for no limit
 * @param appHealth the health check that must succeed while a pod leads
 * @param suspend whether the lock is paused, so that sidecars do not campaign
 * @param shards the shard count; 0 unless the mode is {@code Shards}
 * @param prefer the label sets of preferred pods, see {@link Preference}; empty for no preference
 * @param nextShards the upcoming shard count, which sidecars {@linkplain ConditionMessage#readyFor confirm}; 0 if no
 *     change is pending
 * @param leaseLimit the maximum lease duration of a Mutex lock; empty if only the node set limits its leases
 * @param idleUntil the event until which a new pod has a low priority in the election, see {@link IdleUntil}; empty if
 *     new pods get no such priority
 * @param handOverTimeout how long a hand-over waits for a worker; empty for the sidecar's default. In mode Shards, it
 *     comes from {@code spec.shardHandOverTimeout}
 */
public record LockFile(
        String lock,
        String namespace,
        LockMode mode,
        int holders,
        Duration leaseDuration,
        Duration lockDelay,
        Optional<Duration> maxHold,
        Optional<AppHealth> appHealth,
        Nodes nodeSet,
        boolean suspend,
        int shards,
        List<Map<String, String>> prefer,
        int nextShards,
        Optional<LeaseLimit> leaseLimit,
        Optional<IdleUntil> idleUntil,
        Optional<Duration> handOverTimeout) {

    /** The maximum number of shards of a lock. */
    public static final int MAX_SHARDS = 64;

    /** The file name extension of lock files. */
    public static final String SUFFIX = ".json";

    /** The form of a {@linkplain #revisionIn revision}. */
    static final String REVISION_REGEX = "[0-9a-f]{8}";

    /** Returns the name of a lock's file, which is also its key in the lock's Secret. */
    public static String name(String lock) {
        return lock + SUFFIX;
    }

    /** Returns a copy with {@code suspend} set. */
    public LockFile suspended() {
        return copy(true, shards, nextShards, leaseLimit, idleUntil);
    }

    /** Returns a copy with this shard count and this {@link #nextShards}. */
    public LockFile withShards(int number, int next) {
        return copy(suspend, number, next, leaseLimit, idleUntil);
    }

    /** Returns a copy with this {@link #leaseLimit}. */
    public LockFile withLeaseLimit(Optional<LeaseLimit> limit) {
        return copy(suspend, shards, nextShards, limit, idleUntil);
    }

    /** Returns a copy with this {@link #idleUntil}. */
    public LockFile withIdleUntil(Optional<IdleUntil> until) {
        return copy(suspend, shards, nextShards, leaseLimit, until);
    }

    private LockFile copy(
            boolean suspend,
            int shards,
            int nextShards,
            Optional<LeaseLimit> leaseLimit,
            Optional<IdleUntil> idleUntil) {
        return new LockFile(
                lock,
                namespace,
                mode,
                holders,
                leaseDuration,
                lockDelay,
                maxHold,
                appHealth,
                nodeSet,
                suspend,
                shards,
                prefer,
                nextShards,
                leaseLimit,
                idleUntil,
                handOverTimeout);
    }

    /**
     * Returns the maximum lease duration for a key of a Mutex lock: the greater of {@link #leaseLimit} and
     * {@link #leaseDuration}, capped at the node set's maximum. Without a lease limit, it is the node set's maximum.
     */
    public Duration longestKeyLease() {
        Duration max = nodeSet.maxLeaseDuration;
        return leaseLimit
                .map(limit -> Collections.max(List.of(limit.longest, leaseDuration)))
                .filter(limit -> limit.compareTo(max) < 0)
                .orElse(max);
    }

    /**
     * Returns the quarantine that this lock needs: how long a Redis node must not grant it after losing its data. By
     * then, every lease that a sidecar could take with this file has expired. A Shards lock needs two
     * lease durations instead of one, because that is how long Redis keeps a pod's entry in the roster (the list of the
     * pods that share the shards). The result includes {@code lockDelay}, and is capped at the node set's maximum lease
     * duration.
     */
    public Duration quarantine() {
        Duration lease = switch (mode) {
            case Leader -> leaseDuration;
            case Shards -> leaseDuration.multipliedBy(2);
            case Mutex -> isLeaseLimitRequired() ? longestKeyLease() : nodeSet.maxLeaseDuration;
        };
        return Collections.min(List.of(lease.plus(lockDelay), nodeSet.maxLeaseDuration));
    }

    /** Whether the lock has a lease limit that is {@linkplain LeaseLimit#isRequired required}. */
    public boolean isLeaseLimitRequired() {
        return leaseLimit.filter(LeaseLimit::isRequired).isPresent();
    }

    /** Converts the settings to an ordered JSON tree of maps, lists, strings, numbers and booleans. */
    public Map<String, Object> toJson() {
        return LockFileJson.write(this);
    }

    /** Converts the settings like {@link #toJson()}, and adds their {@linkplain #revisionIn revision}. */
    public Map<String, Object> toJson(String revision) {
        Map<String, Object> json = toJson();
        json.put("revision", revision);
        return json;
    }

    /**
     * Extracts the revision: eight hexadecimal digits that identify the lock's spec. A sidecar {@linkplain
     * ConditionMessage#withRevision reports} it once it has applied the file. Files up to format 7 have none.
     */
    public static Optional<String> revisionIn(Map<?, ?> fields) {
        return new JsonMap(fields).optionalString("revision").filter(text -> text.matches(REVISION_REGEX));
    }

    /**
     * Parses a lock file of any format, ignoring unknown fields.
     *
     * @throws IllegalArgumentException if a field is missing or invalid; the message names it
     */
    public static LockFile ofJson(Map<?, ?> fields) {
        return LockFileJson.read(fields);
    }

    /** Extracts the node set's uid, even from a file that this version cannot fully parse. */
    public static Optional<String> uidIn(Map<?, ?> fields) {
        return nodeSetField(fields, "uid");
    }

    /** Extracts the node set's maximum lease duration, even from a file that this version cannot fully parse. */
    public static Optional<Duration> maxLeaseIn(Map<?, ?> fields) {
        return nodeSetField(fields, "maxLeaseDuration").flatMap(DurationText::ofResource);
    }

    /** Extracts the shard count, even from a file that this version cannot fully parse. */
    public static Optional<Integer> shardsIn(Map<?, ?> fields) {
        return fields.get("shards") instanceof Integer shards && shards >= 2 && shards <= MAX_SHARDS
                ? Optional.of(shards)
                : Optional.empty();
    }

    /** Extracts the lock's lease duration, even from a file that this version cannot fully parse. */
    public static Optional<Duration> leaseIn(Map<?, ?> fields) {
        return fields.get("leaseDuration") instanceof String lease ? DurationText.ofResource(lease) : Optional.empty();
    }

    private static Optional<String> nodeSetField(Map<?, ?> fields, String name) {
        return fields.get("nodeSet") instanceof Map<?, ?> set
                ? new JsonMap(set).optionalString(name)
                : Optional.empty();
    }

    /**
     * The event that ends a new pod's low election priority. A pod starts with the priority {@code idle}, so that other
     * standbys get a Leader lock first, until this event shows that its application is able to work.
     */
    public enum IdleUntil {
        /** The pod has the priority {@code idle} until its application has requested the lock. */
        Asked,
        /**
         * The pod has the priority {@code idle} until its containers have been ready once. This is for applications
         * behind a Service or a readiness gate, which do their work without ever requesting the lock.
         */
        Ready
    }

    /**
     * The limit on the lease duration that callers of a Mutex lock can get.
     *
     * @param longest the maximum lease duration
     * @param isRequired whether the file lists its Redis nodes as {@code limitedNodes}, which only a sidecar that
     *     enforces the limit can read. Only then may the {@linkplain #quarantine quarantine} rely on the limit. It is
     *     true on the cluster's Redis, except in some stored files up to format 7
     */
    public record LeaseLimit(Duration longest, boolean isRequired) {}

    /**
     * The HTTP health check of the application.
     *
     * @param path the path that is requested on 127.0.0.1; a status from 200 to 399 means healthy
     * @param period the interval between requests. It is truncated to seconds when the file is written
     * @param failureThreshold how many consecutive failures make the application unhealthy; one success makes it
     *     healthy again
     * @param startupTimeout how long a child process of holdfast-run may take until its first successful check in a
     *     term
     */
    public record AppHealth(String path, int port, Duration period, int failureThreshold, Duration startupTimeout) {

        /** The default of {@link #startupTimeout}. */
        public static final Duration DEFAULT_STARTUP_TIMEOUT = Duration.ofMinutes(1);
    }

    /**
     * The node set of a lock: the Redis nodes that vote on it.
     *
     * @param name the name of the node set, by which a sidecar finds its
     *     {@linkplain SidecarFiles#credentials credentials}
     * @param uid the unique id of the node set; for a shared set, it is the same in all its clusters
     * @param durable whether the Redis nodes keep all data across a restart
     * @param functions whether sidecars call Redis functions, because they are not allowed to send scripts
     * @param addresses the {@code host:port} of each Redis node, in order
     * @param external whether the Redis nodes are given by their addresses, instead of being managed as part of the
     *     node set. Sidecars then cannot assume that an address always leads to one and the same server
     * @param sharing the clusters that share the set; empty if it is not shared
     * @param clusterIps the IP address of each Redis node's
     *     {@linkplain PodContract#clusterIpService ClusterIP Service}, by the node's host name. Unlike the other
     *     components, these may change while a sidecar runs
     */
    public record Nodes(
            String name,
            String uid,
            Duration maxLeaseDuration,
            boolean durable,
            boolean tls,
            boolean functions,
            List<String> addresses,
            boolean external,
            Optional<Sharing> sharing,
            Map<String, String> clusterIps) {

        /** Returns a copy with these {@link #clusterIps}. */
        public Nodes withClusterIps(Map<String, String> ips) {
            return new Nodes(name, uid, maxLeaseDuration, durable, tls, functions, addresses, external, sharing, ips);
        }
    }
}

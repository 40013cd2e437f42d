package dev.holdfast.redlock.internal.redis;

import dev.holdfast.redlock.redis.NodeSet;

/**
 * The names of the Redis keys of one node set, which are the same on each of its nodes. The script {@code external.lua}
 * derives a few more from {@link #admissionMarkerKey}.
 */
public final class NodeKeys {

    /** A regular expression that matches the result of {@link #allKeysGlob}. Its first group is the set's uid. */
    public static final String KEY_GLOB_REGEX = "holdfast:\\{([^{} ]+)}:\\*";

    private final String prefix;

    public NodeKeys(String uid) {
        this.prefix = "holdfast:{" + uid + "}:";
    }

    public static NodeKeys of(NodeSet set) {
        return new NodeKeys(set.uid());
    }

    /** The id that the admission marker of this node contains. */
    public static String nodeId(NodeSet set, int node) {
        return set.uid() + "/" + node;
    }

    /** The Redis glob pattern that matches all keys and channels of the set. */
    public String allKeysGlob() {
        return prefix + '*';
    }

    /** The key of the admission marker, which states that the server may vote, and under which node index. */
    public String admissionMarkerKey() {
        return prefix + "node";
    }

    /** The key of the greatest fencing token that the node has stored for any lock. */
    public String maxTokenKey() {
        return prefix + "max";
    }

    /**
     * The key of the random id (nonce) that identifies a Redis node's data loss. It exists while the node is in
     * quarantine.
     */
    String quarantineNonceKey() {
        return prefix + "watch";
    }

    public static String slotName(String lock, int slot) {
        return slot == 0 ? lock : lock + '#' + slot;
    }

    /**
     * The key of the entry that stores the holder and the fencing token of a lock's slot. The Pub/Sub channel for its
     * changes has the same name. The Lua scripts also derive from it the name of the slot's {@code vanished:} key,
     * which stores the token of the last holder that did not release the slot gracefully.
     */
    public String entryKey(String slot) {
        return prefix + "lock:" + slot;
    }

    /**
     * The key of the wait queue of a lock's slot. The member list (roster) of a sharded lock is stored under such a key
     * too.
     */
    public String waitQueueKey(String slot) {
        return prefix + "wait:" + slot;
    }

    /** The key that lists the clusters that are pausing a lock. */
    public String pausingClustersKey(String lock) {
        return prefix + "pausing:" + lock;
    }

    /** The key of a cluster's {@code ClusterReport}. */
    public String clusterReportKey(String cluster) {
        return prefix + "cluster:" + cluster;
    }

    /** The key that names the cluster that may currently restart a node. See {@code RestartLease}. */
    public String restartLeaseKey() {
        return prefix + "restarting";
    }

    /**
     * The key that marks the set as over its memory quota. While it exists, the set may not use the extra memory above
     * {@code maxmemory} on a full Redis node. See {@code NodeLoad}.
     */
    public String overQuotaKey() {
        return prefix + "over-quota";
    }

    /** The key of the node's {@code CopyProgress}. */
    public String copyProgressKey() {
        return prefix + "copy";
    }

    /**
     * The key in which earlier releases recorded that a node has all kept keys. Its value begins with the server's
     * {@code run_id} and a space. They overwrite any other value, so {@code CopyProgress} has its own key.
     */
    public String legacyCopyDoneKey() {
        return prefix + "copied";
    }

    /**
     * The key of a counter with which the operator detects that etcd was restored from a backup. The operator keeps
     * each namespace's lease bound (an upper limit on its lease durations) in a Secret, along with a count of its
     * writes. This key has the highest count seen, so a lower count in the Secret reveals a restore. See
     * {@code MultiTenantNodes.raiseVersion}.
     */
    public String operatorStateVersionKey() {
        return prefix + "version";
    }
}

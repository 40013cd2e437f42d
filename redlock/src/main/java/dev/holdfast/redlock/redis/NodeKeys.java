package dev.holdfast.redlock.redis;

/** The keys of one node set on each of its nodes. The script {@code external.lua} derives a few more from {@link #marker}. */
final class NodeKeys {

    /** Matches what {@link #all} returns. Its first group is the uid. */
    static final String ALL_REGEX = "holdfast:\\{([^{} ]+)}:\\*";

    private final String prefix;

    NodeKeys(String uid) {
        this.prefix = "holdfast:{" + uid + "}:";
    }

    /** The Redis pattern of all keys and channels of the set. */
    String all() {
        return prefix + '*';
    }

    /** Says that the server votes, and as which node. */
    String marker() {
        return prefix + "node";
    }

    /** The greatest number that the node has stored for any lock. */
    String max() {
        return prefix + "max";
    }

    /** Identifies a loss of memory during its quarantine. */
    String watch() {
        return prefix + "watch";
    }

    static String slot(String lock, int slot) {
        return slot == 0 ? lock : lock + '#' + slot;
    }

    /** The entry of a lock's slot. The channel of its changes has the same name, and scripts derive {@code vanished:} from it. */
    String entry(String slot) {
        return prefix + "lock:" + slot;
    }

    /** The waiters for a lock's slot, or a roster. */
    String waiters(String slot) {
        return prefix + "wait:" + slot;
    }

    /** The clusters that pause a lock. */
    String pausing(String lock) {
        return prefix + "pausing:" + lock;
    }

    /** See {@link ClusterReport}. */
    String report(String cluster) {
        return prefix + "cluster:" + cluster;
    }

    /** See {@link RestartTurn}. */
    String restarting() {
        return prefix + "restarting";
    }

    /** Keeps the set from the reserve of a full node. See {@link NodeLoad}. */
    String overQuota() {
        return prefix + "over-quota";
    }

    /** See {@link KeptKeys}. */
    String copied() {
        return prefix + "copied";
    }

    /** See {@link SharedNodes#raiseVersion}. */
    String version() {
        return prefix + "version";
    }
}

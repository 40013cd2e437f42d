package dev.holdfast.operator.nodeset;

import dev.holdfast.contract.LockFile;
import dev.holdfast.crds.RedisNodeSet;

/** The nodes that the sidecars of a lock may use. */
public sealed interface LockNodes {

    /**
     * Sidecars may use these nodes.
     *
     * @param quorum whether enough of them vote
     * @param summary for people, such as {@code 3 of 3 nodes vote}
     */
    record Ready(LockFile.Nodes nodes, boolean quorum, String summary) implements LockNodes {}

    /** Sidecars cannot use any nodes yet. A condition shows the reason and the message. */
    record Waiting(String reason, String message) implements LockNodes {}

    /** The nodes of a node set in the lock's own namespace. */
    static LockNodes of(RedisNodeSet set) {
        String name = set.getMetadata().getName();
        if (!NodeBootstrap.isAdmitted(set)) {
            return new Waiting("NodeSetStarting", "the nodes of RedisNodeSet \"" + name + "\" are starting");
        }
        return ready(set, set.getMetadata().getUid(), false, set.getStatus().voting());
    }

    /**
     * The nodes of a set that has been admitted.
     *
     * @param uid of the set itself, or of a logical set on its nodes
     * @param functions whether sidecars call functions instead of sending scripts
     * @param voting how many nodes vote
     */
    static Ready ready(RedisNodeSet set, String uid, boolean functions, int voting) {
        LockFile.Nodes nodes = new LockFile.Nodes(
                set.getMetadata().getName(),
                uid,
                set.getSpec().maxLeaseDuration(),
                set.getSpec().storage() != null,
                NodeSetNames.usesTls(set),
                functions,
                NodeSetNames.addresses(set),
                set.getSpec().external() != null);
        int size = nodes.addresses().size();
        return new Ready(nodes, voting > size / 2, voting + " of " + size + " nodes vote");
    }
}

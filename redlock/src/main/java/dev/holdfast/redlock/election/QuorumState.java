package dev.holdfast.redlock.election;

import dev.holdfast.redlock.Acquisition;
import dev.holdfast.redlock.Acquisition.Holder;
import dev.holdfast.redlock.Acquisition.NodeFault;
import dev.holdfast.redlock.NodeStatus;
import java.util.List;
import java.util.Optional;

/**
 * Tracks whether a quorum of Redis nodes can vote, as last reported to an election's listeners. Only that election's
 * event loop changes it.
 */
final class QuorumState {

    private enum Quorum {
        UNKNOWN,
        REACHED,
        MISSED
    }

    private final int needed;
    private volatile Quorum quorum = Quorum.UNKNOWN;

    QuorumState(int needed) {
        this.needed = needed;
    }

    /**
     * Applies a new status of the Redis nodes. Returns an event for the listeners if the quorum was lost or regained.
     */
    Optional<ElectionEvent> onNodes(List<NodeStatus> nodes) {
        int voting = voting(nodes);
        if (voting >= needed) {
            boolean isRegained = quorum == Quorum.MISSED;
            quorum = Quorum.REACHED;
            return isRegained ? Optional.of(new ElectionEvent.QuorumRegained()) : Optional.empty();
        }
        List<NodeFault> faults = nodes.stream()
                .filter(node -> node.state() != NodeStatus.State.VOTING)
                .map(node -> new NodeFault(node.address(), node.reason()))
                .toList();
        return quorum == Quorum.REACHED ? miss(new Acquisition.NoQuorum(voting, needed, faults)) : Optional.empty();
    }

    /**
     * Applies an attempt that failed for lack of a quorum, and returns an event if the quorum was unknown so far. At
     * startup no node counts as voting yet, so only a failed attempt proves that the quorum is really missing.
     */
    Optional<ElectionEvent> onRefusal(Acquisition.NoQuorum refusal) {
        return quorum == Quorum.UNKNOWN ? miss(refusal) : Optional.empty();
    }

    private Optional<ElectionEvent> miss(Acquisition.NoQuorum refusal) {
        quorum = Quorum.MISSED;
        return Optional.of(new ElectionEvent.NoQuorum(refusal));
    }

    /** Returns the leadership state of a process that does not lead: starting, following, or without a quorum. */
    Leadership standby(List<NodeStatus> nodes, Optional<Holder> holder) {
        if (voting(nodes) >= needed) {
            return new Leadership.Following(holder);
        }
        return quorum == Quorum.UNKNOWN ? new Leadership.Starting() : new Leadership.NoQuorum(holder);
    }

    private static int voting(List<NodeStatus> nodes) {
        return (int) nodes.stream()
                .filter(node -> node.state() == NodeStatus.State.VOTING)
                .count();
    }
}

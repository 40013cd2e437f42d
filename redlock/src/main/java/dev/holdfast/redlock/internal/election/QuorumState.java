package dev.holdfast.redlock.internal.election;

import dev.holdfast.redlock.Acquisition;
import dev.holdfast.redlock.Acquisition.Holder;
import dev.holdfast.redlock.Acquisition.NodeFault;
import dev.holdfast.redlock.NodeStatus;
import dev.holdfast.redlock.election.ElectionEvent;
import dev.holdfast.redlock.election.Leadership;
import java.util.List;
import java.util.Optional;

/**
 * Tracks whether a quorum of Redis nodes can vote, as last reported to an election's listeners. Only that election's
 * event loop changes it.
 */
final class QuorumState {

    private enum Status {
        UNKNOWN,
        REACHED,
        NOT_REACHED
    }

    private final int quorumSize;
    private volatile Status status = Status.UNKNOWN;

    QuorumState(int quorumSize) {
        this.quorumSize = quorumSize;
    }

    /**
     * Applies a new status of the Redis nodes. Returns an event for the listeners if the quorum was lost or regained.
     */
    Optional<ElectionEvent> onNodeStatus(List<NodeStatus> nodes) {
        int voting = countVotingNodes(nodes);
        if (voting >= quorumSize) {
            boolean isRegained = status == Status.NOT_REACHED;
            status = Status.REACHED;
            return isRegained ? Optional.of(new ElectionEvent.QuorumRegained()) : Optional.empty();
        }
        List<NodeFault> faults = nodes.stream()
                .filter(node -> node.state() != NodeStatus.State.VOTING)
                .map(node -> new NodeFault(node.address(), node.reason()))
                .toList();
        return status == Status.REACHED
                ? markQuorumLost(new Acquisition.NoQuorum(voting, quorumSize, faults))
                : Optional.empty();
    }

    /**
     * Handles an attempt to acquire the lock that failed for lack of a quorum. Returns a {@code NoQuorum} event only if
     * the quorum's status was still unknown. At startup no Redis node counts as available yet, so it takes a failed
     * attempt to prove that the quorum is really missing.
     */
    Optional<ElectionEvent> onAcquireFailedWithoutQuorum(Acquisition.NoQuorum refusal) {
        return status == Status.UNKNOWN ? markQuorumLost(refusal) : Optional.empty();
    }

    private Optional<ElectionEvent> markQuorumLost(Acquisition.NoQuorum refusal) {
        status = Status.NOT_REACHED;
        return Optional.of(new ElectionEvent.NoQuorum(refusal));
    }

    /** Returns the leadership state of a process that does not lead: starting, following, or without a quorum. */
    Leadership leadershipWhenNotLeading(List<NodeStatus> nodes, Optional<Holder> holder) {
        if (countVotingNodes(nodes) >= quorumSize) {
            return new Leadership.Following(holder);
        }
        return status == Status.UNKNOWN ? new Leadership.Starting() : new Leadership.NoQuorum(holder);
    }

    private static int countVotingNodes(List<NodeStatus> nodes) {
        return (int) nodes.stream()
                .filter(node -> node.state() == NodeStatus.State.VOTING)
                .count();
    }
}

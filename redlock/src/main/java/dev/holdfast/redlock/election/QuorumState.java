package dev.holdfast.redlock.election;

import dev.holdfast.redlock.Acquisition;
import dev.holdfast.redlock.Acquisition.Holder;
import dev.holdfast.redlock.Acquisition.NodeFault;
import dev.holdfast.redlock.NodeStatus;
import java.util.List;
import java.util.Optional;

/** Whether enough nodes vote, as far as an election's listeners know. Only inputs of that election change it. */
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

    /** Returns the event for the listeners, if the quorum was lost or regained. */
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

    /** No node votes at the start, so only a failed attempt shows that the quorum is really missing then. */
    Optional<ElectionEvent> onRefusal(Acquisition.NoQuorum refusal) {
        return quorum == Quorum.UNKNOWN ? miss(refusal) : Optional.empty();
    }

    private Optional<ElectionEvent> miss(Acquisition.NoQuorum refusal) {
        quorum = Quorum.MISSED;
        return Optional.of(new ElectionEvent.NoQuorum(refusal));
    }

    /** The state of a process that does not lead. */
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

package dev.holdfast.redlock.internal.admin;

import dev.holdfast.redlock.NodeStatus;
import dev.holdfast.redlock.internal.redis.OutOfMemory;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/**
 * How far {@link KeptKeys} has copied into one Redis node, which stores this record.
 *
 * @param runId the {@code run_id} of the receiving server. The record is void after a restart
 * @param nodeStates the initials of all nodes' states when the current pass began; {@code -} before the first pass
 * @param positions by the index of the source node: {@code start}, {@code <run_id>:<SCAN cursor>}, {@code done} or
 *     {@code denied}
 */
record CopyProgress(String runId, Phase phase, String nodeStates, List<String> positions) {

    private static final String START = "start";
    private static final String DONE = "done";
    private static final String DENIED = "denied";
    private static final String NO_PASS_YET = "-";

    private static final Pattern FORMAT = Pattern.compile(
            "(\\S+) (QUARANTINED|RESTORING|RESTORED) ([A-Z]+)((?: (?:start|done|denied|\\w+:\\d{1,20})){1,9})");

    enum Phase {
        /** The current pass began while the node was in quarantine, so it does not restore the node. */
        QUARANTINED,
        /** The current pass began while the node voted, and restores the node when it is complete. */
        RESTORING,
        RESTORED
    }

    /** The progress of a node before its first pass. */
    static CopyProgress before(String runId, Phase phase, int nodes) {
        return new CopyProgress(runId, phase, NO_PASS_YET, Collections.nCopies(nodes, DONE));
    }

    /** Returns empty if the text is malformed, or belongs to another server process or to a set of another size. */
    static Optional<CopyProgress> parse(String text, String runId, int nodes) {
        Matcher fields = FORMAT.matcher(text);
        if (!fields.matches() || !fields.group(1).equals(runId)) {
            return Optional.empty();
        }
        List<String> positions = List.of(fields.group(4).strip().split(" ", -1));
        return Optional.of(new CopyProgress(runId, Phase.valueOf(fields.group(2)), fields.group(3), positions))
                .filter(_ -> positions.size() == nodes);
    }

    String format() {
        return runId + ' ' + phase + ' ' + nodeStates + ' ' + String.join(" ", positions);
    }

    /**
     * Returns the start of a new pass if the receiving node needs one, and otherwise this progress.
     *
     * @param isIdle whether the current pass has nothing left to copy from the nodes that can be read
     */
    CopyProgress withPassIfDue(int target, List<NodeStatus> nodes, boolean isIdle) {
        NodeStatus own = nodes.get(target);
        Phase next = switch (own.state()) {
            case VOTING -> phase == Phase.QUARANTINED ? Phase.RESTORING : phase;
            // An external node that is full loses its vote, but not its data.
            case QUARANTINED -> OutOfMemory.isReason(own.reason()) ? phase : Phase.QUARANTINED;
            case UNREACHABLE -> phase;
        };
        String states =
                nodes.stream().map(node -> node.state().name().substring(0, 1)).collect(Collectors.joining());
        boolean isDue = next != phase
                || nodeStates.equals(NO_PASS_YET)
                || (phase == Phase.RESTORED && isIdle && !states.equals(nodeStates));
        return isDue
                ? new CopyProgress(runId, next, states, Collections.nCopies(nodes.size(), START)).with(target, DONE)
                : this;
    }

    boolean isPending(int source) {
        return !isFinal(positions.get(source));
    }

    boolean isComplete() {
        return positions.stream().allMatch(CopyProgress::isFinal);
    }

    private static boolean isFinal(String position) {
        return position.equals(DONE) || position.equals(DENIED);
    }

    boolean lacksPermission() {
        return positions.contains(DENIED);
    }

    /** Returns where the scan of a source continues. A cursor is valid only in the server process that returned it. */
    String cursor(int source, String sourceRunId) {
        String position = positions.get(source);
        return position.startsWith(sourceRunId + ':') ? position.substring(sourceRunId.length() + 1) : "0";
    }

    CopyProgress withCursor(int source, String sourceRunId, String cursor) {
        return with(source, cursor.equals("0") ? DONE : sourceRunId + ':' + cursor);
    }

    CopyProgress withoutPermission(int source) {
        return with(source, DENIED);
    }

    CopyProgress restoredIfComplete() {
        return phase == Phase.RESTORING && isComplete()
                ? new CopyProgress(runId, Phase.RESTORED, nodeStates, positions)
                : this;
    }

    private CopyProgress with(int source, String position) {
        List<String> changed = new ArrayList<>(positions);
        changed.set(source, position);
        return new CopyProgress(runId, phase, nodeStates, List.copyOf(changed));
    }
}

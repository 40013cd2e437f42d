package dev.holdfast.redlock.internal.protocol;

import dev.holdfast.redlock.Tick;
import dev.holdfast.redlock.internal.protocol.ExternalNode.ProbeResult;
import dev.holdfast.redlock.internal.protocol.ExternalNode.Voter;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Tracks, for the address of each external node, the server whose votes this process counts. An open connection stays
 * with its server when the address moves to another one, so a server counts only while new connections reach it too.
 * Only engine tasks use it.
 */
public final class ExternalServerTracker {

    private static final String STALE_PROBE_REASON =
            "no new connection has confirmed that its address still leads to the same server";

    private final SafetyRules rules;
    private final long maxLeaseNanos;
    private final List<AddressState> addressStatesByNode;
    private ProbeResults probeResults;

    /**
     * Creates a tracker for which no node has been probed yet.
     *
     * @param maxLeaseNanos the node set's {@code maxLeaseDuration}, in nanoseconds
     */
    public ExternalServerTracker(SafetyRules rules, int nodes, long maxLeaseNanos) {
        this.rules = rules;
        this.maxLeaseNanos = maxLeaseNanos;
        this.addressStatesByNode =
                Stream.generate(AddressState::new).limit(nodes).toList();
        this.probeResults = collectProbeResults();
    }

    private ProbeResults collectProbeResults() {
        return new ProbeResults(
                rules,
                addressStatesByNode.stream().map(at -> at.lastProbeResult).toList());
    }

    /** The latest probe result of each node. */
    public ProbeResults probeResults() {
        return probeResults;
    }

    /**
     * Whether the next probe must open a new connection, to confirm that the address still leads to the same server.
     * The server's votes stop counting without a recent confirmation, so this returns true early enough for several
     * retries.
     */
    public boolean needsNewConnection(int node, Tick now) {
        AddressState addressState = addressStatesByNode.get(node);
        return addressState.lastReachedOnNewConnectionAt == null
                || probeResults.acceptedVoter(node).isEmpty()
                || now.mostSince(addressState.lastReachedOnNewConnectionAt) >= maxLeaseNanos / 5;
    }

    /** Records the result of a probe that was sent at {@code sent}. */
    public void recordProbeResult(int node, boolean usedNewConnection, Tick sent, ProbeResult probeResult) {
        AddressState addressState = addressStatesByNode.get(node);
        if (usedNewConnection && !probeResult.run().isEmpty()) {
            addressState.recordReachedServer(probeResult.run(), sent);
        }
        boolean leadsToSeveral = addressState.earlierServerReappearedAt != null
                && sent.leastSince(addressState.earlierServerReappearedAt) < 2 * maxLeaseNanos;
        addressState.lastProbeResult =
                leadsToSeveral ? ProbeResult.without(new Reply.NoVote(ProbeResults.SEVERAL_SERVERS)) : probeResult;
        probeResults = collectProbeResults();
        for (int each = 0; each < addressStatesByNode.size(); each++) {
            // If a probe could not reach the server, keep counting its votes, because the existing connection may still
            // work.
            if (!(probeResults.probeResultAt(each).status() instanceof Reply.Unreachable)) {
                addressStatesByNode.get(each).acceptedServerGeneration =
                        probeResults.acceptedVoter(each).map(Voter::generation).orElse("");
            }
        }
    }

    /** Returns why this process must not request a vote from the node now; empty if it may. */
    public String noVoteReason(int node, Tick now) {
        AddressState addressState = addressStatesByNode.get(node);
        if (addressState.acceptedServerGeneration.isEmpty() || addressState.lastReachedOnNewConnectionAt == null) {
            return probeResults.objection(node);
        }
        return rules.isProbeRecent(addressState.lastReachedOnNewConnectionAt, now, maxLeaseNanos)
                ? ""
                : STALE_PROBE_REASON;
    }

    /** Records which server sent a reply, and returns whether it is the one whose votes this process counts. */
    public boolean recordAndVerifyRespondingServer(Voter voter) {
        AddressState addressState = addressStatesByNode.get(voter.nodeIndex());
        addressState.lastVoter = Optional.of(voter);
        return rules.isSameServer(addressState.acceptedServerGeneration, voter.generation());
    }

    /** The server that sent the node's last vote. */
    public Optional<Voter> lastVoter(int node) {
        return addressStatesByNode.get(node).lastVoter;
    }

    /**
     * Defers a request until the node's first probe has completed. Returns false, and defers nothing, if it already
     * has.
     */
    public boolean deferUntilFirstProbe(int node, Runnable request) {
        List<Runnable> deferredRequests = addressStatesByNode.get(node).deferredRequests;
        return deferredRequests != null && deferredRequests.add(request);
    }

    /** Runs the node's deferred requests, and stops deferring new ones. */
    public void runDeferredRequests(int node) {
        List<Runnable> deferredRequests = addressStatesByNode.get(node).deferredRequests;
        addressStatesByNode.get(node).deferredRequests = null;
        if (deferredRequests != null) {
            deferredRequests.forEach(Runnable::run);
        }
    }

    /** What this process knows about the Redis server behind one address. */
    private static final class AddressState {
        private ProbeResult lastProbeResult = ProbeResult.without(new Reply.Unreachable("status not known yet"));
        /** The generation (the id of a server and its data) from which votes are accepted; empty if there is none. */
        private String acceptedServerGeneration = "";

        private Optional<Voter> lastVoter = Optional.empty();
        private @Nullable List<Runnable> deferredRequests = new ArrayList<>();

        /** The Redis {@code run_id} of the server process that a new connection last reached. */
        private String runId = "";

        /** The send time of the last probe that reached a server on a new connection. */
        private @Nullable Tick lastReachedOnNewConnectionAt;

        private final Map<String, Boolean> earlierRunIds = new LruMap<>(16);
        /**
         * When a probe last reached a server process that had already been superseded at this address; null if never.
         * That process is evidently still running, so the address alternates between several servers. A restart would
         * never bring an old process back.
         */
        private @Nullable Tick earlierServerReappearedAt;

        void recordReachedServer(String reachedRunId, Tick at) {
            if (!reachedRunId.equals(runId)) {
                earlierServerReappearedAt = earlierRunIds.containsKey(reachedRunId) ? at : earlierServerReappearedAt;
                earlierRunIds.put(runId, true);
                runId = reachedRunId;
            }
            lastReachedOnNewConnectionAt = at;
        }
    }
}

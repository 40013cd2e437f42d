package dev.holdfast.redlock;

import java.time.Duration;
import java.util.Arrays;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Estimates how long requests are queued because the Redis nodes or this process lack CPU, and tracks which nodes are
 * failing. As in TCP Vegas, the queueing delay is the response time minus the fastest response time seen, so a distant
 * node does not count as slow. All times are in nanoseconds. Only engine tasks use it.
 */
final class Congestion {

    /** A queueing delay below this threshold does not count as congestion. */
    static final long LEAST = Duration.ofMillis(200).toNanos();

    private static final long GREATEST = Duration.ofSeconds(2).toNanos();

    /**
     * A peak delay decays by the elapsed time divided by this number. It decays slowly, because the throttled work
     * would otherwise bring the congestion back at once.
     */
    private static final int FADING = 4;

    /** How long other processes need at most to reconnect and to repeat their releases after a node has recovered. */
    private static final long RECOVERY = Duration.ofSeconds(2).toNanos();

    /**
     * A node with outstanding requests counts as failing after this long without a response. Its request timeouts may
     * have grown to many times this value.
     */
    static final long SILENCE = Duration.ofMillis(500).toNanos();

    private final Node[] nodes;
    private final int quorum;

    Congestion(int nodes, int quorum, Tick now) {
        this.nodes = Stream.generate(() -> new Node(now)).limit(nodes).toArray(Node[]::new);
        this.quorum = quorum;
    }

    void onRequest(int node, Tick now) {
        Node to = nodes[node];
        if (to.owed++ == 0) {
            to.silentSince = now;
        }
    }

    void onReply(int node, Reply reply, long took, Tick now) {
        Node from = nodes[node];
        from.owed--;
        from.isFailing = reply instanceof Reply.Unreachable;
        if (from.isFailing) {
            from.failedAt = now;
        } else {
            from.silentSince = now;
            // A NoVote reply may be generated locally, so it is no sample of the round trip time.
            from.fastest = reply instanceof Reply.NoVote ? from.fastest : Math.min(from.fastest, took);
            long delay = Math.min(took - from.fastest, GREATEST);
            if (delay >= LEAST && delay >= from.faded(now)) {
                from.peak = delay;
                from.peakAt = now;
            }
        }
    }

    /** Whether the node's last request failed, or its outstanding requests have had no response for too long. */
    boolean isFailing(int node, Tick now) {
        return nodes[node].isFailing || nodes[node].isSilent(now);
    }

    /**
     * Counts the nodes that are unresponsive or have recently failed. They may still have records of other processes'
     * failed attempts.
     */
    long failedLately(Tick now) {
        return Arrays.stream(nodes)
                .filter(node ->
                        node.isSilent(now) || (node.failedAt != null && now.leastSince(node.failedAt) < RECOVERY))
                .count();
    }

    /** Returns the recent queueing delay of the fastest quorum of nodes, or 0 if there is no congestion. */
    long delay(Tick now) {
        long[] delays = new long[nodes.length];
        for (int node = 0; node < delays.length; node++) {
            Node each = nodes[node];
            long silence = each.owed > 0 ? now.leastSince(each.silentSince) - each.fastest : 0;
            delays[node] = Math.max(each.faded(now), Math.min(silence, GREATEST));
        }
        Arrays.sort(delays);
        return delays[quorum - 1] < LEAST ? 0 : delays[quorum - 1];
    }

    private static final class Node {
        private long fastest = Long.MAX_VALUE / 2;
        private long peak;
        private Tick peakAt;
        private int owed;
        private boolean isFailing;
        private @Nullable Tick failedAt;

        /** When the node last responded, or when it last got a request while none was outstanding. */
        private Tick silentSince;

        Node(Tick now) {
            this.peakAt = now;
            this.silentSince = now;
        }

        boolean isSilent(Tick now) {
            return owed > 0 && now.leastSince(silentSince) >= SILENCE;
        }

        long faded(Tick now) {
            return peak - now.leastSince(peakAt) / FADING;
        }
    }
}

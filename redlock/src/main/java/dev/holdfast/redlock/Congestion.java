package dev.holdfast.redlock;

import java.time.Duration;
import java.util.Arrays;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * How long requests wait because the nodes or this process lack CPU. As in TCP Vegas, that is the time of a response less
 * that of the fastest one, so a distant node does not count as slow. All times are in nanoseconds. Only tasks use it.
 */
final class Congestion {

    /** A shorter delay counts as none. */
    static final long LEAST = Duration.ofMillis(200).toNanos();

    private static final long GREATEST = Duration.ofSeconds(2).toNanos();

    /** A delay fades by this part of the time since, because the work that has waited would bring it back at once. */
    private static final int FADING = 4;

    /** Once a node responds again, other processes need up to this long to reconnect and to repeat their releases. */
    private static final long RECOVERY = Duration.ofSeconds(2).toNanos();

    /** A node that owes responses counts as failing after this silence. Its timeouts may have grown to many times that. */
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
            // A refusal may come without a round trip.
            from.fastest = reply instanceof Reply.NoVote ? from.fastest : Math.min(from.fastest, took);
            long delay = Math.min(took - from.fastest, GREATEST);
            if (delay >= LEAST && delay >= from.faded(now)) {
                from.peak = delay;
                from.peakAt = now;
            }
        }
    }

    /** Whether the last request to this node got no response, or the node has gone silent since. */
    boolean isFailing(int node, Tick now) {
        return nodes[node].isFailing || nodes[node].isSilent(now);
    }

    /** How many nodes have just failed to respond, so that they may have entries of other processes' failed attempts. */
    long failedLately(Tick now) {
        return Arrays.stream(nodes)
                .filter(node ->
                        node.isSilent(now) || (node.failedAt != null && now.leastSince(node.failedAt) < RECOVERY))
                .count();
    }

    /** The recent delay of a quorum, or 0. */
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

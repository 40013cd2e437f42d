package dev.holdfast.redlock.internal.loop;

import dev.holdfast.redlock.Tick;
import dev.holdfast.redlock.internal.protocol.Reply;
import java.time.Duration;
import java.util.Arrays;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Estimates how long requests are queued because the Redis nodes or this process lack CPU, and tracks which nodes are
 * failing. As in TCP Vegas, the queueing delay is the response time minus the fastest response time seen, so a distant
 * node does not count as slow. All times are in nanoseconds. Only engine tasks use it.
 */
public final class CongestionMonitor {

    /** A queueing delay below this threshold does not count as congestion. */
    public static final long CONGESTION_THRESHOLD_NANOS = Duration.ofMillis(200).toNanos();

    private static final long MAX_QUEUEING_DELAY_NANOS = Duration.ofSeconds(2).toNanos();

    /**
     * Controls how fast a node's recorded peak delay decays: it drops by the elapsed time divided by this number. The
     * decay is slow, because lifting the throttling at once would bring the congestion back.
     */
    private static final int PEAK_DELAY_DECAY_DIVISOR = 4;

    /**
     * How long a node counts as recently failed after a failed request. Other processes need at most this long to
     * reconnect to a recovered node, and to repeat the releases that it missed.
     */
    private static final long RECENT_FAILURE_WINDOW_NANOS =
            Duration.ofSeconds(2).toNanos();

    /**
     * A node with outstanding requests counts as failing after this long without a response. Waiting for the requests
     * to time out would be too slow, because their timeouts may have grown to many times this value.
     */
    public static final long UNRESPONSIVE_TIMEOUT_NANOS = Duration.ofMillis(500).toNanos();

    private final NodeStats[] nodes;
    private final int quorum;

    CongestionMonitor(int nodes, int quorum, Tick now) {
        this.nodes = Stream.generate(() -> new NodeStats(now)).limit(nodes).toArray(NodeStats[]::new);
        this.quorum = quorum;
    }

    void onRequest(int node, Tick now) {
        NodeStats to = nodes[node];
        if (to.requestsInFlight++ == 0) {
            to.awaitingResponseSince = now;
        }
    }

    void onReply(int node, Reply reply, long responseNanos, Tick now) {
        NodeStats from = nodes[node];
        from.requestsInFlight--;
        from.lastRequestFailed = reply instanceof Reply.Unreachable;
        if (from.lastRequestFailed) {
            from.failedAt = now;
        } else {
            from.awaitingResponseSince = now;
            // This process can generate a NoVote reply without contacting the node, so such a reply must not lower the
            // minimum response time.
            from.minResponseNanos = reply instanceof Reply.NoVote
                    ? from.minResponseNanos
                    : Math.min(from.minResponseNanos, responseNanos);
            long delay = Math.min(responseNanos - from.minResponseNanos, MAX_QUEUEING_DELAY_NANOS);
            if (delay >= CONGESTION_THRESHOLD_NANOS && delay >= from.decayedPeakDelayNanos(now)) {
                from.peakDelayNanos = delay;
                from.peakDelayAt = now;
            }
        }
    }

    /** Whether the node's last request failed, or its outstanding requests have had no response for too long. */
    boolean isFailing(int node, Tick now) {
        return nodes[node].lastRequestFailed || nodes[node].isUnresponsive(now);
    }

    /**
     * Counts the Redis nodes that are unresponsive or have recently failed. Such a node may have missed the release of
     * another process's failed attempt, and so may show a lock as held although nobody holds it.
     */
    long countRecentlyFailedNodes(Tick now) {
        return Arrays.stream(nodes)
                .filter(nodeStats -> nodeStats.isUnresponsive(now)
                        || (nodeStats.failedAt != null
                                && now.leastSince(nodeStats.failedAt) < RECENT_FAILURE_WINDOW_NANOS))
                .count();
    }

    /** Returns the recent queueing delay of the fastest quorum of nodes, or 0 if there is no congestion. */
    long quorumQueueingDelayNanos(Tick now) {
        long[] delays = new long[nodes.length];
        for (int node = 0; node < delays.length; node++) {
            NodeStats each = nodes[node];
            long silence =
                    each.requestsInFlight > 0 ? now.leastSince(each.awaitingResponseSince) - each.minResponseNanos : 0;
            delays[node] = Math.max(each.decayedPeakDelayNanos(now), Math.min(silence, MAX_QUEUEING_DELAY_NANOS));
        }
        Arrays.sort(delays);
        return delays[quorum - 1] < CONGESTION_THRESHOLD_NANOS ? 0 : delays[quorum - 1];
    }

    private static final class NodeStats {
        private long minResponseNanos = Long.MAX_VALUE / 2;
        private long peakDelayNanos;
        private Tick peakDelayAt;
        private int requestsInFlight;
        private boolean lastRequestFailed;
        private @Nullable Tick failedAt;

        /**
         * The time from which the node's silence is measured: when it last responded, or when it last got a request
         * while none was outstanding.
         */
        private Tick awaitingResponseSince;

        NodeStats(Tick now) {
            this.peakDelayAt = now;
            this.awaitingResponseSince = now;
        }

        boolean isUnresponsive(Tick now) {
            return requestsInFlight > 0 && now.leastSince(awaitingResponseSince) >= UNRESPONSIVE_TIMEOUT_NANOS;
        }

        long decayedPeakDelayNanos(Tick now) {
            return peakDelayNanos - now.leastSince(peakDelayAt) / PEAK_DELAY_DECAY_DIVISOR;
        }
    }
}

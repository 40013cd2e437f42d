package dev.holdfast.sidecar.metrics;

import dev.holdfast.redlock.Acquisition;
import dev.holdfast.redlock.Lease.Renewal;
import dev.holdfast.redlock.LeaseEvent.Ending;
import dev.holdfast.redlock.RedlockObserver;
import dev.holdfast.redlock.Reply;
import dev.holdfast.redlock.Request;
import dev.holdfast.sidecar.mutex.KeyLease;
import io.prometheus.metrics.core.metrics.Counter;
import io.prometheus.metrics.core.metrics.Gauge;
import io.prometheus.metrics.core.metrics.Histogram;
import java.util.List;
import java.util.stream.Stream;

/**
 * Metrics of this process's lock engines: leases by lock, and responses by Redis node. All keys of a Mutex lock share
 * their lock's series, because their number is unbounded. So do the shards of a Shards lock. Thread-safe.
 */
final class LeaseMetrics {

    private static final double NANOS = 1e9;

    // Histogram buckets, in seconds. There are few, because each bucket is a time series.

    /** Buckets for Redis latency, ranging from a round trip on one host to the longest request timeout. */
    private static final double[] ROUND_TRIPS = {0.0005, 0.001, 0.002, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5};

    private static final double[] HANDOVERS = {0.001, 0.002, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 1, 5};

    /** Buckets for acquisition time, ranging from a free lock to waiting an hour for another holder. */
    private static final double[] WAITS = {0.001, 0.005, 0.025, 0.1, 0.5, 2, 10, 60, 600, 3600};

    /** Buckets for hold time, ranging from a short critical section to a leader that holds the lock for a week. */
    private static final double[] HOLDS = {0.01, 0.1, 1, 10, 60, 600, 3600, 21_600, 86_400, 604_800};

    private final Gauge waiters;
    private final Counter acquisitions;
    private final Histogram waits;
    private final Histogram handovers;
    private final Counter renewals;
    private final Histogram renewalLatencies;
    private final Counter endings;
    private final Counter resumptions;
    private final Histogram holds;
    private final Counter answers;
    private final Histogram roundTrips;

    LeaseMetrics(Registry registry) {
        waiters = registry.gauge(
                "holdfast_lock_waiters", "Places of this pod in the queues for the lock, one for each slot", "lock");
        acquisitions = registry.counter(
                "holdfast_lock_acquisitions_total", "Ended acquisitions, by outcome", "lock", "outcome");
        waits = registry.histogram(
                "holdfast_lock_wait_duration_seconds",
                "How long successful acquisitions took, including all waiting",
                WAITS,
                "lock");
        handovers = registry.histogram(
                "holdfast_lock_handover_duration_seconds",
                "Time from when a waiter observes the release until it holds the lock",
                HANDOVERS,
                "lock");
        renewals = registry.counter("holdfast_lock_renewals_total", "Rounds of renewal, by outcome", "lock", "outcome");
        renewalLatencies = registry.histogram(
                "holdfast_lock_renewal_duration_seconds",
                "How long a quorum of Redis nodes took to renew a lease",
                ROUND_TRIPS,
                "lock");
        endings = registry.counter("holdfast_lock_leases_ended_total", "Ended leases, by reason", "lock", "reason");
        resumptions = registry.counter(
                "holdfast_lock_leases_resumed_total", "Leases of an earlier process that this one resumed", "lock");
        holds = registry.histogram(
                "holdfast_lock_hold_duration_seconds", "How long ended leases were held", HOLDS, "lock");
        answers = registry.counter(
                "holdfast_node_answers_total",
                "Answers of Redis nodes to this pod's requests; unreachable: an error, or no answer in time",
                "node_set",
                "node",
                "answer");
        roundTrips = registry.histogram(
                "holdfast_node_round_trip_seconds",
                "How long Redis nodes took to renew leases and to report their status",
                ROUND_TRIPS,
                "node_set",
                "node");
    }

    /** Creates a lock's series with the value 0, so that they exist before the first event. */
    void add(String lock) {
        waiters.initLabelValues(lock);
        resumptions.initLabelValues(lock);
        List.of(waits, handovers, renewalLatencies, holds).forEach(times -> times.initLabelValues(lock));
        List.of("acquired", "held", "contended", "no-quorum", "cancelled")
                .forEach(outcome -> acquisitions.initLabelValues(lock, outcome));
        List.of("renewed", "missed", "lost").forEach(outcome -> renewals.initLabelValues(lock, outcome));
        List.of("released", "lost", "max-hold").forEach(reason -> endings.initLabelValues(lock, reason));
    }

    /** Creates the series that only a Mutex lock has. */
    void addKeys(String lock) {
        Stream.of(KeyLease.Ending.values()).forEach(why -> endings.initLabelValues(lock, why.reason()));
    }

    void ended(KeyLease key, KeyLease.Ending why) {
        endings.labelValues(key.lock(), why.reason()).inc();
    }

    void resumed(String lock, long leases) {
        resumptions.labelValues(lock(lock)).inc(leases);
    }

    /** Creates the observer that records the metrics of a node set with {@code size} Redis nodes. */
    RedlockObserver observer(String nodeSet, int size) {
        for (int slot = 0; slot < size; slot++) {
            String node = Integer.toString(slot);
            roundTrips.initLabelValues(nodeSet, node);
            List.of("granted", "held", "outdated", "no-vote", "unreachable", "read")
                    .forEach(answer -> answers.initLabelValues(nodeSet, node, answer));
        }
        return new OfNodeSet(nodeSet);
    }

    /** Extracts the lock's name from a name in Redis, which may be followed by a key or a shard number. */
    private static String lock(String name) {
        int slash = name.indexOf('/');
        int end = slash < 0 ? name.indexOf('#') : slash;
        return end < 0 ? name : name.substring(0, end);
    }

    private final class OfNodeSet implements RedlockObserver {
        private final String nodeSet;

        OfNodeSet(String nodeSet) {
            this.nodeSet = nodeSet;
        }

        @Override
        public void joinedQueue(String name) {
            waiters.labelValues(lock(name)).inc();
        }

        @Override
        public void leftQueue(String name) {
            waiters.labelValues(lock(name)).dec();
        }

        @Override
        public void contended(String name, Acquisition result, long took) {
            String lock = lock(name);
            String outcome = switch (result) {
                case Acquisition.Acquired _ -> "acquired";
                case Acquisition.HeldByAnother _, Acquisition.Kept _ -> "held";
                case Acquisition.Contended _ -> "contended";
                case Acquisition.NoQuorum _ -> "no-quorum";
                case Acquisition.Cancelled _ -> "cancelled";
            };
            acquisitions.labelValues(lock, outcome).inc();
            if (result instanceof Acquisition.Acquired) {
                waits.labelValues(lock).observe(took / NANOS);
            }
        }

        @Override
        public void handedOver(String name, long took) {
            handovers.labelValues(lock(name)).observe(took / NANOS);
        }

        @Override
        public void renewed(String name, Renewal result, long took) {
            String lock = lock(name);
            String outcome = switch (result) {
                case Renewal.Renewed _ -> "renewed";
                case Renewal.Missed _ -> "missed";
                case Renewal.Lost _ -> "lost";
            };
            renewals.labelValues(lock, outcome).inc();
            if (result instanceof Renewal.Renewed) {
                renewalLatencies.labelValues(lock).observe(took / NANOS);
            }
        }

        @Override
        public void ended(String name, Ending ending, long held) {
            String lock = lock(name);
            // Skip keys. Only the sidecar knows why it released a key, so it counts their end reasons separately.
            if (name.indexOf('/') < 0) {
                String reason = switch (ending) {
                    case RELEASED -> "released";
                    case LOST -> "lost";
                    case OVERDUE -> "max-hold";
                };
                endings.labelValues(lock, reason).inc();
            }
            holds.labelValues(lock).observe(held / NANOS);
        }

        @Override
        public void answered(int slot, Request request, Reply reply, long took) {
            String node = Integer.toString(slot);
            String answer = switch (reply) {
                case Reply.Granted _, Reply.Listed _, Reply.Done _ -> "granted";
                case Reply.Held _ -> "held";
                case Reply.Stale _, Reply.Overtaken _, Reply.Gone _ -> "outdated";
                case Reply.NoVote _, Reply.Forgotten _ -> "no-vote";
                case Reply.Unreachable _ -> "unreachable";
                case Reply.Observed _, Reply.Admitted _ -> "read";
            };
            answers.labelValues(nodeSet, node, answer).inc();
            boolean isRegular = request instanceof Request.Renew || request instanceof Request.Status;
            if (isRegular && !(reply instanceof Reply.Unreachable)) {
                roundTrips.labelValues(nodeSet, node).observe(took / NANOS);
            }
        }
    }
}

package dev.holdfast.sidecar.metrics;

import dev.holdfast.redlock.Acquisition;
import dev.holdfast.redlock.Lease.Renewal;
import dev.holdfast.redlock.LeaseEvent.Ending;
import dev.holdfast.redlock.internal.protocol.InternalObserver;
import dev.holdfast.redlock.internal.protocol.Reply;
import dev.holdfast.redlock.internal.protocol.Request;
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

    private static final double NANOS_PER_SECOND = 1e9;

    // Histogram buckets, in seconds. There are few, because each bucket is a time series.

    /** Buckets for Redis latency, ranging from a round trip on one host to the longest request timeout. */
    private static final double[] REDIS_ROUND_TRIP_SECONDS_BUCKETS = {
        0.0005, 0.001, 0.002, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5
    };

    private static final double[] RELEASE_TO_ACQUISITION_SECONDS_BUCKETS = {
        0.001, 0.002, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 1, 5
    };

    /** Buckets for acquisition time, ranging from a free lock to waiting an hour for another holder. */
    private static final double[] ACQUIRE_WAIT_SECONDS_BUCKETS = {0.001, 0.005, 0.025, 0.1, 0.5, 2, 10, 60, 600, 3600};

    /** Buckets for hold time, ranging from a short critical section to a leader that holds the lock for a week. */
    private static final double[] HOLD_SECONDS_BUCKETS = {0.01, 0.1, 1, 10, 60, 600, 3600, 21_600, 86_400, 604_800};

    private final Gauge queuedWaiters;
    private final Counter acquisitionAttemptsByOutcome;
    private final Histogram successfulAcquisitionDurations;
    private final Histogram releaseToAcquisitionDurations;
    private final Counter renewalAttemptsByOutcome;
    private final Histogram successfulRenewalLatencies;
    private final Counter endedLeases;
    private final Counter resumedLeases;
    private final Histogram holdDurations;
    private final Counter redisNodeResponses;
    private final Histogram redisNodeRoundTripTimes;

    LeaseMetrics(MetricRegistry registry) {
        queuedWaiters = registry.gauge(
                "holdfast_lock_waiters", "Places of this pod in the queues for the lock, one for each slot", "lock");
        acquisitionAttemptsByOutcome = registry.counter(
                "holdfast_lock_acquisitions_total", "Ended acquisitions, by outcome", "lock", "outcome");
        successfulAcquisitionDurations = registry.histogram(
                "holdfast_lock_wait_duration_seconds",
                "How long successful acquisitions took, including all waiting",
                ACQUIRE_WAIT_SECONDS_BUCKETS,
                "lock");
        releaseToAcquisitionDurations = registry.histogram(
                "holdfast_lock_handover_duration_seconds",
                "Time from when a waiter observes the release until it holds the lock",
                RELEASE_TO_ACQUISITION_SECONDS_BUCKETS,
                "lock");
        renewalAttemptsByOutcome =
                registry.counter("holdfast_lock_renewals_total", "Rounds of renewal, by outcome", "lock", "outcome");
        successfulRenewalLatencies = registry.histogram(
                "holdfast_lock_renewal_duration_seconds",
                "How long a quorum of Redis nodes took to renew a lease",
                REDIS_ROUND_TRIP_SECONDS_BUCKETS,
                "lock");
        endedLeases = registry.counter("holdfast_lock_leases_ended_total", "Ended leases, by reason", "lock", "reason");
        resumedLeases = registry.counter(
                "holdfast_lock_leases_resumed_total", "Leases of an earlier process that this one resumed", "lock");
        holdDurations = registry.histogram(
                "holdfast_lock_hold_duration_seconds", "How long ended leases were held", HOLD_SECONDS_BUCKETS, "lock");
        redisNodeResponses = registry.counter(
                "holdfast_node_answers_total",
                "Answers of Redis nodes to this pod's requests; unreachable: an error, or no answer in time",
                "node_set",
                "node",
                "answer");
        redisNodeRoundTripTimes = registry.histogram(
                "holdfast_node_round_trip_seconds",
                "How long Redis nodes took to renew leases and to report their status",
                REDIS_ROUND_TRIP_SECONDS_BUCKETS,
                "node_set",
                "node");
    }

    /** Creates a lock's series with the value 0, so that they exist before the first event. */
    void initLockSeries(String lock) {
        queuedWaiters.initLabelValues(lock);
        resumedLeases.initLabelValues(lock);
        List.of(
                        successfulAcquisitionDurations,
                        releaseToAcquisitionDurations,
                        successfulRenewalLatencies,
                        holdDurations)
                .forEach(times -> times.initLabelValues(lock));
        List.of("acquired", "held", "contended", "no-quorum", "cancelled")
                .forEach(outcome -> acquisitionAttemptsByOutcome.initLabelValues(lock, outcome));
        List.of("renewed", "missed", "lost")
                .forEach(outcome -> renewalAttemptsByOutcome.initLabelValues(lock, outcome));
        List.of("released", "lost", "max-hold").forEach(reason -> endedLeases.initLabelValues(lock, reason));
    }

    /** Creates the series that only a Mutex lock has. */
    void initMutexSeries(String lock) {
        Stream.of(KeyLease.EndReason.values()).forEach(why -> endedLeases.initLabelValues(lock, why.label()));
    }

    void recordKeyLeaseEnded(KeyLease key, KeyLease.EndReason why) {
        endedLeases.labelValues(key.lock(), why.label()).inc();
    }

    void recordResumedLeases(String lock, long leases) {
        resumedLeases.labelValues(baseLockName(lock)).inc(leases);
    }

    /** Creates the observer that records the metrics of a node set with {@code size} Redis nodes. */
    InternalObserver createObserver(String nodeSet, int size) {
        for (int nodeIndex = 0; nodeIndex < size; nodeIndex++) {
            String node = Integer.toString(nodeIndex);
            redisNodeRoundTripTimes.initLabelValues(nodeSet, node);
            List.of("granted", "held", "outdated", "no-vote", "unreachable", "read")
                    .forEach(answer -> redisNodeResponses.initLabelValues(nodeSet, node, answer));
        }
        return new NodeSetObserver(nodeSet);
    }

    /** Extracts the lock's name from a name in Redis, which may be followed by a key or a shard number. */
    private static String baseLockName(String name) {
        int slash = name.indexOf('/');
        int end = slash < 0 ? name.indexOf('#') : slash;
        return end < 0 ? name : name.substring(0, end);
    }

    private final class NodeSetObserver implements InternalObserver {
        private final String nodeSet;

        NodeSetObserver(String nodeSet) {
            this.nodeSet = nodeSet;
        }

        @Override
        public void joinedQueue(String name) {
            queuedWaiters.labelValues(baseLockName(name)).inc();
        }

        @Override
        public void leftQueue(String name) {
            queuedWaiters.labelValues(baseLockName(name)).dec();
        }

        @Override
        public void contended(String name, Acquisition result, long durationNanos) {
            String lock = baseLockName(name);
            String outcome = switch (result) {
                case Acquisition.Acquired _ -> "acquired";
                case Acquisition.HeldByAnother _, Acquisition.Kept _ -> "held";
                case Acquisition.Contended _ -> "contended";
                case Acquisition.NoQuorum _ -> "no-quorum";
                case Acquisition.Cancelled _ -> "cancelled";
            };
            acquisitionAttemptsByOutcome.labelValues(lock, outcome).inc();
            if (result instanceof Acquisition.Acquired) {
                successfulAcquisitionDurations.labelValues(lock).observe(durationNanos / NANOS_PER_SECOND);
            }
        }

        @Override
        public void handedOver(String name, long durationNanos) {
            releaseToAcquisitionDurations.labelValues(baseLockName(name)).observe(durationNanos / NANOS_PER_SECOND);
        }

        @Override
        public void renewed(String name, Renewal result, long durationNanos) {
            String lock = baseLockName(name);
            String outcome = switch (result) {
                case Renewal.Renewed _ -> "renewed";
                case Renewal.Missed _ -> "missed";
                case Renewal.Lost _ -> "lost";
            };
            renewalAttemptsByOutcome.labelValues(lock, outcome).inc();
            if (result instanceof Renewal.Renewed) {
                successfulRenewalLatencies.labelValues(lock).observe(durationNanos / NANOS_PER_SECOND);
            }
        }

        @Override
        public void ended(String name, Ending ending, long heldNanos) {
            String lock = baseLockName(name);
            // Skip the keys of Mutex locks, whose names contain a slash. The engine does not know why a key was
            // released, so their ends are counted separately, when KeyLeaseRegistry reports them.
            if (name.indexOf('/') < 0) {
                String reason = switch (ending) {
                    case RELEASED -> "released";
                    case LOST -> "lost";
                    case OVERDUE -> "max-hold";
                };
                endedLeases.labelValues(lock, reason).inc();
            }
            holdDurations.labelValues(lock).observe(heldNanos / NANOS_PER_SECOND);
        }

        @Override
        public void answered(int nodeIndex, Request request, Reply reply, long durationNanos) {
            String node = Integer.toString(nodeIndex);
            String answer = switch (reply) {
                case Reply.Granted _, Reply.Listed _, Reply.Done _ -> "granted";
                case Reply.Held _ -> "held";
                case Reply.Stale _, Reply.Overtaken _, Reply.Gone _ -> "outdated";
                case Reply.NoVote _, Reply.PossibleDataLoss _ -> "no-vote";
                case Reply.Unreachable _ -> "unreachable";
                case Reply.Observed _, Reply.Admitted _ -> "read";
            };
            redisNodeResponses.labelValues(nodeSet, node, answer).inc();
            boolean isRegular = request instanceof Request.Renew || request instanceof Request.Status;
            if (isRegular && !(reply instanceof Reply.Unreachable)) {
                redisNodeRoundTripTimes.labelValues(nodeSet, node).observe(durationNanos / NANOS_PER_SECOND);
            }
        }
    }
}

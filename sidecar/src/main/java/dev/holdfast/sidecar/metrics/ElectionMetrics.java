package dev.holdfast.sidecar.metrics;

import dev.holdfast.contract.Sharing;
import dev.holdfast.redlock.election.ElectionEvent;
import dev.holdfast.redlock.election.Leadership;
import dev.holdfast.redlock.internal.election.InternalElection;
import dev.holdfast.redlock.internal.shards.Shards;
import io.prometheus.metrics.core.metrics.Counter;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.CopyOnWriteArrayList;

/** Metrics of this pod's state in each election, and of the election's events. */
final class ElectionMetrics {

    private static final String EMPTY_REASON_LABEL = "";
    private static final List<String> STATE_LABELS =
            List.of("Starting", "Leading", "Following", "NoQuorum", "Stopping");
    private static final List<String> EVENT_LABELS = List.of(
            "acquired", "at-risk", "recovered", "handing-over", "holder-changed", "no-quorum", "quorum-regained");

    private final List<InternalElection> elections = new CopyOnWriteArrayList<>();
    private final List<Shards> shardsLocks = new CopyOnWriteArrayList<>();
    private final Counter transitions;

    ElectionMetrics(MetricRegistry registry) {
        registry.gauge(
                "holdfast_lock_held",
                "Whether this pod holds the lock now: 1 or 0",
                callback -> elections.forEach(election ->
                        callback.call(election.leadership() instanceof Leadership.Leading ? 1 : 0, election.lock())),
                "lock");
        // Only locks that several clusters share have this series. Alerts use it to distinguish such a lock from
        // unrelated locks with the same name in different clusters.
        registry.gauge(
                "holdfast_lock_held_elsewhere",
                "Whether this pod follows a holder in another cluster: 1 or 0",
                callback -> elections.forEach(election -> election.cluster()
                        .ifPresent(ownCluster ->
                                callback.call(isHeldInOtherCluster(election, ownCluster) ? 1 : 0, election.lock()))),
                "lock");
        registry.gauge(
                "holdfast_lock_holders",
                "How many pods may hold the lock at once",
                callback -> elections.forEach(election -> callback.call(election.holders(), election.lock())),
                "lock");
        registry.gauge(
                "holdfast_lock_suspended",
                "Whether this pod does not campaign, because the lock is suspended: 1 or 0",
                callback ->
                        elections.forEach(election -> callback.call(election.isSuspended() ? 1 : 0, election.lock())),
                "lock");
        registry.gauge(
                "holdfast_lock_valid_seconds",
                "How long this pod holds the lock if it is not renewed any more",
                callback -> elections.forEach(
                        election -> callback.call(validitySeconds(election.leadership()), election.lock())),
                "lock");
        registry.gauge(
                "holdfast_lock_state",
                "The state of this pod: 1 for the current one, 0 for the others",
                callback -> elections.forEach(election -> {
                    String current = labelOf(election.leadership());
                    STATE_LABELS.forEach(state -> callback.call(state.equals(current) ? 1 : 0, election.lock(), state));
                }),
                "lock",
                "state");
        registry.gauge(
                "holdfast_lock_handover_wait_seconds",
                "How long this pod's oldest hand-over in progress has lasted; 0 if there is none",
                callback -> {
                    elections.forEach(election -> callback.call(handOverSeconds(List.of(election)), election.lock()));
                    shardsLocks.forEach(shards -> callback.call(handOverSeconds(shards.elections()), shards.lock()));
                },
                "lock");
        transitions = registry.counter(
                "holdfast_lock_transitions_total",
                "What happened to the lock, as this pod saw it; why, if it was lost",
                "lock",
                "event",
                "reason");
    }

    void add(InternalElection election) {
        elections.add(election);
        initTransitionCounters(election.lock());
        election.observe(event -> countTransition(election.lock(), event));
    }

    /**
     * Adds a Shards lock, whose shards share the transition counters. Of the gauges, it gets only that for
     * hand-overs.
     */
    void add(Shards shards) {
        shardsLocks.add(shards);
        initTransitionCounters(shards.lock());
        shards.forEachElection((election, shard) -> election.observe(event -> {
            // Every shard reports the same quorum change, so count it only for shard 0.
            if (shard == 0
                    || !(event instanceof ElectionEvent.NoQuorum || event instanceof ElectionEvent.QuorumRegained)) {
                countTransition(shards.lock(), event);
            }
        }));
    }

    private void initTransitionCounters(String lock) {
        EVENT_LABELS.forEach(event -> transitions.initLabelValues(lock, event, EMPTY_REASON_LABEL));
        for (ElectionEvent.Reason reason : ElectionEvent.Reason.values()) {
            transitions.initLabelValues(lock, "lost", labelOf(reason));
        }
    }

    private void countTransition(String lock, ElectionEvent event) {
        String reason = event instanceof ElectionEvent.Lost lost ? labelOf(lost.reason()) : EMPTY_REASON_LABEL;
        transitions.labelValues(lock, labelOf(event), reason).inc();
    }

    /**
     * Whether this pod follows a holder in another cluster. A pod that has no quorum or does not campaign never counts,
     * because the last holder that it saw may be long gone.
     */
    private static boolean isHeldInOtherCluster(InternalElection election, String ownCluster) {
        return election.leadership() instanceof Leadership.Following(var holder)
                && !election.isTakeable()
                && holder.filter(one -> !Sharing.clusterOf(one.pod()).equals(ownCluster))
                        .isPresent();
    }

    private static double handOverSeconds(List<InternalElection> elections) {
        return elections.stream()
                .flatMap(election -> election.term().stream())
                .mapToDouble(term -> term.handOverDuration().toNanos() / 1e9)
                .max()
                .orElse(0);
    }

    private static double validitySeconds(Leadership leadership) {
        return leadership instanceof Leadership.Leading leading
                ? leading.validFor().toNanos() / 1e9
                : 0;
    }

    private static String labelOf(Leadership leadership) {
        return switch (leadership) {
            case Leadership.Starting _ -> "Starting";
            case Leadership.Leading _ -> "Leading";
            case Leadership.Following _ -> "Following";
            case Leadership.NoQuorum _ -> "NoQuorum";
            case Leadership.Stopping _ -> "Stopping";
        };
    }

    private static String labelOf(ElectionEvent event) {
        return switch (event) {
            case ElectionEvent.Acquired _ -> "acquired";
            case ElectionEvent.AtRisk _ -> "at-risk";
            case ElectionEvent.Recovered _ -> "recovered";
            case ElectionEvent.HandingOver _ -> "handing-over";
            case ElectionEvent.Lost _ -> "lost";
            case ElectionEvent.HolderChanged _ -> "holder-changed";
            case ElectionEvent.NoQuorum _ -> "no-quorum";
            case ElectionEvent.QuorumRegained _ -> "quorum-regained";
        };
    }

    private static String labelOf(ElectionEvent.Reason reason) {
        return reason.name().toLowerCase(Locale.ROOT).replace('_', '-');
    }
}

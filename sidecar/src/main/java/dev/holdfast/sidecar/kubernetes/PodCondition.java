package dev.holdfast.sidecar.kubernetes;

import dev.holdfast.contract.CandidateReport;
import dev.holdfast.contract.ConditionMessage;
import dev.holdfast.contract.ConditionMessage.Flag;
import dev.holdfast.contract.ConditionReasons;
import dev.holdfast.contract.HoldReport;
import dev.holdfast.contract.PodContract;
import dev.holdfast.contract.ShardReport;
import dev.holdfast.contract.ShardReport.OwnedShard;
import dev.holdfast.redlock.Acquisition.Holder;
import dev.holdfast.redlock.NodeStatus;
import dev.holdfast.redlock.election.Election;
import dev.holdfast.redlock.election.Leadership;
import dev.holdfast.redlock.internal.election.InternalElection;
import dev.holdfast.redlock.internal.shards.Participation;
import dev.holdfast.redlock.internal.shards.Shards;
import io.vertx.core.json.JsonObject;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The content of the pod condition that reports this pod's state for one lock.
 *
 * @param reason one of {@link ConditionReasons}
 * @param fencingToken the token of the current term; 0 if this pod does not hold the lock
 * @param slot this pod's zero-based slot among the lock's holders
 * @param shards the owned shards with their fencing tokens; null unless the lock has mode Shards
 */
record PodCondition(
        String lock,
        boolean held,
        String reason,
        String message,
        long fencingToken,
        int slot,
        @Nullable ShardReport shards) {

    PodCondition(String lock, boolean held, String reason, String message, long fencingToken, int slot) {
        this(lock, held, reason, message, fencingToken, slot, null);
    }

    static PodCondition of(InternalElection election, Set<Flag> flags) {
        String lock = election.lock();
        Leadership leadership = election.leadership();
        return leadership instanceof Leadership.Leading leading && election.mayLead()
                ? held(lock, new HoldReport(leading.fencingToken(), leading.slot()), flags)
                : of(lock, notHeldReport(election, leadership), flags);
    }

    private static CandidateReport notHeldReport(InternalElection election, Leadership leadership) {
        return switch (leadership) {
            // This pod still leads, but must hand over. Report "not held" now, so that it leaves the lock's Service
            // endpoints immediately. The election releases the lock only when the validity that the application was
            // given has expired.
            case Leadership.Leading _ -> ineligibleCandidateReport(election).handingOver();
            // While the lock is suspended (paused), report that instead of any other state, even a lost quorum. The
            // operator reads this reason to find the pods that have not yet noticed that the lock was resumed.
            case Leadership.Following _, Leadership.NoQuorum _, Leadership.Starting _
            when election.isSuspended() -> CandidateReport.suspended();
            case Leadership.Following(var holder)
            when election.mayLead() -> CandidateReport.campaigning(holder.map(Holder::pod));
            case Leadership.Following(var holder) ->
                ineligibleCandidateReport(election).watching(holder.map(Holder::pod));
            case Leadership.NoQuorum _ -> noQuorumReport(election);
            case Leadership.Starting _ -> CandidateReport.starting();
            case Leadership.Stopping _ -> CandidateReport.stopping();
        };
    }

    /**
     * Builds the condition for a Shards lock. A shard that is being handed over counts as owned until its release,
     * because no other pod can have it before then.
     *
     * @param nextShardCount during a change of the shard count, the new count that this pod is ready for; otherwise 0
     */
    static PodCondition of(Shards shards, Set<Flag> flags, int nextShardCount) {
        String lock = shards.lock();
        List<InternalElection> elections = shards.elections();
        List<OwnedShard> owned = new ArrayList<>();
        for (int shard = 0; shard < elections.size(); shard++) {
            if (elections.get(shard).leadership() instanceof Leadership.Leading leading) {
                owned.add(new OwnedShard(shard, leading.fencingToken(), leading.since()));
            }
        }
        ShardReport report = new ShardReport(elections.size(), List.copyOf(owned));
        if (!owned.isEmpty()) {
            return held(lock, report, flags, nextShardCount);
        }
        CandidateReport without = shards.isSuspended()
                ? CandidateReport.suspended()
                : candidateReportForPodOwningNoShard(shards, elections);
        String message =
                ConditionMessage.of(without, flags).readyFor(nextShardCount).text();
        return new PodCondition(lock, false, without.reason(), message, 0, 0, report);
    }

    /**
     * Explains why this pod owns no shard. All shards use the same Redis nodes, so the first shard's election state
     * stands for all shards.
     */
    private static CandidateReport candidateReportForPodOwningNoShard(Shards shards, List<InternalElection> elections) {
        return switch (elections.getFirst().leadership()) {
            case Leadership.NoQuorum _ -> noQuorumReport(elections.getFirst());
            case Leadership.Starting _ -> CandidateReport.starting();
            case Leadership.Stopping _ -> CandidateReport.stopping();
            case Leadership.Following _, Leadership.Leading _ -> shardMembershipReport(shards, elections.size());
        };
    }

    static PodCondition of(String lock, CandidateReport report, Set<Flag> flags) {
        return new PodCondition(
                lock, false, report.reason(), ConditionMessage.of(report, flags).text(), 0, 0);
    }

    private static CandidateReport shardMembershipReport(Shards shards, int shardCount) {
        if (shards.obstacle().equals(Optional.of(Shards.Obstacle.POLLS_TOO_SELDOM))) {
            return CandidateReport.askingTooSeldom(shards.pollTimeout());
        }
        return switch (shards.participation()) {
            case Participation.Absent _ -> CandidateReport.notAsking(shards.lock());
            case Participation.Joining _, Participation.Enlisted _ -> CandidateReport.withoutShard(shardCount);
            case Participation.OtherCount(String pod, int other) ->
                CandidateReport.otherShardCount(pod, other, shardCount);
        };
    }

    static PodCondition held(String lock, ShardReport shards, Set<Flag> flags, int nextShardCount) {
        String message = ConditionMessage.of(lock, shards, flags)
                .readyFor(nextShardCount)
                .text();
        return new PodCondition(lock, true, ConditionReasons.HELD, message, 0, 0, shards);
    }

    static PodCondition held(String lock, HoldReport hold, Set<Flag> flags) {
        String message = ConditionMessage.of(lock, hold, flags).text();
        return new PodCondition(lock, true, ConditionReasons.HELD, message, hold.token(), hold.slot());
    }

    static PodCondition stopping(String lock) {
        return of(lock, CandidateReport.stopping(), Set.of());
    }

    private static CandidateReport ineligibleCandidateReport(InternalElection election) {
        return election.unmet().contains(Election.Condition.IN_ORDER)
                ? CandidateReport.lacksEarlierLock()
                : CandidateReport.unhealthy();
    }

    private static CandidateReport noQuorumReport(InternalElection election) {
        long voting = election.nodes().stream()
                .filter(node -> node.state() == NodeStatus.State.VOTING)
                .count();
        CandidateReport report =
                CandidateReport.noQuorum(voting, election.nodes().size(), election.quorum());
        return ConnectionFailures.mostCommon(election.failureCauses())
                .map(seen -> seen.addTo(report))
                .orElse(report);
    }

    /**
     * Returns the condition that replaces this one when the sidecar stops. It keeps the same {@link #annotationName},
     * so that the final patch removes that annotation from the pod.
     */
    PodCondition forShutdown() {
        return shards == null ? stopping(lock) : stopping(lock).withEmptyShardReport(shards.of());
    }

    /** Returns a copy whose message confirms this revision of the lock's settings. */
    PodCondition withRevision(Optional<String> revision) {
        String text = ConditionMessage.parse(message).withRevision(revision).text();
        return new PodCondition(lock, held, reason, text, fencingToken, slot, shards);
    }

    private PodCondition withEmptyShardReport(int shardCount) {
        return new PodCondition(lock, false, reason, message, 0, 0, new ShardReport(shardCount, List.of()));
    }

    /**
     * Returns the name of the annotation that this pod has while it holds the lock. The operator reads the fencing
     * token and the slot from it.
     */
    String annotationName() {
        return shards == null ? PodContract.fencingTokenAnnotation(lock) : PodContract.shardsAnnotation(lock);
    }

    /** Returns the value of this lock's annotation; null if this pod does not hold the lock. */
    @Nullable
    String annotationValue() {
        if (!held) {
            return null;
        }
        return shards == null ? new HoldReport(fencingToken, slot).annotation() : shards.annotation();
    }

    /**
     * Renders this as an entry of the pod's {@code status.conditions}.
     *
     * @param since when {@code held} last changed
     */
    JsonObject toJson(Instant since) {
        return new JsonObject()
                .put("type", PodContract.conditionType(lock))
                .put("status", held ? "True" : "False")
                .put("reason", reason)
                .put("message", message)
                .put("lastTransitionTime", since.truncatedTo(ChronoUnit.SECONDS).toString());
    }
}

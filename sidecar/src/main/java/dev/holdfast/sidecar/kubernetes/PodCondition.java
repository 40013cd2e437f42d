package dev.holdfast.sidecar.kubernetes;

import dev.holdfast.contract.CandidateReport;
import dev.holdfast.contract.CandidateReport.Cause;
import dev.holdfast.contract.ConditionReasons;
import dev.holdfast.contract.CpuMark;
import dev.holdfast.contract.HoldReport;
import dev.holdfast.contract.NoWorkerMark;
import dev.holdfast.contract.PodContract;
import dev.holdfast.contract.ShardReport;
import dev.holdfast.contract.ShardReport.OwnedShard;
import dev.holdfast.contract.SupervisorMark;
import dev.holdfast.redlock.Acquisition.Holder;
import dev.holdfast.redlock.NodeStatus;
import dev.holdfast.redlock.election.Election;
import dev.holdfast.redlock.election.Leadership;
import dev.holdfast.redlock.election.Participation;
import dev.holdfast.redlock.election.Shards;
import io.vertx.core.json.JsonObject;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * The content of this pod's condition for a lock.
 *
 * @param reason one of {@link ConditionReasons}
 * @param fencingToken 0 if this pod does not hold the lock
 * @param slot this pod's slot among the lock's holders, from 0 on
 * @param shards null unless the lock has mode Shards. Then the tokens are in here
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

    static PodCondition of(Election election, boolean lacksWorker, boolean lacksCpu) {
        PodCondition plain = ofLeadership(election).shortOfCpu(lacksCpu);
        if (!plain.held && !plain.reason.equals(ConditionReasons.CAMPAIGNING)) {
            return plain;
        }
        String message = lacksWorker ? NoWorkerMark.addTo(plain.message) : plain.message;
        message = election.isSupervised() ? SupervisorMark.addTo(message) : message;
        if (lacksCpu && plain.held && message.length() > HoldReport.LONGEST_MESSAGE) {
            return of(election, lacksWorker, false);
        }
        return new PodCondition(plain.lock, plain.held, plain.reason, message, plain.fencingToken, plain.slot);
    }

    private static PodCondition ofLeadership(Election election) {
        String lock = election.lock();
        return switch (election.leadership()) {
            // This pod leaves the lock's endpoint at once. The election releases the lock when the last promise
            // expires.
            case Leadership.Leading _
            when !election.mayLead() -> of(lock, whyNot(election).handingOver());
            case Leadership.Leading leading -> held(lock, leading.slot(), leading.fencingToken());
            // Whatever else keeps it from the lock, because the operator must learn when the pause has ended here.
            case Leadership.Following _, Leadership.NoQuorum _, Leadership.Starting _
            when election.isSuspended() -> of(lock, CandidateReport.suspended());
            case Leadership.Following(var holder)
            when election.mayLead() -> of(lock, CandidateReport.campaigning(holder.map(Holder::pod)));
            case Leadership.Following(var holder) -> of(lock, whyNot(election).watching(holder.map(Holder::pod)));
            case Leadership.NoQuorum _ -> of(lock, noQuorum(election));
            case Leadership.Starting _ -> of(lock, CandidateReport.starting());
            case Leadership.Stopping _ -> stopping(lock);
        };
    }

    /** A shard that is leaving counts until its release, because no other pod has it before. */
    static PodCondition of(Shards shards) {
        String lock = shards.lock();
        List<Election> elections = shards.elections();
        List<OwnedShard> owned = new ArrayList<>();
        for (int shard = 0; shard < elections.size(); shard++) {
            if (elections.get(shard).leadership() instanceof Leadership.Leading leading) {
                owned.add(new OwnedShard(shard, leading.fencingToken(), leading.since()));
            }
        }
        ShardReport report = new ShardReport(elections.size(), List.copyOf(owned));
        if (!owned.isEmpty()) {
            return held(lock, report);
        }
        if (shards.isSuspended()) {
            return of(lock, CandidateReport.suspended()).withNoneOf(report.of());
        }
        // All shards are on the same nodes, so the first one speaks for them.
        CandidateReport without = switch (elections.getFirst().leadership()) {
            case Leadership.NoQuorum _ -> noQuorum(elections.getFirst());
            case Leadership.Starting _ -> CandidateReport.starting();
            case Leadership.Stopping _ -> CandidateReport.stopping();
            case Leadership.Following _, Leadership.Leading _ -> withoutShard(shards, report.of());
        };
        return of(lock, without).withNoneOf(report.of());
    }

    static PodCondition of(String lock, CandidateReport report) {
        return new PodCondition(lock, false, report.reason(), report.conditionMessage(), 0, 0);
    }

    private static CandidateReport withoutShard(Shards shards, int of) {
        if (shards.obstacle().equals(Optional.of(Shards.Obstacle.POLLS_TOO_SELDOM))) {
            return CandidateReport.askingTooSeldom(shards.pollTimeout());
        }
        return switch (shards.participation()) {
            case Participation.Absent _ -> CandidateReport.notAsking(shards.lock());
            case Participation.Joining _, Participation.Enlisted _ -> CandidateReport.withoutShard(of);
            case Participation.OtherCount(String pod, int other) -> CandidateReport.otherShardCount(pod, other, of);
        };
    }

    static PodCondition held(String lock, ShardReport shards) {
        return new PodCondition(lock, true, ConditionReasons.HELD, shards.message(lock), 0, 0, shards);
    }

    static PodCondition held(String lock, int slot, long fencingToken) {
        String message = new HoldReport(fencingToken, slot).message(lock);
        return new PodCondition(lock, true, ConditionReasons.HELD, message, fencingToken, slot);
    }

    static PodCondition stopping(String lock) {
        return of(lock, CandidateReport.stopping());
    }

    private static CandidateReport whyNot(Election election) {
        return election.unmet().contains(Election.Condition.IN_ORDER)
                ? CandidateReport.lacksEarlierLock()
                : CandidateReport.unhealthy();
    }

    private static CandidateReport noQuorum(Election election) {
        long voting = election.nodes().stream()
                .filter(node -> node.state() == NodeStatus.State.VOTING)
                .count();
        CandidateReport report =
                CandidateReport.noQuorum(voting, election.nodes().size(), election.quorum());
        return ConnectionFailures.of(election.nodes())
                .map(seen -> seen.addTo(report))
                .orElse(report);
    }

    /** What replaces this condition when the process stops. It removes the same annotation. */
    PodCondition atStop() {
        return shards == null ? stopping(lock) : stopping(lock).withNoneOf(shards.of());
    }

    /** Released operators know a sidecar that starts or stops by the first word of its message, so that stays. */
    PodCondition shortOfCpu(boolean isSo) {
        boolean keepsMessage = !isSo
                || Cause.of(reason, message)
                        .filter(cause -> cause == Cause.STARTING || cause == Cause.STOPPING)
                        .isPresent();
        return keepsMessage
                ? this
                : new PodCondition(lock, held, reason, CpuMark.addTo(message), fencingToken, slot, shards);
    }

    /** @param nextShards 0 changes nothing */
    PodCondition readyFor(int nextShards) {
        return nextShards == 0
                ? this
                : new PodCondition(
                        lock, held, reason, ShardReport.readyFor(nextShards) + message, fencingToken, slot, shards);
    }

    private PodCondition withNoneOf(int of) {
        return new PodCondition(lock, false, reason, message, 0, 0, new ShardReport(of, List.of()));
    }

    /** The annotation that this pod has while it holds the lock. The operator reads the token and the slot from it. */
    String annotation() {
        return shards == null ? PodContract.fencingTokenAnnotation(lock) : PodContract.shardsAnnotation(lock);
    }

    /** The value of the annotation; null if this pod does not hold the lock. */
    @Nullable
    String annotated() {
        if (!held) {
            return null;
        }
        return shards == null ? new HoldReport(fencingToken, slot).annotation() : shards.annotation();
    }

    /** @param since when {@code held} last changed */
    JsonObject json(Instant since) {
        return new JsonObject()
                .put("type", PodContract.conditionType(lock))
                .put("status", held ? "True" : "False")
                .put("reason", reason)
                .put("message", message)
                .put("lastTransitionTime", since.truncatedTo(ChronoUnit.SECONDS).toString());
    }
}

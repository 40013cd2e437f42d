package dev.holdfast.sidecar;

import dev.holdfast.redlock.election.ElectionEvent;
import dev.holdfast.redlock.election.Participation;
import dev.holdfast.redlock.election.Shards;
import java.util.BitSet;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.event.Level;
import org.slf4j.spi.LoggingEventBuilder;

/**
 * Logs each shard that this pod acquires or loses, and each change of its participation in the lock. A Redis failure
 * affects all shards at once, so it is logged only once. Thread-safe.
 */
final class ShardLog {

    private static final Logger log = LoggerFactory.getLogger("election");

    private final Shards shards;
    private final BitSet atRisk = new BitSet();
    private boolean lacksQuorum;
    private Participation logged = new Participation.Absent();

    private ShardLog(Shards shards) {
        this.shards = shards;
    }

    /** Starts logging the events of a Shards lock. Call it before the shards start, or events are missed. */
    static void follow(Shards shards) {
        ShardLog shardLog = new ShardLog(shards);
        shards.forEachElection((election, shard) -> election.observe(event -> shardLog.onEvent(shard, event)));
        shards.observe(shardLog::onParticipation);
    }

    private synchronized void onEvent(int shard, ElectionEvent event) {
        switch (event) {
            case ElectionEvent.Acquired acquired ->
                at(Level.INFO)
                        .addKeyValue("shard", shard)
                        .addKeyValue("fencingToken", acquired.fencingToken())
                        .log("shard acquired");
            case ElectionEvent.Lost lost -> {
                atRisk.clear(shard);
                at(Level.INFO)
                        .addKeyValue("shard", shard)
                        .addKeyValue("fencingToken", lost.fencingToken())
                        .addKeyValue("reason", lost.reason())
                        .log("shard given up");
            }
            case ElectionEvent.AtRisk risk -> {
                if (atRisk.isEmpty()) {
                    at(Level.WARN)
                            .addKeyValue("validForMs", risk.validFor().toMillis())
                            .log("shards are at risk: renewals fail");
                }
                atRisk.set(shard);
            }
            case ElectionEvent.Recovered _ -> {
                atRisk.clear(shard);
                if (atRisk.isEmpty()) {
                    at(Level.INFO).log("shards are safe again");
                }
            }
            case ElectionEvent.NoQuorum none -> {
                if (!lacksQuorum) {
                    at(Level.WARN)
                            .addKeyValue("votes", none.refusal().votes())
                            .addKeyValue("needed", none.refusal().needed())
                            .addKeyValue("faults", none.refusal().faults())
                            .log("no quorum");
                }
                lacksQuorum = true;
            }
            case ElectionEvent.QuorumRegained _ -> {
                if (lacksQuorum) {
                    at(Level.INFO).log("quorum regained");
                }
                lacksQuorum = false;
            }
            case ElectionEvent.HandingOver _, ElectionEvent.HolderChanged _ -> {}
        }
    }

    private synchronized void onParticipation() {
        Participation now = shards.participation();
        if (now.equals(logged)) {
            return;
        }
        logged = now;
        int count = shards.elections().size();
        switch (now) {
            case Participation.Joining _ -> at(Level.INFO).log("the application asks for shards");
            case Participation.Enlisted _ ->
                at(Level.INFO).addKeyValue("of", count).log("this pod takes part in the shards");
            case Participation.Absent _ ->
                at(Level.INFO)
                        .log(
                                "this pod takes no part in the shards: its application has resigned, ended or not asked, or the lock is paused");
            case Participation.OtherCount other ->
                at(Level.WARN)
                        .addKeyValue("of", count)
                        .addKeyValue("otherPod", other.pod())
                        .addKeyValue("otherShards", other.shards())
                        .log(
                                "this pod takes no shard while a pod with another number of shards lives; if that lasts, stop the pods with the old number");
        }
    }

    private LoggingEventBuilder at(Level level) {
        return log.atLevel(level).addKeyValue("lock", shards.lock());
    }
}

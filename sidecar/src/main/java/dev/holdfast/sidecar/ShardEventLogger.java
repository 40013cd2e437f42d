package dev.holdfast.sidecar;

import dev.holdfast.redlock.election.ElectionEvent;
import dev.holdfast.redlock.internal.shards.Participation;
import dev.holdfast.redlock.internal.shards.Shards;
import java.util.BitSet;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.event.Level;
import org.slf4j.spi.LoggingEventBuilder;

/**
 * Logs each shard that this pod acquires or loses, and when it joins or leaves the pods that share the shards. A Redis
 * failure affects all shards at once, so it is logged only once. Thread-safe.
 */
final class ShardEventLogger {

    private static final Logger log = LoggerFactory.getLogger("election");

    private final Shards shards;
    private final BitSet shardsAtRisk = new BitSet();
    private boolean lacksQuorum;
    private Participation lastLoggedParticipation = new Participation.Absent();

    private ShardEventLogger(Shards shards) {
        this.shards = shards;
    }

    /** Starts logging the events of a Shards lock. Call it before the shards start, or events are missed. */
    static void attachTo(Shards shards) {
        ShardEventLogger shardEventLogger = new ShardEventLogger(shards);
        shards.forEachElection((election, shard) -> election.observe(event -> shardEventLogger.onEvent(shard, event)));
        shards.observe(shardEventLogger::onParticipationChanged);
    }

    private synchronized void onEvent(int shard, ElectionEvent event) {
        switch (event) {
            case ElectionEvent.Acquired acquired ->
                logAt(Level.INFO)
                        .addKeyValue("shard", shard)
                        .addKeyValue("fencingToken", acquired.fencingToken())
                        .log("shard acquired");
            case ElectionEvent.Lost lost -> {
                shardsAtRisk.clear(shard);
                logAt(Level.INFO)
                        .addKeyValue("shard", shard)
                        .addKeyValue("fencingToken", lost.fencingToken())
                        .addKeyValue("reason", lost.reason())
                        .log("shard given up");
            }
            case ElectionEvent.AtRisk risk -> {
                if (shardsAtRisk.isEmpty()) {
                    logAt(Level.WARN)
                            .addKeyValue("validForMs", risk.validFor().toMillis())
                            .log("shards are at risk: renewals fail");
                }
                shardsAtRisk.set(shard);
            }
            case ElectionEvent.Recovered _ -> {
                shardsAtRisk.clear(shard);
                if (shardsAtRisk.isEmpty()) {
                    logAt(Level.INFO).log("shards are safe again");
                }
            }
            case ElectionEvent.NoQuorum none -> {
                if (!lacksQuorum) {
                    logAt(Level.WARN)
                            .addKeyValue("votes", none.refusal().votes())
                            .addKeyValue("needed", none.refusal().needed())
                            .addKeyValue("faults", none.refusal().faults())
                            .log("no quorum");
                }
                lacksQuorum = true;
            }
            case ElectionEvent.QuorumRegained _ -> {
                if (lacksQuorum) {
                    logAt(Level.INFO).log("quorum regained");
                }
                lacksQuorum = false;
            }
            case ElectionEvent.HandingOver _, ElectionEvent.HolderChanged _ -> {}
        }
    }

    private synchronized void onParticipationChanged() {
        Participation current = shards.participation();
        if (current.equals(lastLoggedParticipation)) {
            return;
        }
        lastLoggedParticipation = current;
        int count = shards.elections().size();
        switch (current) {
            case Participation.Joining _ -> logAt(Level.INFO).log("the application asks for shards");
            case Participation.Enlisted _ ->
                logAt(Level.INFO).addKeyValue("of", count).log("this pod takes part in the shards");
            case Participation.Absent _ ->
                logAt(Level.INFO)
                        .log(
                                "this pod takes no part in the shards: its application has resigned, ended or not asked, or the lock is paused");
            case Participation.OtherCount other ->
                logAt(Level.WARN)
                        .addKeyValue("of", count)
                        .addKeyValue("otherPod", other.pod())
                        .addKeyValue("otherShards", other.shards())
                        .log(
                                "this pod takes no shard while a pod with another number of shards lives; if that lasts, stop the pods with the old number");
        }
    }

    private LoggingEventBuilder logAt(Level level) {
        return log.atLevel(level).addKeyValue("lock", shards.lock());
    }
}

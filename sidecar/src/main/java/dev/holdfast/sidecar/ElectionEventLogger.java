package dev.holdfast.sidecar;

import dev.holdfast.redlock.Acquisition.Holder;
import dev.holdfast.redlock.election.ElectionEvent;
import dev.holdfast.redlock.election.Leadership;
import dev.holdfast.redlock.internal.election.InternalElection;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.event.Level;
import org.slf4j.spi.LoggingEventBuilder;

/** Logs each event of an election. */
record ElectionEventLogger(InternalElection election, BooleanSupplier isCpuStarved) implements Consumer<ElectionEvent> {

    private static final Logger log = LoggerFactory.getLogger("election");

    @Override
    public void accept(ElectionEvent event) {
        switch (event) {
            case ElectionEvent.Acquired acquired ->
                logAt(Level.INFO)
                        .addKeyValue("fencingToken", acquired.fencingToken())
                        .addKeyValue("slot", slot())
                        .log("leading");
            case ElectionEvent.AtRisk risk ->
                logAt(Level.WARN)
                        .addKeyValue("validForMs", risk.validFor().toMillis())
                        .log("leadership is at risk: renewals fail");
            case ElectionEvent.Recovered safe ->
                logAt(Level.INFO)
                        .addKeyValue("validForMs", safe.validFor().toMillis())
                        .log("leadership is safe again");
            case ElectionEvent.HandingOver leaving ->
                logAt(Level.INFO)
                        .addKeyValue("fencingToken", leaving.fencingToken())
                        .addKeyValue("reason", leaving.reason())
                        .addKeyValue("promisedMs", leaving.promised().toMillis())
                        .log("handing over");
            case ElectionEvent.Lost lost ->
                logAt(Level.INFO)
                        .addKeyValue("fencingToken", lost.fencingToken())
                        .addKeyValue("reason", lost.reason())
                        .log("stopped leading");
            case ElectionEvent.HolderChanged changed ->
                logAt(Level.INFO)
                        .addKeyValue("holder", changed.holder().map(Holder::pod).orElse("none"))
                        .log("following");
            case ElectionEvent.NoQuorum none ->
                logAt(Level.WARN)
                        .addKeyValue("votes", none.refusal().votes())
                        .addKeyValue("needed", none.refusal().needed())
                        .addKeyValue("faults", none.refusal().faults())
                        .log("no quorum");
            case ElectionEvent.QuorumRegained _ -> logAt(Level.INFO).log("quorum regained");
        }
    }

    /**
     * The zero-based index of the slot that this pod holds. A lock has one slot for each holder that it allows at a
     * time. Also 0 if this pod does not hold the lock.
     */
    private int slot() {
        return election.leadership() instanceof Leadership.Leading leading ? leading.slot() : 0;
    }

    private LoggingEventBuilder logAt(Level level) {
        LoggingEventBuilder event = log.atLevel(level).addKeyValue("lock", election.lock());
        // Name CPU starvation as the cause. Otherwise the timeouts would look like Redis failures.
        return level == Level.WARN && isCpuStarved.getAsBoolean()
                ? event.addKeyValue("cause", "this sidecar lacks CPU")
                : event;
    }
}

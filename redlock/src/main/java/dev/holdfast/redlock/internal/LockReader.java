package dev.holdfast.redlock.internal;

import dev.holdfast.redlock.Acquisition.NodeFault;
import dev.holdfast.redlock.Tick;
import dev.holdfast.redlock.internal.loop.Engine;
import dev.holdfast.redlock.internal.protocol.RecordWatch;
import dev.holdfast.redlock.internal.protocol.Reply;
import dev.holdfast.redlock.internal.protocol.Request;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/** Reads a lock's record from all Redis nodes, once, without contending for the lock. Thread-safe. */
final class LockReader {

    private final Engine engine;

    /**
     * The result of one read. No engine task changes it afterwards.
     *
     * @param faults the nodes that did not show their record
     */
    record NodeRecords(RecordWatch watch, Tick startedAt, List<NodeFault> faults) {}

    LockReader(Engine engine) {
        this.engine = engine;
    }

    /** Completes when each node has replied or timed out, because a lock whose nodes are slow would otherwise look free. */
    CompletableFuture<NodeRecords> read(String slotName) {
        CompletableFuture<NodeRecords> result = new CompletableFuture<>();
        engine.run(() -> {
            Tick startedAt = engine.now();
            RecordWatch watch = new RecordWatch(engine.rules, engine.nodeCount());
            List<NodeFault> faults = new ArrayList<>(0);
            int[] awaited = {engine.nodeCount()};
            engine.allNodes().stream()
                    .forEach(node -> engine.send(node, new Request.Observe(slotName, "", 0), reply -> {
                        switch (reply) {
                            case Reply.Observed seen ->
                                watch.recordObservation(node, seen.record(), seen.maxToken(), engine.now());
                            case Reply.NoVote(var reason) -> faults.add(new NodeFault(engine.address(node), reason));
                            case Reply.Unreachable(var reason) ->
                                faults.add(new NodeFault(engine.address(node), reason));
                            default -> throw new IllegalStateException("not an answer to an observation: " + reply);
                        }
                        if (--awaited[0] == 0) {
                            engine.runCallback(
                                    () -> result.complete(new NodeRecords(watch, startedAt, List.copyOf(faults))));
                        }
                    }));
        });
        return result;
    }
}

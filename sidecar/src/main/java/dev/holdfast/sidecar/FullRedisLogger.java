package dev.holdfast.sidecar;

import dev.holdfast.redlock.Acquisition;
import dev.holdfast.redlock.Environment;
import dev.holdfast.redlock.Lease;
import dev.holdfast.redlock.LeaseEvent;
import dev.holdfast.redlock.Tick;
import dev.holdfast.redlock.internal.protocol.InternalObserver;
import dev.holdfast.redlock.internal.protocol.Reply;
import dev.holdfast.redlock.internal.protocol.Request;
import dev.holdfast.redlock.internal.redis.OutOfMemory;
import dev.holdfast.redlock.redis.NodeSet;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;

/**
 * Logs once that a node set's Redis is out of memory, with the remedy, and once when that is over. Passes all events on
 * to another observer. Thread-safe.
 */
final class FullRedisLogger implements InternalObserver {

    /** How long no node may refuse before the episode ends. A full node grants a few locks whenever a key expires. */
    private static final Duration QUIET_PERIOD = Duration.ofMinutes(1);

    private final NodeSet set;
    private final Environment environment;
    private final Logger log;
    private final InternalObserver next;

    /** The latest refusal of the current episode. Null between episodes. */
    private final AtomicReference<@Nullable Refusal> latestRefusal = new AtomicReference<>();

    private record Refusal(int node, Tick at) {}

    FullRedisLogger(NodeSet set, Environment environment, Logger log, InternalObserver next) {
        this.set = set;
        this.environment = environment;
        this.log = log;
        this.next = next;
    }

    @Override
    public void answered(int node, Request request, Reply reply, long took) {
        next.answered(node, request, reply, took);
        switch (reply) {
            case Reply.NoVote(String reason) -> onRefusal(node, reason);
            case Reply.Unreachable(String reason) -> onRefusal(node, reason);
            case Reply.Granted _ -> onWrite(node);
            // A status request includes a write, but functions may write on a full node.
            case Reply.Admitted _ when !set.functions() -> onWrite(node);
            default -> {}
        }
    }

    private void onRefusal(int node, String reason) {
        if (OutOfMemory.isReason(reason) && latestRefusal.getAndSet(new Refusal(node, environment.now())) == null) {
            log.atWarn()
                    .addKeyValue("nodeSet", set.name())
                    .addKeyValue("node", set.nodes().get(node).toString())
                    .addKeyValue("remedy", remedy())
                    .log("Redis is full, and refuses locks");
        }
    }

    private String remedy() {
        String moreMemory;
        if (set.external()) {
            moreMemory = "raise maxmemory of the Redis servers, or, if the operator runs them,"
                    + " spec.resources.limits.memory of the RedisNodeSet";
        } else if (set.functions()) {
            moreMemory = "raise clusterNodeSet.resources.limits.memory of the chart; the condition CapacitySufficient"
                    + " of the RedisNodeSet names the namespaces that use most";
        } else {
            moreMemory = "raise spec.resources.limits.memory of the RedisNodeSet";
        }
        return "lock fewer different keys, shorten keepFor, or " + moreMemory;
    }

    private void onWrite(int node) {
        Refusal latest = latestRefusal.get();
        if (latest != null
                && latest.node == node
                && environment.now().leastSince(latest.at) >= QUIET_PERIOD.toNanos()
                && latestRefusal.compareAndSet(latest, null)) {
            log.atInfo().addKeyValue("nodeSet", set.name()).log("Redis has memory again");
        }
    }

    @Override
    public void joinedQueue(String lock) {
        next.joinedQueue(lock);
    }

    @Override
    public void leftQueue(String lock) {
        next.leftQueue(lock);
    }

    @Override
    public void contended(String lock, Acquisition result, long took) {
        next.contended(lock, result, took);
    }

    @Override
    public void handedOver(String lock, long took) {
        next.handedOver(lock, took);
    }

    @Override
    public void renewed(String lock, Lease.Renewal outcome, long took) {
        next.renewed(lock, outcome, took);
    }

    @Override
    public void ended(String lock, LeaseEvent.Ending ending, long held) {
        next.ended(lock, ending, held);
    }
}

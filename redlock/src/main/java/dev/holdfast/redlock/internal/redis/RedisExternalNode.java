package dev.holdfast.redlock.internal.redis;

import dev.holdfast.redlock.Environment;
import dev.holdfast.redlock.Tick;
import dev.holdfast.redlock.internal.protocol.ExternalNode;
import dev.holdfast.redlock.internal.protocol.FailureCause;
import dev.holdfast.redlock.internal.protocol.Reply;
import dev.holdfast.redlock.internal.protocol.Request;
import dev.holdfast.redlock.redis.NodeSet;
import java.util.Optional;
import java.util.function.BiConsumer;
import java.util.function.Consumer;

/**
 * The Redis implementation of {@link ExternalNode}. It uses one connection for lock requests, and another for probes
 * and membership changes. Thread-safe.
 */
final class RedisExternalNode implements ExternalNode {

    private final RedisLockNode lockNode;
    private final ExternalNodeProbe externalNodeProbe;

    RedisExternalNode(NodeSet set, Optional<NodeResolver> resolver, int node, Environment environment) {
        this.lockNode = new RedisLockNode(set, resolver, node, environment);
        this.externalNodeProbe = new ExternalNodeProbe(set, resolver, node, environment);
    }

    @Override
    public void probe(Probe probe, Consumer<ProbeResult> onResult) {
        Thread.ofVirtual().name("holdfast-look").start(() -> {
            ProbeResult probeResult = externalNodeProbe.probe(probe);
            if (!probeResult.run().isEmpty()) {
                lockNode.reconnectIfServerChanged(probeResult.run());
            }
            if (probeResult.status() instanceof Reply.Admitted) {
                // Also send a status request on the separate connection for lock requests. Its reply contains the
                // server's admission marker (its permission to vote), which lock requests must carry. The request also
                // detects if the network has silently dropped that connection.
                lockNode.send(new Request.Status(probe.nonce()), _ -> onResult.accept(probeResult));
                lockNode.flush();
            } else {
                onResult.accept(probeResult);
            }
        });
    }

    @Override
    public void change(Change change, Consumer<Boolean> changed) {
        Thread.ofVirtual()
                .name("holdfast-look")
                .start(() -> changed.accept(externalNodeProbe.changeMembership(change)));
    }

    @Override
    public void vote(Request request, BiConsumer<Reply, Optional<Voter>> reply) {
        lockNode.sendAndIdentifyServer(request, reply);
    }

    @Override
    public String address() {
        return lockNode.address();
    }

    @Override
    public void flush() {
        lockNode.flush();
    }

    @Override
    public boolean hasSentSince(Tick time) {
        return lockNode.hasSentSince(time);
    }

    /** Returns the cause of the last probe's failure, because the status of an external node comes from probes. */
    @Override
    public Optional<FailureCause> failureCause() {
        return externalNodeProbe.failureCause();
    }

    @Override
    public Subscription subscribe(String lock, Runnable missed, Consumer<Reply.Observed> observer) {
        return lockNode.subscribe(lock, missed, observer);
    }

    @Override
    public void observe(Runnable changed) {
        lockNode.observe(changed);
    }

    @Override
    public void close() {
        lockNode.close();
        externalNodeProbe.close();
    }
}

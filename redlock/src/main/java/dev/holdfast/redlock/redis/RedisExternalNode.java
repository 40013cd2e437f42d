package dev.holdfast.redlock.redis;

import dev.holdfast.redlock.Environment;
import dev.holdfast.redlock.ExternalNode;
import dev.holdfast.redlock.FailureCause;
import dev.holdfast.redlock.Reply;
import dev.holdfast.redlock.Request;
import dev.holdfast.redlock.Tick;
import java.util.Optional;
import java.util.function.BiConsumer;
import java.util.function.Consumer;

/**
 * The Redis implementation of {@link ExternalNode}. It uses one connection for lock requests, and another for probes
 * and membership changes. Thread-safe.
 */
final class RedisExternalNode implements ExternalNode {

    private final RedisLockNode locks;
    private final Lookout lookout;

    RedisExternalNode(NodeSet set, Optional<NodeResolver> resolver, int node, Environment environment) {
        this.locks = new RedisLockNode(set, resolver, node, environment);
        this.lookout = new Lookout(set, resolver, node, environment);
    }

    @Override
    public void look(Look look, Consumer<Sight> onSight) {
        Thread.ofVirtual().name("holdfast-look").start(() -> {
            Sight sight = lookout.look(look);
            if (!sight.run().isEmpty()) {
                locks.follow(sight.run());
            }
            if (sight.status() instanceof Reply.Admitted) {
                // Also send a status request on the lock connection. It updates that connection's admission marker, and
                // detects if the network has silently dropped the connection.
                locks.send(new Request.Status(look.nonce()), _ -> onSight.accept(sight));
                locks.flush();
            } else {
                onSight.accept(sight);
            }
        });
    }

    @Override
    public void change(Change change, Consumer<Boolean> changed) {
        Thread.ofVirtual().name("holdfast-look").start(() -> changed.accept(lookout.change(change)));
    }

    @Override
    public void vote(Request request, BiConsumer<Reply, Optional<Voter>> reply) {
        locks.vote(request, reply);
    }

    @Override
    public String address() {
        return locks.address();
    }

    @Override
    public void flush() {
        locks.flush();
    }

    @Override
    public boolean hasSentSince(Tick time) {
        return locks.hasSentSince(time);
    }

    /** Returns the cause of the last probe's failure, because the status of an external node comes from probes. */
    @Override
    public Optional<FailureCause> failureCause() {
        return lookout.failureCause();
    }

    @Override
    public Subscription subscribe(String lock, Runnable missed, Consumer<Reply.Observed> observer) {
        return locks.subscribe(lock, missed, observer);
    }

    @Override
    public void observe(Runnable changed) {
        locks.observe(changed);
    }

    @Override
    public void close() {
        locks.close();
        lookout.close();
    }
}

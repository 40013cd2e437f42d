package dev.holdfast.redlock.internal.redis;

import dev.holdfast.redlock.Environment;
import dev.holdfast.redlock.RedlockObserver;
import dev.holdfast.redlock.internal.InternalRedlock;
import dev.holdfast.redlock.internal.protocol.LockNode;
import dev.holdfast.redlock.redis.NodeSet;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;

/** Connects an engine to the Redis nodes of a node set. */
public final class RedisEngines {

    private RedisEngines() {}

    /** Like {@link NodeSet#open(String, Environment, RedlockObserver)}, with a resolver for the nodes' host names. */
    public static InternalRedlock open(
            NodeSet set,
            Optional<NodeResolver> resolver,
            String holder,
            Environment environment,
            RedlockObserver observer) {
        List<LockNode> nodes = connect(set, resolver, environment);
        return set.clusters().isEmpty()
                ? new InternalRedlock(nodes, holder, set.maxLease(), environment, observer)
                : InternalRedlock.across(set.clusters(), nodes, holder, set.maxLease(), environment, observer);
    }

    static List<LockNode> connect(NodeSet set, Optional<NodeResolver> resolver, Environment environment) {
        return IntStream.range(0, set.nodes().size())
                .<LockNode>mapToObj(node -> set.external()
                        ? new RedisExternalNode(set, resolver, node, environment)
                        : new RedisLockNode(set, resolver, node, environment))
                .toList();
    }
}

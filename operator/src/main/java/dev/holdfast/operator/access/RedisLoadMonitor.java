package dev.holdfast.operator.access;

import dev.holdfast.operator.api.Poller;
import dev.holdfast.operator.nodeset.CapacityCondition;
import dev.holdfast.redlock.internal.admin.NodeLoad;
import dev.holdfast.redlock.internal.admin.NodeUser;
import dev.holdfast.redlock.internal.redis.NodeResolver;
import dev.holdfast.redlock.redis.NodeSet;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Polls the memory and connection usage of the cluster's Redis, more often than that node set is reconciled.
 * Thread-safe.
 */
final class RedisLoadMonitor implements AutoCloseable {
    private static final Duration POLL_INTERVAL = Duration.ofSeconds(5);

    /**
     * For how many polls (two minutes) a connection shortage is still reported after it has ended. Such a shortage ends
     * as soon as connections are closed, so people and alerts would otherwise miss it.
     */
    private static final int CONNECTION_SHORTAGE_RETENTION_POLLS = 24;

    private final NodeLoad nodeLoadChecker = new NodeLoad();
    private final Poller poller = new Poller("node-load", POLL_INTERVAL, this::poll);
    private volatile @Nullable MonitoredNodes monitoredNodes;
    private volatile Optional<ResourceShortage> shortage = Optional.empty();
    private int pollsWithoutShortage;

    private record MonitoredNodes(
            NodeSet nodes, Optional<NodeResolver> resolver, List<NodeUser> users, Runnable onChange) {}

    void startMonitoring(NodeSet nodes, Optional<NodeResolver> resolver, List<NodeUser> users, Runnable onChange) {
        monitoredNodes = new MonitoredNodes(nodes, resolver, users, onChange);
        poller.start();
    }

    Optional<ResourceShortage> shortage() {
        return shortage;
    }

    private void poll() {
        MonitoredNodes current = Objects.requireNonNull(monitoredNodes);
        Optional<ResourceShortage> found =
                ResourceShortage.of(nodeLoadChecker.check(current.nodes, current.resolver), current.users);
        pollsWithoutShortage = found.isPresent() ? 0 : pollsWithoutShortage + 1;
        Optional<ResourceShortage> reported = found.or(() ->
                shortage.filter(last -> last.condition().reason().equals(CapacityCondition.REASON_TOO_MANY_CONNECTIONS)
                        && pollsWithoutShortage < CONNECTION_SHORTAGE_RETENTION_POLLS));
        if (!reported.equals(shortage)) {
            shortage = reported;
            current.onChange.run();
        }
    }

    @Override
    public void close() {
        poller.close();
        nodeLoadChecker.close();
    }
}

package dev.holdfast.operator.access;

import dev.holdfast.operator.api.Poller;
import dev.holdfast.operator.nodeset.Capacity;
import dev.holdfast.redlock.redis.NodeLoad;
import dev.holdfast.redlock.redis.NodeResolver;
import dev.holdfast.redlock.redis.NodeSet;
import dev.holdfast.redlock.redis.NodeUser;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Polls the memory and connection usage of the cluster's Redis, more often than that node set is reconciled.
 * Thread-safe.
 */
final class LoadWatch implements AutoCloseable {
    private static final Duration POLL_INTERVAL = Duration.ofSeconds(5);

    /**
     * For how many polls (two minutes) a connection shortage is still reported after it has ended. Closing connections
     * ends it at once, so people and alerts would otherwise miss it.
     */
    private static final int POLLS_TO_REMEMBER = 24;

    private final NodeLoad load = new NodeLoad();
    private final Poller poller = new Poller("node-load", POLL_INTERVAL, this::poll);
    private volatile @Nullable Watched watched;
    private volatile Optional<Shortage> shortage = Optional.empty();
    private int calmPolls;

    private record Watched(NodeSet nodes, Optional<NodeResolver> resolver, List<NodeUser> users, Runnable onChange) {}

    void watch(NodeSet nodes, Optional<NodeResolver> resolver, List<NodeUser> users, Runnable onChange) {
        watched = new Watched(nodes, resolver, users, onChange);
        poller.start();
    }

    Optional<Shortage> shortage() {
        return shortage;
    }

    private void poll() {
        Watched now = Objects.requireNonNull(watched);
        Optional<Shortage> found = Shortage.of(load.check(now.nodes, now.resolver), now.users);
        calmPolls = found.isPresent() ? 0 : calmPolls + 1;
        Optional<Shortage> shown = found.or(() -> shortage.filter(
                last -> last.condition().reason().equals(Capacity.NO_CONNECTIONS) && calmPolls < POLLS_TO_REMEMBER));
        if (!shown.equals(shortage)) {
            shortage = shown;
            now.onChange.run();
        }
    }

    @Override
    public void close() {
        poller.close();
        load.close();
    }
}

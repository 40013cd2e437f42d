package dev.holdfast.redlock.internal.redis;

import dev.holdfast.redlock.RedlockObserver;
import dev.holdfast.redlock.SystemEnvironment;
import dev.holdfast.redlock.internal.InternalRedlock;
import dev.holdfast.redlock.redis.NodeSet;
import dev.holdfast.redlock.redis.NodeSet.Endpoint;
import dev.holdfast.redlock.redis.NodeSet.Security;
import dev.holdfast.redlock.redis.NodeSetAdmin;
import dev.holdfast.redlock.redis.NodeSetAdmin.UnusableNodeException;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.UUID;

/** A new node set on real Redis servers, and its clients. */
public final class RedisCluster implements AutoCloseable {

    private final List<RedisProcess> servers = new ArrayList<>();
    private final List<InternalRedlock> clients = new ArrayList<>();
    private final NodeSet set;

    public RedisCluster(int nodes, Duration maxLease) throws IOException, UnusableNodeException {
        this(RedisProcess.anyExecutable(), nodes, maxLease);
    }

    public RedisCluster(Path executable, int nodes, Duration maxLease) throws IOException, UnusableNodeException {
        for (int slot = 0; slot < nodes; slot++) {
            servers.add(new RedisProcess(executable));
        }
        List<Endpoint> endpoints = servers.stream().map(RedisProcess::endpoint).toList();
        set = NodeSet.managed("test", UUID.randomUUID().toString(), endpoints, maxLease, false, Security.none());
        NodeSetAdmin.create(set);
    }

    public NodeSet set() {
        return set;
    }

    public RedisProcess server(int slot) {
        return servers.get(slot);
    }

    /** A client with its own connections, clocks and timers, as in a separate process. */
    public InternalRedlock client(String holder) {
        return client(set, holder);
    }

    /** A client with an observer. */
    public InternalRedlock client(String holder, RedlockObserver observer) {
        return client(set, holder, observer);
    }

    InternalRedlock client(NodeSet as, String holder) {
        return client(as, holder, RedlockObserver.NONE);
    }

    private InternalRedlock client(NodeSet as, String holder, RedlockObserver observer) {
        InternalRedlock redlock = RedisEngines.open(as, Optional.empty(), holder, new SystemEnvironment(), observer)
                .start();
        clients.add(redlock);
        return redlock;
    }

    @Override
    public void close() {
        clients.forEach(InternalRedlock::close);
        servers.forEach(RedisProcess::close);
    }
}

package dev.holdfast.redlock.internal.redis;

import static org.awaitility.Awaitility.await;

import dev.holdfast.redlock.NodeStatus;
import dev.holdfast.redlock.Redlock;
import dev.holdfast.redlock.internal.InternalRedlock;
import dev.holdfast.redlock.redis.NodeSet;
import dev.holdfast.redlock.redis.NodeSet.Endpoint;
import dev.holdfast.redlock.redis.NodeSet.Security;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;

/** Real Redis servers that act as external nodes, behind addresses that a test can reroute, and their clients. */
public final class ExternalServers implements AutoCloseable {

    public static final Duration AWAIT_TIMEOUT = Duration.ofSeconds(40);

    private final Path executable;
    private final List<RedisProcess> servers = new ArrayList<>();
    private final List<FaultProxy> addresses = new ArrayList<>();
    private final List<InternalRedlock> clients = new ArrayList<>();
    private final NodeSet set;

    /** Empty servers that do not vote yet. */
    public ExternalServers(int nodes, Duration maxLease) throws IOException {
        this(RedisProcess.anyExecutable(), nodes, maxLease);
    }

    ExternalServers(Path executable, int nodes, Duration maxLease) throws IOException {
        this.executable = executable;
        for (int node = 0; node < nodes; node++) {
            addresses.add(new FaultProxy(newServer().endpoint()));
        }
        List<Endpoint> endpoints = addresses.stream().map(FaultProxy::endpoint).toList();
        // The constructor of released programs.
        set = new NodeSet("test", UUID.randomUUID().toString(), endpoints, maxLease, false, Security.none());
    }

    public NodeSet set() {
        return set;
    }

    /** The same set with other addresses or settings. */
    NodeSet set(List<Endpoint> nodes, Duration maxLease, boolean external) {
        return new NodeSet(set.name(), set.uid(), nodes, maxLease, false, false, Security.none(), external);
    }

    /** The server that the address led to at first. */
    public RedisProcess server(int node) {
        return servers.get(node);
    }

    public FaultProxy address(int node) {
        return addresses.get(node);
    }

    /** An empty server that no address leads to. */
    public RedisProcess newServer() throws IOException {
        servers.add(new RedisProcess(executable, "--repl-diskless-sync-delay", "0"));
        return servers.getLast();
    }

    InternalRedlock client(String holder) {
        return client(set, holder);
    }

    InternalRedlock client(NodeSet as, String holder) {
        clients.add((InternalRedlock) as.open(holder));
        return clients.getLast();
    }

    static void awaitAllVoting(Redlock client) {
        await().atMost(AWAIT_TIMEOUT)
                .until(client::nodeStatus, all -> all.stream().allMatch(it -> it.state() == NodeStatus.State.VOTING));
    }

    @Override
    public void close() throws IOException {
        clients.forEach(InternalRedlock::close);
        for (FaultProxy address : addresses) {
            address.close();
        }
        servers.forEach(RedisProcess::close);
    }
}

package dev.holdfast.sidecar.history;

import com.sun.net.httpserver.HttpServer;
import dev.holdfast.redlock.internal.redis.FaultProxy;
import dev.holdfast.redlock.redis.NodeSet;
import dev.holdfast.redlock.redis.NodeSet.Endpoint;
import dev.holdfast.sidecar.faults.SidecarProcess;
import dev.holdfast.sidecar.history.Checker.LockSettings;
import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/** A pod with a real sidecar. Its applications are threads of this process and outlive each sidecar. */
final class Pod implements AutoCloseable {

    /** The Leader lock that is handed over in every way. It has a health check. */
    static final String HANDOVER_LOCK = "shift";

    /** A Leader lock and a Mutex lock whose leases outlast a restart of the sidecar. They have nodes of their own. */
    static final String LONG_LEASE_LEADER_LOCK = "steady";

    static final String LONG_LEASE_MUTEX_LOCK = "slow";

    /** The Leader lock for which each pod has several workers. */
    static final String MULTI_WORKER_LOCK = "team";

    /** The sidecar's links to the nodes, in order. */
    final List<FaultProxy> links = new ArrayList<>();

    final String name;

    /** Whether the health check of the application succeeds. */
    volatile boolean healthy = true;

    private final NodeSet set;
    private final NodeSet longLeaseNodeSet;
    private final Path directory;
    private final HttpServer application;
    private volatile SidecarProcess sidecar;

    /** Writes the configuration and starts the sidecar. */
    Pod(String name, NodeSet set, NodeSet longLeaseNodeSet, Path directory, Map<String, LockSettings> locks)
            throws IOException {
        this.name = name;
        this.set = set;
        this.longLeaseNodeSet = longLeaseNodeSet;
        this.directory = directory;
        for (Endpoint node : set.nodes()) {
            links.add(new FaultProxy(node));
        }
        application = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
        application.createContext("/", call -> {
            call.sendResponseHeaders(healthy ? 200 : 503, -1);
            call.close();
        });
        application.start();
        Path files = Files.createDirectories(directory.resolve("locks"));
        for (Map.Entry<String, LockSettings> lock : locks.entrySet()) {
            JsonObject settings = settings(lock.getKey(), lock.getValue());
            Files.writeString(files.resolve(lock.getKey() + ".json"), settings.encode());
        }
        sidecar = launch();
    }

    private JsonObject settings(String lock, LockSettings lockSettings) {
        if (lock.equals(LONG_LEASE_LEADER_LOCK) || lock.equals(LONG_LEASE_MUTEX_LOCK)) {
            return SidecarProcess.config(
                    lock, lockSettings.mode(), lockSettings.lease(), longLeaseNodeSet, longLeaseNodeSet.nodes());
        }
        JsonObject settings = SidecarProcess.config(
                        lock, lockSettings.mode(), lockSettings.lease(), set, throughLinks())
                .put("lockDelay", lockSettings.lockDelay().toMillis() + "ms")
                .put("holders", lockSettings.holders());
        if (lockSettings.maxHold().isPositive()) {
            settings.put("maxHold", lockSettings.maxHold().toMillis() + "ms");
        }
        if (lock.equals(HANDOVER_LOCK)) {
            settings.put(
                    "appHealth",
                    new JsonObject()
                            .put("path", "/")
                            .put("port", application.getAddress().getPort())
                            .put("period", "100ms")
                            .put("failureThreshold", 2));
        }
        return settings;
    }

    private List<Endpoint> throughLinks() {
        return links.stream().map(FaultProxy::endpoint).toList();
    }

    private SidecarProcess launch() throws IOException {
        return new SidecarProcess(
                name,
                HANDOVER_LOCK,
                set.maxLease(),
                set,
                throughLinks(),
                Map.of(
                        "HOLDFAST_CONFIG",
                        directory.toString(),
                        "HOLDFAST_SHARED_MEMORY",
                        Files.createDirectories(directory.resolve("state")).toString()),
                List.of());
    }

    /** The sidecar that runs now, or ran last. */
    SidecarProcess sidecar() {
        return sidecar;
    }

    /** Starts a sidecar in place of one that has ended. It resumes the leases that have not lapsed. */
    void restart() throws IOException {
        sidecar.close();
        sidecar = launch();
    }

    /** The token under which this pod leads; 0 if it does not, or its sidecar does not answer. */
    long token() throws InterruptedException {
        return sidecar.state().map(Caller::token).orElse(0L);
    }

    /** Whether the sidecar answers, and no longer holds a lease with this token. */
    boolean hasEnded(long token) throws InterruptedException {
        return sidecar.state().filter(state -> Caller.token(state) != token).isPresent();
    }

    boolean isLeader() throws InterruptedException {
        return token() != 0;
    }

    boolean leadsLongLeaseLock() throws InterruptedException {
        try {
            return sidecar.apiGet("/v1/locks/" + LONG_LEASE_LEADER_LOCK + "/held")
                            .statusCode()
                    == 200;
        } catch (IOException _) {
            return false;
        }
    }

    /** Whether the present sidecar has resumed a lease. */
    boolean hasResumed() throws IOException {
        return sidecar.log().contains("leases resumed");
    }

    int votingNodes() throws InterruptedException {
        return sidecar.state()
                .map(state -> state.getJsonObject("quorum").getInteger("reachable"))
                .orElse(0);
    }

    URI uri(String path) {
        return URI.create(sidecar.baseUrl() + path);
    }

    @Override
    public void close() throws IOException {
        sidecar.close();
        application.stop(0);
        for (FaultProxy link : links) {
            link.close();
        }
    }
}

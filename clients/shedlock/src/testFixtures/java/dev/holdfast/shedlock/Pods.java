package dev.holdfast.shedlock;

import dev.holdfast.client.Holdfast;
import dev.holdfast.kit.HttpCalls;
import dev.holdfast.redlock.redis.RedisCluster;
import dev.holdfast.sidecar.faults.SidecarProcess;
import java.io.IOException;
import java.net.URI;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;

/**
 * Two pods with real sidecars and Redis nodes. The nodes allow leases of up to a minute, like the cluster's default
 * node set.
 */
final class Pods implements AutoCloseable {

    static final Duration LEASE = Duration.ofSeconds(3);

    final RedisCluster cluster = new RedisCluster(3, Duration.ofMinutes(1));
    final List<SidecarProcess> sidecars;
    private final List<Holdfast> clients;
    private int last;

    Pods() throws Exception {
        sidecars = List.of(sidecar("pod-a"), sidecar("pod-b"));
        for (SidecarProcess sidecar : sidecars) {
            awaitNodes(sidecar);
        }
        clients = sidecars.stream()
                .map(sidecar -> Holdfast.connect(URI.create(sidecar.base())))
                .toList();
    }

    /** ShedLock asks only once, and a sidecar that still loads its classes may be too slow for this short lease. */
    private static void awaitNodes(SidecarProcess sidecar) throws Exception {
        Instant deadline = Instant.now().plus(Duration.ofMinutes(1));
        while (sidecar.state().isEmpty()
                || sidecar.ask("/v1/locks/orders/keys/any").statusCode() != 200) {
            if (Instant.now().isAfter(deadline)) {
                throw new AssertionError("the sidecar does not reach its nodes:\n" + sidecar.log());
            }
            Thread.sleep(50);
        }
    }

    private SidecarProcess sidecar(String pod) throws IOException {
        return new SidecarProcess(
                pod, "reports", LEASE, cluster.set(), cluster.set().nodes(), Map.of(), List.of());
    }

    HoldfastLockProvider provider(int pod) {
        return new HoldfastLockProvider(clients.get(pod), "orders");
    }

    /** Alternates between the pods. */
    HoldfastLockProvider next() {
        last = 1 - last;
        return provider(last);
    }

    boolean hasQuorum() {
        return !"NoQuorum".equals(clients.get(0).states().get("orders"));
    }

    /** As JSON, with the holder's fencing token. */
    String state(String name) {
        return HttpCalls.get(sidecars.get(0).base() + "/v1/locks/orders/keys/" + name)
                .body();
    }

    boolean isLocked(String name) {
        String state = state(name);
        return state.contains("\"held\":true") || !state.contains("\"keptForMs\":0");
    }

    @Override
    public void close() {
        clients.forEach(Holdfast::close);
        sidecars.forEach(SidecarProcess::close);
        cluster.close();
    }
}

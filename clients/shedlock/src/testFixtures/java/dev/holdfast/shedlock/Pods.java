package dev.holdfast.shedlock;

import dev.holdfast.client.Holdfast;
import dev.holdfast.redlock.redis.RedisCluster;
import dev.holdfast.sidecar.faults.SidecarProcess;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse.BodyHandlers;
import java.time.Duration;
import java.util.List;
import java.util.Map;

/**
 * Two pods with real sidecars and Redis nodes. The nodes allow leases of up to a minute, like the cluster's default
 * node set.
 */
final class Pods implements AutoCloseable {

    /** Short, because a refusal takes up to a third of it, and ShedLock's tests have many refusals. */
    private static final Duration LEASE = Duration.ofSeconds(3);

    final RedisCluster cluster = new RedisCluster(3, Duration.ofMinutes(1));
    final List<SidecarProcess> sidecars;
    private final List<Holdfast> clients;
    private int last;

    Pods() throws Exception {
        sidecars = List.of(sidecar("pod-a"), sidecar("pod-b"));
        clients = sidecars.stream()
                .map(sidecar -> Holdfast.connect(URI.create(sidecar.base())))
                .toList();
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

    boolean isLocked(String name) {
        URI key = URI.create(sidecars.get(0).base() + "/v1/locks/orders/keys/" + name);
        try {
            String state = HttpClient.newHttpClient()
                    .send(HttpRequest.newBuilder(key).build(), BodyHandlers.ofString())
                    .body();
            return state.contains("\"held\":true") || !state.contains("\"keptForMs\":0");
        } catch (IOException | InterruptedException e) {
            throw new AssertionError(e);
        }
    }

    @Override
    public void close() {
        clients.forEach(Holdfast::close);
        sidecars.forEach(SidecarProcess::close);
        cluster.close();
    }
}

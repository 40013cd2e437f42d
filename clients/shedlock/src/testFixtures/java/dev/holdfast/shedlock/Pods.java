package dev.holdfast.shedlock;

import dev.holdfast.client.Holdfast;
import dev.holdfast.kit.HttpCalls;
import dev.holdfast.kit.TemporaryFolders;
import dev.holdfast.redlock.redis.RedisCluster;
import dev.holdfast.sidecar.faults.SidecarProcess;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/**
 * Pods with real sidecars and Redis nodes. The nodes allow leases of up to a minute, like the cluster's default
 * node set. The Mutex lock {@code orders} has no {@code maxHold}, and {@code brief} and {@code limited} have one.
 * The lock {@code pairs} has two holders.
 */
final class Pods implements AutoCloseable {

    static final Duration LEASE = Duration.ofSeconds(3);
    static final Duration BRIEF_MAX_HOLD = Duration.ofSeconds(4);

    final RedisCluster cluster = new RedisCluster(3, Duration.ofMinutes(1));
    final List<SidecarProcess> sidecars = new ArrayList<>();
    private final List<Holdfast> clients;
    private final Path configuration = Files.createTempDirectory("holdfast-shedlock");
    private int lastPodIndex;

    Pods() throws Exception {
        this(2);
    }

    Pods(int count) throws Exception {
        for (int pod = 0; pod < count; pod++) {
            sidecars.add(sidecar("pod-" + pod));
        }
        for (SidecarProcess sidecar : sidecars) {
            awaitNodes(sidecar);
        }
        clients = sidecars.stream()
                .map(sidecar -> Holdfast.connect(URI.create(sidecar.baseUrl())))
                .toList();
    }

    /** ShedLock asks only once, and a sidecar that still loads its classes may be too slow for this short lease. */
    private static void awaitNodes(SidecarProcess sidecar) throws Exception {
        Instant deadline = Instant.now().plus(Duration.ofMinutes(1));
        while (sidecar.state().isEmpty()
                || sidecar.apiGet("/v1/locks/orders/keys/any").statusCode() != 200) {
            if (Instant.now().isAfter(deadline)) {
                throw new AssertionError("the sidecar does not reach its nodes:\n" + sidecar.log());
            }
            Thread.sleep(50);
        }
    }

    private SidecarProcess sidecar(String pod) throws IOException {
        Path folder = configuration.resolve(pod);
        Path locks = Files.createDirectories(folder.resolve("locks"));
        for (var lock : Map.of("brief", BRIEF_MAX_HOLD.toSeconds() + "s", "limited", "18s")
                .entrySet()) {
            Files.writeString(
                    locks.resolve(lock.getKey() + ".json"),
                    SidecarProcess.config(
                                    lock.getKey(),
                                    "Mutex",
                                    LEASE,
                                    cluster.set(),
                                    cluster.set().nodes())
                            .put("maxHold", lock.getValue())
                            .encode());
        }
        Files.writeString(
                locks.resolve("pairs.json"),
                SidecarProcess.config(
                                "pairs",
                                "Mutex",
                                LEASE,
                                cluster.set(),
                                cluster.set().nodes())
                        .put("holders", 2)
                        .encode());
        return new SidecarProcess(
                pod,
                "reports",
                LEASE,
                cluster.set(),
                cluster.set().nodes(),
                Map.of("HOLDFAST_CONFIG", folder.toString()),
                List.of());
    }

    HoldfastLockProvider provider(int pod) {
        return provider(pod, "orders");
    }

    HoldfastLockProvider provider(int pod, String lock) {
        return new HoldfastLockProvider(clients.get(pod), lock);
    }

    /** Alternates between the pods. */
    HoldfastLockProvider nextProvider() {
        lastPodIndex = 1 - lastPodIndex;
        return provider(lastPodIndex);
    }

    boolean hasQuorum() {
        return !"NoQuorum".equals(clients.get(0).states().get("orders"));
    }

    /** As JSON, with the holder's fencing token. */
    String state(String name) {
        return state("orders", name);
    }

    /** Asks the last sidecar, which no test stops. */
    String state(String lock, String name) {
        return HttpCalls.get(sidecars.getLast().baseUrl() + "/v1/locks/" + lock + "/keys/" + name)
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
        try {
            TemporaryFolders.delete(configuration);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}

package dev.holdfast.shedlock;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.holdfast.client.Holdfast;
import dev.holdfast.kit.HttpCalls;
import dev.holdfast.kit.TemporaryFolders;
import dev.holdfast.redlock.internal.redis.RedisCluster;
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
import java.util.UUID;

/**
 * Pods with real sidecars and Redis nodes. They have the Mutex lock {@code orders}, and {@code pairs} with two holders.
 */
final class Pods implements AutoCloseable {

    static final Duration LEASE = Duration.ofSeconds(3);

    final RedisCluster cluster = new RedisCluster(3, LEASE);
    final List<SidecarProcess> sidecars = new ArrayList<>();
    private final List<Holdfast> clients;
    private final Path configuration = Files.createTempDirectory("holdfast-shedlock");
    private int lastPodIndex;

    Pods() throws Exception {
        this(2);
    }

    Pods(int count) throws Exception {
        for (int pod = 0; pod < count; pod++) {
            sidecars.add(sidecar("pod-" + pod, List.of()));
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

    /** Kills the first pod's sidecar, and starts one with these Java options on its saved leases, but on another port. */
    SidecarProcess replaceFirstSidecar(List<String> options) throws Exception {
        sidecars.getFirst().kill();
        sidecars.add(sidecar("pod-0", options));
        awaitNodes(sidecars.getLast());
        return sidecars.getLast();
    }

    private SidecarProcess sidecar(String pod, List<String> options) throws IOException {
        Path folder = configuration.resolve(pod);
        Path locks = Files.createDirectories(folder.resolve("locks"));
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
                Map.of(
                        "HOLDFAST_CONFIG", folder.toString(),
                        "HOLDFAST_POD_UID",
                                UUID.nameUUIDFromBytes(pod.getBytes(UTF_8)).toString(),
                        "HOLDFAST_SHARED_MEMORY",
                                Files.createDirectories(folder.resolve("shm")).toString()),
                options);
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

    /** Asks the last sidecar, which no test stops. */
    boolean isLocked(String name) {
        String state = HttpCalls.get(sidecars.getLast().baseUrl() + "/v1/locks/orders/keys/" + name)
                .body();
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

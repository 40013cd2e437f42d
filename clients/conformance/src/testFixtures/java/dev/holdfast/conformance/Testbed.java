package dev.holdfast.conformance;

import dev.holdfast.redlock.internal.redis.RedisCluster;
import dev.holdfast.sidecar.faults.SidecarProcess;
import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;

/** Three Redis nodes, and the real sidecars of the pods a and b. */
final class Testbed extends LanguageClients {
    final RedisCluster nodes = new RedisCluster(3, LONG_TIMEOUT);
    final SidecarProcess a;
    final SidecarProcess b;
    private final Path folder;

    /**
     * @param elections how many further Leader locks there are, with the default lease
     * @param shardTimeouts the {@code shardHandOverTimeout} of further Shards locks of each language, by their suffix
     * @param optionsOfA for the JVM of that sidecar
     */
    Testbed(
            Path folder,
            Map<String, List<String>> drivers,
            Duration lease,
            int elections,
            Map<String, Duration> shardTimeouts,
            List<String> optionsOfA)
            throws Exception {
        this.folder = folder;
        Path locks = Files.createDirectory(folder.resolve("locks"));
        for (String name : drivers.keySet()) {
            write(locks, config(name + "-key", "Mutex", lease));
            write(locks, config(name + "-leader", "Leader", lease));
            write(locks, config(name + "-shards", "Shards", lease).put("shards", SHARDS));
            for (var timeout : shardTimeouts.entrySet()) {
                write(
                        locks,
                        config(name + "-" + timeout.getKey(), "Shards", lease)
                                .put("shards", SHARDS)
                                .put("handOverTimeout", timeout.getValue().toSeconds() + "s"));
            }
        }
        for (int i = 0; i < elections; i++) {
            write(locks, config("election-" + i, "Leader", Duration.ofSeconds(10)));
        }
        write(locks, config("lasting", "Mutex", LONG_TIMEOUT));
        write(locks, config("pairs", "Mutex", lease).put("holders", 2));
        write(locks, config("delayed", "Mutex", lease).put("lockDelay", "12s"));
        write(
                locks,
                config("limited", "Mutex", lease)
                        .put("maxHold", lease.plusSeconds(1).toSeconds() + "s"));
        a = sidecar(folder, "a", lease, optionsOfA);
        b = sidecar(folder, "b", lease, List.of());
        for (var driver : drivers.entrySet()) {
            add(driver.getKey(), driver.getValue(), a.baseUrl(), b.baseUrl());
        }
    }

    private JsonObject config(String lock, String mode, Duration lease) {
        return SidecarProcess.config(lock, mode, lease, nodes.set(), nodes.set().nodes());
    }

    private static void write(Path locks, JsonObject config) throws IOException {
        Files.writeString(locks.resolve(config.getString("lock") + ".json"), config.encode());
    }

    /** Starts the sidecar of a further pod, which the caller must close. */
    SidecarProcess sidecar(String pod) throws IOException {
        return sidecar(folder, pod, LONG_TIMEOUT, List.of());
    }

    private SidecarProcess sidecar(Path folder, String pod, Duration lease, List<String> options) throws IOException {
        var environment = Map.of(
                "HOLDFAST_CONFIG",
                folder.toString(),
                "HOLDFAST_STATE",
                Files.createDirectory(folder.resolve(pod)).toString());
        return new SidecarProcess(
                pod, "reports", lease, nodes.set(), nodes.set().nodes(), environment, options);
    }

    @Override
    String logs() {
        return endOfLog("a", a) + endOfLog("b", b);
    }

    private static String endOfLog(String pod, SidecarProcess sidecar) {
        try {
            List<String> lines = sidecar.log().lines().toList();
            return "\nthe sidecar of pod " + pod + " at " + sidecar.baseUrl() + " ends its log with:\n"
                    + String.join("\n", lines.subList(Math.max(0, lines.size() - 8), lines.size()));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Override
    public void close() throws IOException {
        super.close();
        a.close();
        b.close();
        nodes.close();
    }
}

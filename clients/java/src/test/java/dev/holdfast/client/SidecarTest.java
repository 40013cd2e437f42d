package dev.holdfast.client;

import dev.holdfast.redlock.internal.redis.RedisCluster;
import dev.holdfast.sidecar.faults.SidecarProcess;
import java.net.URI;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;

/** Runs the contract with real sidecars and Redis nodes. */
class SidecarTest extends HoldfastContract {

    private static RedisCluster cluster;
    private static SidecarProcess a;
    private static SidecarProcess b;
    private static Holdfast one;
    private static Holdfast other;

    @BeforeAll
    static void start() throws Exception {
        cluster = new RedisCluster(3, Duration.ofSeconds(10));
        a = sidecar("pod-a");
        b = sidecar("pod-b");
        // The sidecars have not started yet. The clients must wait for them.
        one = Holdfast.connect(URI.create(a.baseUrl()));
        other = Holdfast.connect(URI.create(b.baseUrl()));
    }

    private static SidecarProcess sidecar(String pod) throws Exception {
        return new SidecarProcess(
                pod,
                "reports",
                Duration.ofSeconds(10),
                cluster.set(),
                cluster.set().nodes(),
                Map.of(),
                List.of());
    }

    @AfterAll
    static void stop() {
        one.close();
        other.close();
        a.close();
        b.close();
        cluster.close();
    }

    @Override
    Holdfast one() {
        return one;
    }

    @Override
    Holdfast other() {
        return other;
    }

    @Override
    Holdfast another() {
        return Holdfast.connect(URI.create(a.baseUrl()));
    }

    @Override
    void handOver(String lock) throws Exception {
        for (SidecarProcess sidecar : List.of(a, b)) {
            sidecar.resign("1s");
        }
    }
}

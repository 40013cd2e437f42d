package dev.holdfast.sidecar.faults;

import static org.awaitility.Awaitility.await;

import dev.holdfast.redlock.internal.redis.FaultProxy;
import dev.holdfast.redlock.internal.redis.RedisCluster;
import dev.holdfast.redlock.redis.NodeSet.Endpoint;
import io.vertx.core.json.JsonObject;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;

/**
 * Base class for tests with two sidecars on three Redis nodes. Sidecar a holds the Leader lock, and its connections can
 * be cut. Sidecar b is the standby.
 */
abstract class TwoSidecars {

    static final Duration LEASE = Duration.ofSeconds(4);
    static final Duration AWAIT_TIMEOUT = Duration.ofSeconds(40);

    final List<FaultProxy> proxiesOfA = new ArrayList<>();
    RedisCluster cluster;
    SidecarProcess a;
    SidecarProcess b;

    @BeforeEach
    final void start() throws Exception {
        cluster = new RedisCluster(3, LEASE);
        List<Endpoint> throughProxies = new ArrayList<>();
        for (Endpoint node : cluster.set().nodes()) {
            FaultProxy proxy = new FaultProxy(node);
            proxiesOfA.add(proxy);
            throughProxies.add(proxy.endpoint());
        }
        a = new SidecarProcess("pod-a", "payments", LEASE, cluster.set(), throughProxies);
        a.await(AWAIT_TIMEOUT, state -> state.getBoolean("held"));
        b = new SidecarProcess(
                "pod-b", "payments", LEASE, cluster.set(), cluster.set().nodes());
        b.await(AWAIT_TIMEOUT, state -> holderIs(state, "pod-a"));
    }

    @AfterEach
    final void stop() throws Exception {
        a.close();
        b.close();
        for (FaultProxy proxy : proxiesOfA) {
            proxy.close();
        }
        cluster.close();
    }

    /** Waits until sidecar b counts a lock or key that it acquired after a release. It does not count expired leases. */
    final void awaitHandoverToB(String lock) {
        String counted = "holdfast_lock_handover_duration_seconds_count{lock=\"" + lock + "\"} 1";
        await().atMost(AWAIT_TIMEOUT).until(() -> b.metrics().contains(counted));
    }

    static boolean holderIs(JsonObject state, String pod) {
        JsonObject holder = state.getJsonObject("holder");
        return holder != null && pod.equals(holder.getString("pod"));
    }
}

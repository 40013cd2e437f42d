package dev.holdfast.sidecar.faults;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.redlock.internal.redis.FaultProxy;
import dev.holdfast.redlock.internal.redis.RedisCluster;
import dev.holdfast.redlock.redis.NodeSet.Endpoint;
import io.vertx.core.json.JsonObject;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** A sidecar that terminates while nodes grant it a key. */
@Timeout(120)
@Tag("thorough")
class OrderlyEndTest {

    private static final Duration LEASE = Duration.ofSeconds(10);
    private static final Duration PATIENCE = Duration.ofSeconds(40);

    /**
     * In milliseconds, in each direction. The sidecar learns of a grant much later than the nodes, but long before its
     * request times out.
     */
    private static final int DELAY = 80;

    @Test
    void keyThatIsGrantedDuringTheShutdownIsReleased() throws Exception {
        List<Endpoint> throughProxies = new ArrayList<>();
        List<FaultProxy> proxies = new ArrayList<>();
        try (RedisCluster cluster = new RedisCluster(3, LEASE)) {
            for (Endpoint node : cluster.set().nodes()) {
                proxies.add(new FaultProxy(node));
                throughProxies.add(proxies.getLast().endpoint());
            }
            try (SidecarProcess sidecar =
                    new SidecarProcess("pod-a", "payments", LEASE, cluster.set(), throughProxies)) {
                JsonObject held = sidecar.await(PATIENCE, state -> state.getBoolean("held"));
                // The sidecar must not lead, or its shutdown would also wait for promises.
                JsonObject resignation = new JsonObject()
                        .put("fencingToken", held.getLong("fencingToken"))
                        .put("standDown", "60s");
                assertThat(sidecar.resign(resignation)).isEqualTo(200);
                proxies.forEach(proxy -> proxy.delay(DELAY));
                Caller caller = new Caller(sidecar);
                CompletableFuture<Boolean> end = caller.acquireOneAfterAnother();
                await().atMost(PATIENCE).until(() -> caller.asked.get() > 5);
                caller.ending.set(true);
                assertThat(sidecar.terminate()).isZero();
                end.get(PATIENCE.toSeconds(), TimeUnit.SECONDS);
            }
            List<String> left = new ArrayList<>();
            for (int slot = 0; slot < 3; slot++) {
                left.addAll(cluster.server(slot).heldBy("pod-a"));
            }
            assertThat(left).isEmpty();
        } finally {
            for (FaultProxy proxy : proxies) {
                proxy.close();
            }
        }
    }

    /** Acquires and releases one key after another until the sidecar ends. */
    private record Caller(SidecarProcess sidecar, AtomicInteger asked, AtomicBoolean ending) {

        Caller(SidecarProcess sidecar) {
            this(sidecar, new AtomicInteger(), new AtomicBoolean());
        }

        CompletableFuture<Boolean> acquireOneAfterAnother() {
            return sidecar.acquireAsync("moment-" + asked.getAndIncrement(), "{}")
                    .thenCompose(this::release)
                    .handle((_, _) -> ending.get())
                    .thenCompose(isOver -> isOver ? CompletableFuture.completedFuture(true) : acquireOneAfterAnother());
        }

        private CompletableFuture<HttpResponse<String>> release(HttpResponse<String> taken) {
            return taken.statusCode() == 201
                    ? sidecar.releaseAsync(new JsonObject(taken.body()).getString("leaseId"))
                    : CompletableFuture.completedFuture(taken);
        }
    }
}

package dev.holdfast.redlock.internal.redis;

import static dev.holdfast.redlock.internal.AsyncAcquire.acquireAsync;
import static dev.holdfast.redlock.internal.redis.RedlockOnRedisTest.acquired;
import static dev.holdfast.redlock.internal.redis.RedlockOnRedisTest.get;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.redlock.Acquisition;
import dev.holdfast.redlock.Lease;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.Redlock;
import dev.holdfast.redlock.internal.protocol.InternalObserver;
import dev.holdfast.redlock.internal.protocol.Reply;
import dev.holdfast.redlock.internal.protocol.Request;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** A process that ends in order leaves no lease on the nodes. */
@Timeout(120)
class DrainTest {

    private static final Duration LEASE = Duration.ofSeconds(10);

    private RedisCluster cluster;

    @BeforeEach
    void start() throws Exception {
        cluster = new RedisCluster(3, LEASE);
    }

    @AfterEach
    void stop() {
        cluster.close();
    }

    /** The locks that this holder still has, on all nodes. */
    private List<String> leftOf(String holder) throws Exception {
        List<String> left = new ArrayList<>();
        for (int slot = 0; slot < 3; slot++) {
            left.addAll(cluster.server(slot).heldBy(holder));
        }
        return left;
    }

    @Test
    void drainWaitsForHeldLeasesAndRefusesNewOnes() throws Exception {
        Redlock redlock = cluster.client("pod");
        Lease lease = acquired(acquireAsync(redlock, Lock.named("payments", LEASE), LEASE));
        assertThat(leftOf("pod")).hasSizeGreaterThanOrEqualTo(2);

        CompletableFuture<Void> drained = redlock.drain();
        assertThat(get(acquireAsync(redlock, Lock.named("reports", LEASE), LEASE)))
                .isInstanceOf(Acquisition.Cancelled.class);
        assertThat(drained).isNotDone();
        assertThat(lease.isHeld()).isTrue();
        lease.release();
        drained.get(10, TimeUnit.SECONDS);
        assertThat(leftOf("pod")).isEmpty();
    }

    @Test
    void silentNodeDelaysTheDrainByOneTimeout() throws Exception {
        AtomicInteger timeouts = new AtomicInteger();
        Redlock redlock = cluster.client("pod", new InternalObserver() {
            @Override
            public void answered(int node, Request request, Reply reply, long took) {
                if (request instanceof Request.Release && reply instanceof Reply.Unreachable) {
                    timeouts.incrementAndGet();
                }
            }
        });
        Lease lease = acquired(acquireAsync(redlock, Lock.named("payments", LEASE), LEASE));
        cluster.server(2).freeze();
        lease.release();
        CompletableFuture<Integer> timeoutsOfTheDrain = redlock.drain().thenApply(_ -> timeouts.get());
        assertThat(timeoutsOfTheDrain.get(20, TimeUnit.SECONDS)).isEqualTo(1);
        cluster.server(2).thaw();
    }
}

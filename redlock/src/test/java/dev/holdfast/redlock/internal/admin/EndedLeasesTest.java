package dev.holdfast.redlock.internal.admin;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.redlock.Acquisition;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.Redlock;
import dev.holdfast.redlock.internal.redis.RedisCluster;
import java.time.Duration;
import java.util.Map;
import org.junit.jupiter.api.Test;

class EndedLeasesTest {
    private static final Duration LEASE = Duration.ofSeconds(60);

    @Test
    void releasesOnlyTheLeaseWithThatHolderAndToken() throws Exception {
        Lock shard = Lock.named("orders", LEASE).shard(3);
        try (RedisCluster cluster = new RedisCluster(3, LEASE);
                Redlock ended = cluster.client("pod-0");
                Redlock next = cluster.client("pod-1")) {
            long token =
                    ((Acquisition.Acquired) ended.acquire(shard, LEASE)).lease().fencingToken();

            EndedLeases.release(cluster.set(), "orders", "pod-0", Map.of(3, token - 1), false);
            EndedLeases.release(cluster.set(), "orders", "od-0", Map.of(3, token), false);
            assertThat(next.acquire(shard, Duration.ofSeconds(1))).isInstanceOf(Acquisition.HeldByAnother.class);

            EndedLeases.release(cluster.set(), "orders", "pod-0", Map.of(3, token), false);
            assertThat(((Acquisition.Acquired) next.acquire(shard, Duration.ofSeconds(10)))
                            .lease()
                            .fencingToken())
                    .isGreaterThan(token);
        }
    }
}

package dev.holdfast.redlock.internal.election;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.election.Election;
import dev.holdfast.redlock.election.Leadership;
import dev.holdfast.redlock.internal.InternalRedlock;
import dev.holdfast.redlock.internal.redis.RedisCluster;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Changes the settings of a lock while a pod stands down. Uses real nodes. */
@Timeout(60)
class ElectionChangesTest {

    private static final Duration LEASE = Duration.ofSeconds(2);
    private static final Duration STAND_DOWN = Duration.ofSeconds(2);
    private static final Duration PATIENCE = Duration.ofSeconds(15);

    private static Election election(RedisCluster cluster, String pod) {
        return new Election(cluster.client(pod), Lock.named("payments", LEASE));
    }

    private static boolean leads(Election election) {
        return election.leadership() instanceof Leadership.Leading;
    }

    /**
     * Changes the settings several times per stand-down. If each change restarted the stand-down, it would never end.
     */
    private static void changeUntilItLeads(Election election) {
        int[] changes = {0};
        await().atMost(PATIENCE).pollInterval(STAND_DOWN.dividedBy(8)).until(() -> {
            election.change(Lock.named("payments", LEASE.minusMillis(++changes[0] % 2)));
            return leads(election);
        });
    }

    /** The nodes still show the lease of the process that ran in this pod before. */
    @Test
    void restartedPodDoesNotNameItselfAsTheHolderBeforeItLeads() throws Exception {
        try (RedisCluster cluster = new RedisCluster(3, LEASE);
                Election restarted = election(cluster, "pod-a")) {
            InternalRedlock crashed = cluster.client("pod-a");
            crashed.acquire(Lock.named("payments", LEASE), Duration.ZERO);
            crashed.close();
            restarted.start();

            await().atMost(PATIENCE).pollInterval(Duration.ofMillis(1)).until(() -> {
                assertThat(restarted.leadership())
                        .matches(state -> !(state instanceof Leadership.Following following)
                                || following.holder().isEmpty());
                return leads(restarted);
            });
        }
    }

    @Test
    void settingsChangeDoesNotExtendTheStandDown() throws Exception {
        try (RedisCluster cluster = new RedisCluster(3, LEASE);
                Election alone = election(cluster, "pod-a")) {
            alone.start();
            await().atMost(PATIENCE).until(() -> leads(alone));
            assertThat(alone.handOver(Optional.of(STAND_DOWN)).get(10, TimeUnit.SECONDS))
                    .isTrue();
            changeUntilItLeads(alone);
        }
    }

    @Test
    void settingsChangeDoesNotRepeatAnEarlierStandDown() throws Exception {
        try (RedisCluster cluster = new RedisCluster(3, LEASE);
                Election first = election(cluster, "pod-a");
                Election second = election(cluster, "pod-b")) {
            first.start();
            await().atMost(PATIENCE).until(() -> leads(first));
            second.start();
            assertThat(first.handOver(Optional.of(STAND_DOWN)).get(10, TimeUnit.SECONDS))
                    .isTrue();
            await().atMost(PATIENCE).until(() -> leads(second));
            await().during(STAND_DOWN).atMost(PATIENCE).until(() -> leads(second));
            first.change(Lock.named("payments", LEASE.minusMillis(2)));
            await().during(STAND_DOWN.dividedBy(4)).atMost(PATIENCE).until(() -> leads(second));
            assertThat(second.handOver(Optional.of(PATIENCE.multipliedBy(4))).get(10, TimeUnit.SECONDS))
                    .isTrue();
            changeUntilItLeads(first);
        }
    }
}

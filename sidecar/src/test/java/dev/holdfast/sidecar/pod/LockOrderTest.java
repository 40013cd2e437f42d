package dev.holdfast.sidecar.pod;

import static org.awaitility.Awaitility.await;

import dev.holdfast.contract.Start;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.election.Leadership;
import dev.holdfast.redlock.internal.InternalRedlock;
import dev.holdfast.redlock.internal.election.InternalElection;
import dev.holdfast.redlock.internal.redis.RedisCluster;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Two pods that each need the same two locks. Uses real nodes. */
@Timeout(60)
class LockOrderTest {

    private static final Duration LEASE = Duration.ofSeconds(1);
    private static final Duration PATIENCE = Duration.ofSeconds(20);

    private static List<InternalElection> pod(RedisCluster cluster, String name, Optional<Duration> maxHoldOfFirst) {
        InternalRedlock redlock = cluster.client(name);
        Lock accounts = new Lock("accounts", LEASE, Duration.ZERO, maxHoldOfFirst, true);
        List<InternalElection> elections = List.of(
                // On purpose not in the order of their names.
                new InternalElection(redlock, Lock.named("reports", LEASE)), new InternalElection(redlock, accounts));
        StartPolicy.of(Start.WhenHeld, Map.of()).enforceLockAcquisitionOrder(elections);
        elections.forEach(InternalElection::start);
        return elections;
    }

    private static boolean holdsAll(List<InternalElection> pod) {
        return pod.stream().allMatch(election -> election.leadership() instanceof Leadership.Leading);
    }

    /** Without a fixed order, each pod could hold one lock and wait for the other one. */
    @Test
    void podThatAcquiresTheFirstLockAlsoAcquiresTheSecond() throws Exception {
        try (RedisCluster cluster = new RedisCluster(3, LEASE)) {
            List<InternalElection> first = pod(cluster, "pod-a", Optional.of(Duration.ofSeconds(2)));
            await().atMost(PATIENCE).until(() -> holdsAll(first));
            List<InternalElection> second = pod(cluster, "pod-b", Optional.empty());

            await().atMost(PATIENCE).until(() -> holdsAll(second));

            first.forEach(InternalElection::close);
            second.forEach(InternalElection::close);
        }
    }
}

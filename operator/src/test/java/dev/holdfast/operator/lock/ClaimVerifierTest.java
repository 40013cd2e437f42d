package dev.holdfast.operator.lock;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.operator.lock.migration.NodeSetInUse;
import dev.holdfast.operator.lock.pods.LockHolders;
import dev.holdfast.operator.nodeset.redis.LockAdmin;
import dev.holdfast.operator.nodeset.redis.NodeClient;
import dev.holdfast.operator.nodeset.redis.RedisNodeClient;
import io.fabric8.kubernetes.api.model.Pod;
import io.javaoperatorsdk.operator.processing.event.ResourceID;
import java.time.Duration;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

class ClaimVerifierTest {

    private final CompletableFuture<Void> endOfHang = new CompletableFuture<>();
    private final AtomicInteger readingsOfHanging = new AtomicInteger();
    private final AtomicInteger readingsOfOther = new AtomicInteger();

    @Test
    void setWhoseReadingHangsDelaysNoOtherSet() {
        AtomicLong clock = new AtomicLong();
        try (RedisNodeClient nodes = new RedisNodeClient()) {
            ClaimVerifier check = new ClaimVerifier(
                    new LockAdmin(nodes, _ -> NodeClient.Credentials.NONE),
                    () -> clock.addAndGet(Duration.ofMinutes(1).toNanos()),
                    _ -> true,
                    this::beginReading);
            check.start();
            try {
                watch(check, "hanging");
                await().until(() -> readingsOfHanging.get() > 0);
                watch(check, "other");

                await().until(() -> readingsOfOther.get() >= 2);

                assertThat(readingsOfHanging).hasValue(1);
            } finally {
                endOfHang.complete(null);
                check.stop();
            }
        }
    }

    private Optional<RedisNodeSet> beginReading(ResourceID set) {
        if (set.getName().equals("hanging")) {
            readingsOfHanging.incrementAndGet();
            endOfHang.join();
        } else {
            readingsOfOther.incrementAndGet();
        }
        return Optional.empty();
    }

    private static void watch(ClaimVerifier check, String set) {
        DistributedLock lock = ShardedPods.lock("{leaseDuration: 10s}");
        lock.getMetadata().setNamespace(set);
        Pod pod = ShardedPods.running("orders-1", ShardedPods.AFTER_LOCK_CREATION, "");
        NodeSetInUse nodes = new NodeSetInUse(new ResourceID(set, set), set, Optional.empty());
        check.dropStaleClaimsAndScheduleRedisCheck(lock, Optional.of(nodes), LockHolders.of("orders", Set.of(pod)), 1);
    }
}

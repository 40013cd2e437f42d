package dev.holdfast.redlock.internal.admin;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.redlock.internal.InternalRedlock;
import dev.holdfast.redlock.internal.redis.RedisCluster;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

class UnreachableHolderNotifierTest {
    private static final Duration MINUTE = Duration.ofMinutes(1);

    @Test
    void onlyTheNamedProcessIsToldAndReadsItsMarks() throws Exception {
        try (RedisCluster cluster = new RedisCluster(3, MINUTE);
                InternalRedlock marked = cluster.client("pod-0");
                InternalRedlock other = cluster.client("pod-1")) {
            AtomicInteger calls = new AtomicInteger();
            marked.unreachableMarksRoster().watch(calls::incrementAndGet);
            await("each node has confirmed the subscription").until(() -> calls.get() == 3);

            UnreachableHolderNotifier.mark(cluster.set(), Optional.empty(), "web", "pod-0", MINUTE);
            UnreachableHolderNotifier.mark(cluster.set(), Optional.empty(), "mail", "pod-0", MINUTE);
            await().until(() -> calls.get() == 9);
            assertThat(marks(marked)).containsExactlyInAnyOrder("web", "mail");
            assertThat(marks(other)).isEmpty();

            UnreachableHolderNotifier.mark(cluster.set(), Optional.empty(), "web", "pod-0", Duration.ZERO);
            assertThat(marks(marked)).containsExactly("mail");

            UnreachableHolderNotifier.mark(cluster.set(), Optional.empty(), "mail", "pod-0", Duration.ofMillis(1));
            await().until(() -> marks(marked).isEmpty());
        }
    }

    private static Set<String> marks(InternalRedlock engine) {
        return await().until(() -> read(engine), Optional::isPresent)
                .orElseThrow()
                .keySet();
    }

    private static Optional<Map<String, Long>> read(InternalRedlock engine) {
        CompletableFuture<Optional<Map<String, Long>>> read = new CompletableFuture<>();
        engine.unreachableMarksRoster().register("", Duration.ZERO, read::complete);
        return read.join();
    }
}

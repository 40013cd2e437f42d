package dev.holdfast.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** What applications rely on. The tests use two pods, and the lock {@code outbox} of mode Shards. */
@Timeout(90)
abstract class ShardsContract {

    static final int SHARDS = 8;

    private final ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor();
    private final Map<Integer, String> working = new ConcurrentHashMap<>();
    private final Map<Integer, Long> tokens = new ConcurrentHashMap<>();
    private final List<String> broken = new CopyOnWriteArrayList<>();

    /** Creates a client in pod {@code a} or {@code b}. */
    abstract Holdfast connect(String pod);

    @AfterEach
    void noWorkHasOverlapped() {
        threads.shutdownNow();
        threads.close();
        assertThat(broken).isEmpty();
    }

    final Future<?> work(String pod, Holdfast holdfast) {
        return threads.submit(() -> {
            holdfast.shards("outbox").run(shard -> {
                String other = working.put(shard.number(), pod);
                Long before = tokens.put(shard.number(), shard.fencingToken());
                if (other != null || (before != null && before >= shard.fencingToken()) || shard.of() != SHARDS) {
                    broken.add(pod + ": " + shard + ", after " + before + ", beside " + other);
                }
                try {
                    new CountDownLatch(1).await();
                } finally {
                    Thread.sleep(50); // A client that resigned at the interrupt would let the next owner start now.
                    working.remove(shard.number());
                }
            });
            return "never";
        });
    }

    final void awaitShards(int ofA, int ofB) {
        await().pollInterval(Duration.ofMillis(10))
                .atMost(Duration.ofSeconds(60))
                .untilAsserted(() -> assertThat(List.of(count("a"), count("b"))).containsExactly(ofA, ofB));
    }

    final Map<Integer, Long> tokens() {
        return Map.copyOf(tokens);
    }

    private int count(String pod) {
        return (int) working.values().stream().filter(pod::equals).count();
    }

    @Test
    void twoPodsDivideTheShardsUntilOneCloses() throws Exception {
        try (Holdfast b = connect("b")) {
            Future<?> first;
            try (Holdfast a = connect("a")) {
                first = work("a", a);
                awaitShards(SHARDS, 0);
                b.shards("outbox").join();
                work("b", b);
                awaitShards(SHARDS / 2, SHARDS / 2);
            }

            assertThatThrownBy(first::get).hasMessageContaining("this client was closed");
            awaitShards(0, SHARDS);
        }
    }

    @Test
    void callsOfAnotherModeSayWhatToCall() {
        try (Holdfast a = connect("a")) {
            assertThatThrownBy(() -> a.leader("outbox").run(_ -> {}))
                    .isInstanceOf(HoldfastException.class)
                    .hasMessageContainingAll("has mode Shards", "shards(");
            assertThatThrownBy(() -> a.acquire("outbox", "order-7", Duration.ZERO))
                    .isInstanceOf(HoldfastException.class)
                    .hasMessageContainingAll("has mode Shards", "shards(");
            for (boolean more : List.of(true, false)) {
                a.shards("orders").takeMore(more);
                assertThatThrownBy(() -> a.shards("orders").run(_ -> {}))
                        .isInstanceOf(HoldfastException.class)
                        .hasMessageContaining("orders has no shards");
            }
        }
    }
}

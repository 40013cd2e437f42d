package dev.holdfast.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * The behaviour that applications rely on. The tests use two pods, the lock {@code orders} of mode Mutex, and the lock
 * {@code reports} of mode Leader.
 */
@Timeout(60)
abstract class HoldfastContract {

    static final Duration LONG = Duration.ofSeconds(30);

    private final ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor();

    abstract Holdfast one();

    abstract Holdfast other();

    /** Creates another client in the first pod, which the test may close. */
    abstract Holdfast another();

    abstract void handOver(String lock) throws Exception;

    @AfterEach
    void end() {
        threads.shutdownNow();
    }

    final <T> Future<T> begin(Callable<T> task) {
        return threads.submit(task);
    }

    @Test
    void oneProcessInAllPodsHoldsAKey() throws Exception {
        AtomicInteger working = new AtomicInteger();
        List<Long> tokens = new CopyOnWriteArrayList<>();
        List<Future<Boolean>> calls = new ArrayList<>();
        for (int i = 0; i < 20; i++) {
            Holdfast pod = i % 2 == 0 ? one() : other();
            calls.add(begin(() -> pod.withKey("orders", "order-7", LONG, lease -> {
                assertThat(working.incrementAndGet()).isOne();
                tokens.add(lease.fencingToken());
                Thread.sleep(5);
                working.decrementAndGet();
            })));
        }

        for (Future<Boolean> call : calls) {
            assertThat(call.get()).isTrue();
        }
        assertThat(tokens).hasSize(20).isSorted().doesNotHaveDuplicates();
    }

    @Test
    void refusesAKeyThatAnotherPodHolds() throws Exception {
        one().withKey("orders", "order 8/ä", Duration.ZERO, lease -> {
            assertThat(other().withKey("orders", "order 8/ä", Duration.ZERO, second -> {}))
                    .isFalse();
            assertThat(other().withKey("orders", "order-9", Duration.ZERO, second -> {}))
                    .isTrue();
        });
    }

    @Test
    void releaseGivesTheKeyToACallWithoutAWaitButNotToOneThatTries() throws Exception {
        Lease held = one().tryAcquire("orders", "order-15").orElseThrow();
        assertThat(other().tryWithKey("orders", "order-15", lease -> {})).isFalse();
        assertThat(other().tryAcquire("orders", "order-15", Duration.ZERO)).isEmpty();
        assertThat(other().tryAcquire("orders", "order-15", Duration.ofMillis(10)))
                .isEmpty();
        held.close();

        Lease again = one().tryAcquire("orders", "order-15").orElseThrow();
        Future<Boolean> watching = begin(() -> other().withKey("orders", "order-15", Duration.ZERO, lease -> {}));
        Thread.sleep(200);
        again.close();

        assertThat(watching.get()).isTrue();
    }

    @Test
    void anyTextIsAKeyOfItsOwn() throws Exception {
        String path = "/data/" + "folder/".repeat(1000);
        List<String> keys = List.of(
                "a/b",
                "a%2Fb",
                "/",
                "a/",
                "a//b",
                ".",
                "..",
                " ",
                "a+b",
                "a b",
                "a?b#c",
                "\n",
                "acquire",
                path + 1,
                path + 2,
                "k".repeat(256),
                "k".repeat(257),
                "ä".repeat(42),
                "ä".repeat(43));
        List<Lease> held = new ArrayList<>();
        try {
            for (String key : keys) {
                held.add(one().acquire("orders", key, LONG).orElseThrow());
            }

            assertThat(held).extracting(Lease::fence).doesNotHaveDuplicates();
            for (String key : keys) {
                assertThat(other().acquire("orders", key, Duration.ofMillis(1)))
                        .as(key)
                        .isEmpty();
            }
        } finally {
            held.forEach(Lease::close);
        }
        assertThat(one().once("orders", path, LONG, lease -> {})).isTrue();
        assertThat(other().once("orders", path, LONG, lease -> {})).isFalse();
    }

    @Test
    void refusesEmptyNamesInWords() {
        assertThatThrownBy(() -> one().withKey("orders", "", LONG, lease -> {}))
                .isInstanceOf(HoldfastException.class)
                .hasMessageStartingWith("the key is empty");
        assertThatThrownBy(() -> one().once("orders", "", LONG, lease -> {}))
                .hasMessageStartingWith("the key is empty");
        assertThatThrownBy(() -> one().acquire("", "order-7", LONG))
                .hasMessageStartingWith("the name of the lock is empty");
        assertThatThrownBy(() -> one().leader("").run(lease -> {}))
                .hasMessageStartingWith("the name of the lock is empty");
    }

    @Test
    void exceptionReleasesTheKey() throws Exception {
        assertThatThrownBy(() -> one().withKey("orders", "order-10", LONG, lease -> {
                    throw new IOException("the printer is on fire");
                }))
                .isInstanceOf(IOException.class);

        assertThat(other().withKey("orders", "order-10", Duration.ZERO, lease -> {}))
                .isTrue();
    }

    @Test
    void interruptedThreadReleasesTheKey() throws Exception {
        CountDownLatch working = new CountDownLatch(1);
        Future<Boolean> interrupted = begin(() -> one().withKey("orders", "order-11", LONG, lease -> {
            working.countDown();
            try {
                Thread.sleep(LONG);
            } finally {
                Thread.currentThread().interrupt(); // Code that cannot rethrow the exception does this.
            }
        }));
        working.await();
        interrupted.cancel(true);

        assertThat(other().withKey("orders", "order-11", Duration.ofSeconds(1), lease -> {}))
                .isTrue();
    }

    @Test
    void interruptedWaiterDoesNotAcquireTheKey() throws Exception {
        try (Lease held = one().acquire("orders", "order-12", LONG).orElseThrow()) {
            Future<Boolean> waiting = begin(() -> other().withKey("orders", "order-12", LONG, lease -> {}));
            Thread.sleep(200);
            waiting.cancel(true);
            // If the key is released at this moment, the sidecar can give it to a waiter that does not read the answer.
            Thread.sleep(200);
            assertThat(held.isHeld()).isTrue();
        }

        assertThat(one().withKey("orders", "order-12", Duration.ofSeconds(1), lease -> {}))
                .isTrue();
    }

    @Test
    void closedClientLetsWorkWithKeysFinish() throws Exception {
        Holdfast closing = another();

        assertThat(closing.once("orders", "order-13", Duration.ofMinutes(1), lease -> {
                    closing.withKeys("orders", List.of("left", "right"), LONG, leases -> {
                        closing.close();
                        assertThat(leases.values()).allMatch(Lease::isHeld);
                    });
                    assertThat(closing.withKey("orders", "nested", LONG, nested -> {}))
                            .isTrue();
                    assertThatThrownBy(begin(() -> closing.tryAcquire("orders", "new"))::get)
                            .hasMessageContaining("this client was closed");
                    assertThat(lease.isHeld()).isTrue();
                    assertThat(Thread.currentThread().isInterrupted()).isFalse();
                }))
                .isTrue();

        assertThat(other().once("orders", "order-13", LONG, lease -> {})).isFalse();
        assertThatThrownBy(() -> closing.tryAcquire("orders", "new")).hasMessageContaining("this client was closed");
    }

    @Test
    void closedClientEndsItsWaitingCalls() throws Exception {
        Holdfast closing = another();
        try (Lease held = other().acquire("orders", "order-16", LONG).orElseThrow()) {
            CompletableFuture<Thread> waiter = new CompletableFuture<>();
            Future<Boolean> waiting = begin(() -> {
                waiter.complete(Thread.currentThread());
                return closing.withKey("orders", "order-16", Duration.ofHours(1), lease -> {});
            });
            await().until(() -> waiter.get().getState() == Thread.State.TIMED_WAITING);

            closing.close();

            assertThatThrownBy(waiting::get)
                    .hasMessageContainingAll("this client was closed", "key \"order-16\" of lock \"orders\"");
            assertThat(held.isHeld()).isTrue();
        }
        assertThat(one().withKey("orders", "order-16", LONG, lease -> {})).isTrue();
    }

    @Test
    void onlyACallInsideTheWorkOfItsKeyIsRefusedAsNested() throws Exception {
        one().withKey("orders", "order\n17", LONG, lease -> {
            assertThatThrownBy(() -> one().acquire("orders", "order\n17", LONG))
                    .isInstanceOf(IllegalStateException.class)
                    .hasMessageContainingAll("nested", "\"order\\n17\"");
            assertThat(begin(() -> one().tryAcquire("orders", "order\n17")).get())
                    .isEmpty();
        });

        Lease passedOn = one().acquire("orders", "order-18", LONG).orElseThrow();
        assertThat(one().tryWithKey("orders", "order-18", lease -> {})).isFalse();
        passedOn.close();
    }

    @Test
    void refusesTooManyKeys() {
        List<String> keys =
                IntStream.range(0, 100_000).mapToObj(Integer::toString).toList();

        assertThatThrownBy(() -> one().withKeys("orders", keys, LONG, leases -> {}))
                .hasMessageContaining("100000 keys; allowed: 1 to 16");
    }

    @Test
    void onceRunsTheWorkInOnlyOnePod() throws Exception {
        AtomicInteger runs = new AtomicInteger();
        List<Future<Boolean>> calls = new ArrayList<>();
        for (int i = 0; i < 6; i++) {
            Holdfast pod = i % 2 == 0 ? one() : other();
            calls.add(begin(() -> pod.once("orders", "migrate-v42", Duration.ofMinutes(1), lease -> {
                runs.incrementAndGet();
                Thread.sleep(300);
            })));
        }

        int ran = 0;
        for (Future<Boolean> call : calls) {
            ran += call.get() ? 1 : 0;
            assertThat(runs).as("runs when a call returns").hasValue(1);
        }
        assertThat(ran).isOne();
        assertThat(one().once("orders", "migrate-v42", Duration.ofMinutes(1), lease -> runs.incrementAndGet()))
                .isFalse();
        assertThat(runs).hasValue(1);
    }

    @Test
    void onceRunsTheWorkAgainAfterAFailure() throws Exception {
        assertThatThrownBy(() -> one().once("orders", "migrate-v43", Duration.ofMinutes(1), lease -> {
                    throw new IOException("no space left");
                }))
                .isInstanceOf(IOException.class);

        assertThat(other().once("orders", "migrate-v43", Duration.ofMinutes(1), lease -> {}))
                .isTrue();
    }

    @Test
    void nextPodLeadsWhenTheWorkOfTheLeaderHasEnded() throws Exception {
        List<String> events = new CopyOnWriteArrayList<>();
        List<Long> tokens = new CopyOnWriteArrayList<>();
        CountDownLatch terms = new CountDownLatch(3);
        for (Holdfast pod : List.of(one(), other())) {
            begin(() -> {
                pod.leader("reports").run(leadership -> {
                    tokens.add(leadership.fencingToken());
                    events.add("begin");
                    terms.countDown();
                    try {
                        Thread.sleep(LONG);
                    } finally {
                        events.add("end");
                    }
                });
                return "never";
            });
        }
        for (long left = 3; left > 0; left--) {
            while (terms.getCount() >= left) {
                Thread.sleep(1);
            }
            if (left > 1) {
                handOver("reports");
            }
        }

        assertThat(events).startsWith("begin", "end", "begin", "end", "begin").hasSize(5);
        assertThat(tokens).isSorted().doesNotHaveDuplicates();
    }

    @Test
    void nextPodLeadsWhenTheWorkReturns() throws Exception {
        AtomicInteger working = new AtomicInteger();
        List<Future<Object>> pods = new ArrayList<>();
        for (Holdfast pod : List.of(one(), other())) {
            pods.add(begin(() -> {
                pod.leader("reports").run(leadership -> {
                    assertThat(working.incrementAndGet()).isOne();
                    assertThatThrownBy(() -> pod.leader("reports").run(second -> {}))
                            .isInstanceOf(IllegalStateException.class);
                    working.decrementAndGet();
                });
                return "done";
            }));
        }

        for (Future<Object> pod : pods) {
            assertThat(pod.get()).isEqualTo("done");
        }
    }

    @Test
    void keepForDoesNotDelayTheNextLeader() throws Exception {
        List<Future<Boolean>> pods = new ArrayList<>();
        for (Holdfast pod : List.of(one(), other())) {
            pods.add(begin(() -> {
                pod.leader("reports").run(leadership -> leadership.release(Duration.ofHours(1)));
                return true;
            }));
        }

        for (Future<Boolean> pod : pods) {
            assertThat(pod.get()).isTrue();
        }
    }

    @Test
    void refusesAnInvalidKeepForAndStillReleasesTheKey() throws Exception {
        try (Lease lease = one().acquire("orders", "order-14", LONG).orElseThrow()) {
            assertThatThrownBy(() -> lease.release(Duration.ofMillis(500)))
                    .isInstanceOf(IllegalArgumentException.class)
                    .hasMessageContaining("one second to 24 hours");
        }

        assertThat(other().withKey("orders", "order-14", Duration.ofSeconds(1), lease -> {}))
                .isTrue();
    }

    @Test
    void severalKeysAreHeldTogetherOrNotAtAll() throws Exception {
        List<Lease> seen = new ArrayList<>();

        boolean hasRun = one().withKeys("orders", List.of("to", "from", "to"), Duration.ofSeconds(20), leases -> {
            seen.addAll(leases.values());
            assertThat(seen)
                    .allMatch(Lease::isHeld)
                    .extracting(Lease::fence)
                    .containsExactly("orders/to", "orders/from");
            assertThat(other().withKeys("orders", List.of("bank", "to"), Duration.ofMillis(50), none -> {}))
                    .isFalse();
        });

        assertThat(hasRun).isTrue();
        assertThat(seen).noneMatch(Lease::isHeld);
        assertThat(other().withKeys(
                                "orders",
                                List.of("bank", "from", "to"),
                                Duration.ofSeconds(5),
                                leases -> assertThat(leases)
                                        .hasEntrySatisfying(
                                                "to",
                                                next -> assertThat(next.fencingToken())
                                                        .isGreaterThan(
                                                                seen.get(0).fencingToken()))))
                .isTrue();
    }
}

package dev.holdfast.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.holdfast.kit.HttpCalls;
import dev.holdfast.redlock.internal.redis.RedisCluster;
import dev.holdfast.sidecar.faults.SidecarProcess;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Breaks the sidecar while its application works. The work must end before the next holder starts. */
@Tag("slice-clients")
@Timeout(60)
class FaultsTest {

    private static final Duration LEASE = Duration.ofSeconds(2);
    private static final Duration LONG = Duration.ofSeconds(30);

    private final ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor();
    private RedisCluster cluster;
    private SidecarProcess a;
    private SidecarProcess b;
    private Holdfast one;
    private Holdfast other;

    @BeforeEach
    void start() throws Exception {
        cluster = new RedisCluster(3, LONG);
        a = sidecar("pod-a", LEASE, Map.of());
        b = sidecar("pod-b", LEASE, Map.of());
        // In a pod, the application also starts only when its sidecar responds.
        await().atMost(LONG).until(() -> a.state().isPresent() && b.state().isPresent());
        one = Holdfast.connect(URI.create(a.baseUrl()));
        other = Holdfast.connect(URI.create(b.baseUrl()));
    }

    private SidecarProcess sidecar(String pod, Duration lease, Map<String, String> environment) throws Exception {
        return new SidecarProcess(
                pod, "reports", lease, cluster.set(), cluster.set().nodes(), environment, List.of());
    }

    @AfterEach
    void stop() {
        threads.shutdownNow();
        one.close();
        other.close();
        a.close();
        b.close();
        cluster.close();
    }

    @Test
    void closedClientRenewsItsKeysUntilTheyAreReleased() throws Exception {
        Lease task = one.acquire("orders", "task", LONG).orElseThrow();
        CountDownLatch working = new CountDownLatch(1);
        CompletableFuture<Boolean> mayEnd = new CompletableFuture<>();
        threads.submit(() -> one.withKey("orders", "stopping", LONG, lease -> {
            working.countDown();
            mayEnd.join();
        }));
        working.await();

        one.close();
        System.gc();

        assertThat(other.acquire("orders", "task", LEASE.multipliedBy(2))).isEmpty();
        assertThat(other.tryAcquire("orders", "stopping")).isEmpty();
        assertThat(task.isHeld()).isTrue();
        task.close();
        mayEnd.complete(true);
        assertThat(other.tryAcquire("orders", "task")).isPresent();
        assertThat(other.acquire("orders", "stopping", LONG)).isPresent();
    }

    /** More calls than the client sends at once, so that some wait for the takeover in its queues. */
    @Test
    void callsWithAShortWaitTakeOverFromAnOverdueHolder() throws Exception {
        Lease dead = one.acquire("orders", "order-7", LONG).orElseThrow();
        a.kill();
        await().atMost(LONG).until(() -> dead.remainingValidity().isZero());
        // The entry in Redis outlasts that validity by one renewal interval at most. The proof takes a whole lease.
        Callable<Boolean> call = () -> other.withKey("orders", "order-7", LEASE.dividedBy(2), _ -> {});

        int runs = 0;
        for (Future<Boolean> result : threads.invokeAll(Collections.nCopies(12, call))) {
            runs += result.get() ? 1 : 0;
        }

        assertThat(runs).isPositive();
    }

    @Test
    void revocationInterruptsTheWorkAndIsNamedInItsError() {
        assertThatThrownBy(() -> one.withKey("orders", "a+b", LONG, lease -> {
                    String body = "{\"key\":\"a+b\",\"fencingToken\":" + lease.fencingToken() + "}";
                    assertThat(HttpCalls.send("POST", a.baseUrl() + "/v1/locks/orders/revoke", body)
                                    .statusCode())
                            .isEqualTo(200);
                    Thread.sleep(LONG);
                }))
                .isInstanceOf(LeaseLostException.class)
                .hasMessageContainingAll("key \"a+b\" of lock \"orders\"", "was revoked");
    }

    /** A frozen sidecar leaves the client with its own clock, and a terminated one tells it. */
    static List<String> signals() {
        return List.of("STOP", "KILL", "TERM");
    }

    @ParameterizedTest
    @MethodSource("signals")
    void workOnAKeyEndsBeforeTheNextHolderStarts(String signal) throws Exception {
        CountDownLatch working = new CountDownLatch(1);
        Future<Long> ended = threads.submit(() -> {
            long[] end = new long[1];
            assertThatThrownBy(() -> one.withKey("orders", "order-7", LONG, lease -> {
                        working.countDown();
                        try {
                            Thread.sleep(LONG);
                        } finally {
                            end[0] = System.nanoTime();
                        }
                    }))
                    .isInstanceOf(LeaseLostException.class)
                    .hasCauseInstanceOf(InterruptedException.class);
            assertThat(Thread.currentThread().isInterrupted()).isFalse();
            return end[0];
        });
        working.await();

        a.signal(signal);

        long[] begun = new long[1];
        assertThat(other.withKey("orders", "order-7", LONG, lease -> begun[0] = System.nanoTime()))
                .isTrue();
        assertThat(begun[0] - ended.get()).isPositive();
    }

    @ParameterizedTest
    @MethodSource("signals")
    void workOfTheLeaderEndsBeforeTheNextLeaderStarts(String signal) throws Exception {
        BlockingQueue<Term> terms = new LinkedBlockingQueue<>();
        for (Holdfast pod : List.of(one, other)) {
            threads.submit(() -> {
                pod.leader("reports").run(leadership -> {
                    Term term = new Term(pod, System.nanoTime(), new CompletableFuture<>());
                    terms.add(term);
                    try {
                        Thread.sleep(LONG);
                    } finally {
                        term.end().complete(System.nanoTime());
                    }
                });
                return "never";
            });
        }
        Term first = terms.take();

        (first.pod() == one ? a : b).signal(signal);

        Term next = terms.take();
        assertThat(next.pod()).isNotSameAs(first.pod());
        assertThat(next.begin() - first.end().get()).isPositive();
    }

    private record Term(Holdfast pod, long begin, CompletableFuture<Long> end) {}

    @Test
    void waitingForTheKeyDoesNotShortenItsLease() throws Exception {
        a.kill();
        b.kill();
        // A lease of two seconds could expire on a busy machine.
        Duration length = Duration.ofSeconds(6);
        CountDownLatch working = new CountDownLatch(1);
        try (SidecarProcess c = sidecar("pod-c", length, Map.of());
                SidecarProcess d = sidecar("pod-d", length, Map.of());
                Holdfast third = Holdfast.connect(URI.create(c.baseUrl()));
                Holdfast fourth = Holdfast.connect(URI.create(d.baseUrl()))) {
            Future<Boolean> first = threads.submit(() -> third.withKey("orders", "order-9", LONG, lease -> {
                working.countDown();
                Thread.sleep(length.multipliedBy(2));
            }));
            working.await();

            assertThat(fourth.withKey("orders", "order-9", LONG, lease -> Thread.sleep(length.multipliedBy(2))))
                    .isTrue();
            assertThat(first.get()).isTrue();
        }
    }

    /** If the client gave up during the delay, its next call would begin the delay again. */
    @Test
    void waitsForLockDelayEvenIfItsOwnWaitIsShorter(@TempDir Path config) throws Exception {
        b.kill();
        Path locks = Files.createDirectory(config.resolve("locks"));
        Files.writeString(
                locks.resolve("orders.json"),
                SidecarProcess.config(
                                "orders",
                                "Mutex",
                                LEASE,
                                cluster.set(),
                                cluster.set().nodes())
                        .put("lockDelay", "15s")
                        .encode());
        assertThat(one.acquire("orders", "order-10", LONG)).isPresent();
        try (SidecarProcess c = sidecar("pod-c", LEASE, Map.of("HOLDFAST_CONFIG", config.toString()));
                Holdfast third = Holdfast.connect(URI.create(c.baseUrl()))) {
            third.withKey("orders", "order-11", LONG, lease -> {});
            a.kill();

            assertThat(third.withKey("orders", "order-10", Duration.ofSeconds(10), lease -> {}))
                    .isTrue();
        }
    }

    @Test
    void errorNamesTheLostNodes() throws Exception {
        assertThatThrownBy(() -> one.withKey("orders", "order-7", LONG, lease -> {
                    cluster.server(0).kill();
                    cluster.server(1).kill();
                    Thread.sleep(LONG);
                }))
                .isInstanceOf(LeaseLostException.class)
                .hasMessageContaining("Redis nodes");
    }

    @Test
    void waitsForARestartingSidecar() throws Exception {
        one.withKey("orders", "order-8", LONG, lease -> {});
        a.kill();
        Future<Boolean> waiting = threads.submit(() -> one.withKey("orders", "order-8", LONG, lease -> {}));
        Thread.sleep(500);
        String port = Integer.toString(URI.create(a.baseUrl()).getPort());
        try (SidecarProcess again = sidecar("pod-a", LEASE, Map.of("HOLDFAST_PORT", port))) {
            assertThat(waiting.get()).as(again.log()).isTrue();
        }
    }

    @Test
    void workGoesOnAndIsRecordedAsDoneWhileTheSidecarRestarts(@TempDir Path state) throws Exception {
        a.kill();
        b.kill();
        Duration length = Duration.ofSeconds(15);
        try (SidecarProcess c = sidecar("pod-c", length, Map.of("HOLDFAST_STATE", state.toString()));
                Holdfast third = Holdfast.connect(URI.create(c.baseUrl()))) {
            AtomicInteger terms = new AtomicInteger();
            third.leader("reports").run(leadership -> {
                assertThat(terms.incrementAndGet()).isOne();
                // Not earlier, because a request that waits for the first start uses up a part of its validity.
                Lease key = third.acquire("orders", "order-12", LONG).orElseThrow();
                assertThat(third.once("orders", "migrate", LONG, lease -> {
                            c.kill();
                            c.restart(); // It does not listen yet when the client releases the key.
                        }))
                        .isTrue();
                assertThat(c.apiGet("/v1/locks/orders/keys/migrate").body()).containsPattern("\"keptForMs\":[1-9]");

                // Only an answer of the new process moves these deadlines.
                for (Lease lease : List.of(leadership, key)) {
                    long later = deadline(lease) + Duration.ofMillis(100).toNanos();
                    await().atMost(LONG).until(() -> !lease.isHeld() || deadline(lease) - later > 0);
                    assertThat(lease.isHeld())
                            .as("%s; log:%n%s", lease, c.log())
                            .isTrue();
                }
            });
        }
    }

    private static long deadline(Lease lease) {
        return System.nanoTime() + lease.validFor().toNanos();
    }

    @Test
    void explainsMistakes() {
        assertThatThrownBy(() -> one.withKey("parcels", "1", Duration.ZERO, lease -> {}))
                .isInstanceOf(HoldfastException.class)
                .hasMessageContaining("parcels")
                .hasMessageContaining("orders");
        assertThatThrownBy(() -> one.leader("orders").run(lease -> {})).isInstanceOf(HoldfastException.class);
        assertThatThrownBy(() -> Holdfast.connect(URI.create("http://127.0.0.1:9"))
                        .withKey("orders", "1", Duration.ZERO, lease -> {}))
                .isInstanceOf(HoldfastException.class)
                .hasMessageContaining("holdfast.dev/inject");
    }
}

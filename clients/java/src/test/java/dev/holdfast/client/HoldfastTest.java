package dev.holdfast.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import com.sun.net.httpserver.HttpServer;
import dev.holdfast.client.Sidecar.Ending;
import dev.holdfast.client.Sidecar.Response;
import dev.holdfast.client.Sidecar.Response.Held;
import dev.holdfast.client.Sidecar.Response.NotHeld;
import dev.holdfast.client.Sidecar.WaitOptions;
import java.io.IOException;
import java.io.OutputStream;
import java.lang.ref.WeakReference;
import java.lang.reflect.Proxy;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests what the client does when several things happen at once. */
@Timeout(60)
class HoldfastTest {

    private static final Duration LONG = Duration.ofSeconds(30);

    private final InMemoryLocks locks = new InMemoryLocks();
    private final Holdfast one = locks.pod();

    @Test
    void interruptedCallerReleasesAKeyThatItHasJustAcquired() throws Exception {
        Held key = new Held("id", 1, 0, Duration.ZERO, LONG, false);
        List<Object> released = new ArrayList<>();
        Holdfast holdfast = client((method, arguments) -> {
            if (method.equals("release")) {
                released.add(arguments[1]);
                return new CompletableFuture<>();
            }
            Thread.currentThread().interrupt();
            return new CompletableFuture<>() {
                @Override
                public boolean cancel(boolean mayInterrupt) {
                    return !complete(key); // The answer comes first.
                }
            };
        });

        assertThatThrownBy(() -> holdfast.acquire("orders", "order-7", LONG)).isInstanceOf(InterruptedException.class);

        assertThat(released).containsExactly(key);
    }

    @Test
    void callWithATimeoutRetriesOnlyForThatLong() {
        AtomicInteger requests = new AtomicInteger();
        Holdfast holdfast = client((_, _) -> {
            requests.incrementAndGet();
            return CompletableFuture.failedFuture(new IOException("no sidecar"));
        });

        assertThatThrownBy(() -> holdfast.tryAcquire("orders", "order-7", Duration.ofMillis(300)))
                .hasMessage("no sidecar (key \"order-7\" of lock \"orders\")");

        assertThat(requests).hasValueLessThanOrEqualTo(3);
    }

    /** The sidecar responds only after lockDelay. A cancelled request would leave that delay to the next one. */
    @Test
    void callWithATimeoutEndsBeforeALateResponseAndReleasesItsKey() throws Exception {
        CompletableFuture<Response> delayed = new CompletableFuture<>();
        List<Object> released = new ArrayList<>();
        Holdfast holdfast = client((method, arguments) -> {
            if (method.equals("release")) {
                released.add(arguments[1]);
            }
            return method.equals("acquire") ? delayed : CompletableFuture.completedFuture(new NotHeld("", false));
        });

        assertThat(holdfast.tryAcquire("orders", "order-7", Duration.ofMillis(1)))
                .isEmpty();

        Held key = new Held("id", 1, 0, Duration.ZERO, LONG, false);
        delayed.complete(key);
        assertThat(released).containsExactly(key);
    }

    @Test
    void closedClientLeavesNoThreads() throws Exception {
        Set<Thread> before = Thread.getAllStackTraces().keySet();
        Holdfast holdfast = Holdfast.connect();
        Set<Thread> started = new HashSet<>(Thread.getAllStackTraces().keySet());
        started.removeIf(thread -> before.contains(thread) || !thread.getName().startsWith("HttpClient"));
        assertThat(started).isNotEmpty();

        holdfast.close();

        while (started.stream().anyMatch(Thread::isAlive)) {
            System.gc();
            Thread.sleep(200);
        }
        assertThat(holdfast.isClosed()).as("it is still reachable").isTrue();
    }

    /** The HTTP client may be reading the answer when the caller is interrupted. */
    @Test
    void answerThatComesTooLateReleasesItsKey() throws Exception {
        BlockingQueue<String> requests = new LinkedBlockingQueue<>();
        CompletableFuture<Void> isLate = new CompletableFuture<>();
        HttpServer server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
        server.createContext("/", exchange -> {
            requests.add(exchange.getRequestMethod() + ' ' + exchange.getRequestURI());
            isLate.join();
            exchange.sendResponseHeaders(200, 0);
            try (OutputStream body = exchange.getResponseBody()) {
                body.write("{\"leaseId\":\"id\",\"fencingToken\":1}".getBytes(StandardCharsets.UTF_8));
            }
        });
        server.start();
        try {
            URI address = URI.create("http://127.0.0.1:" + server.getAddress().getPort());
            CompletableFuture<Response> answer =
                    new HttpSidecar(address).acquire("orders", "order-7", WaitOptions.atMost(LONG));
            answer.completeExceptionally(new InterruptedException());
            isLate.complete(null);

            assertThat(requests.take()).startsWith("POST ");
            assertThat(requests.take()).isEqualTo("DELETE /v1/leases/id");
        } finally {
            server.stop(0);
        }
    }

    @ParameterizedTest
    @CsvSource({"NoSuchPath, any words, too old", "LockHasShards, any words, holdfast.shards(lock)"})
    void adviceFollowsTheErrorCode(String code, String detail, String advice) throws IOException {
        HttpServer server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
        server.createContext("/", exchange -> {
            exchange.sendResponseHeaders(404, 0);
            try (OutputStream body = exchange.getResponseBody()) {
                body.write("{\"code\":\"%s\",\"detail\":\"%s\"}"
                        .formatted(code, detail)
                        .getBytes(StandardCharsets.UTF_8));
            }
        });
        server.start();
        try {
            URI address = URI.create("http://127.0.0.1:" + server.getAddress().getPort());

            assertThatThrownBy(new HttpSidecar(address).acquire("orders", "order-7", WaitOptions.atMost(LONG))::join)
                    .hasMessageContaining(advice);
        } finally {
            server.stop(0);
        }
    }

    @Test
    void keyThatIsGrantedAfterTheCloseIsReleased() {
        Held key = new Held("id", 1, 0, Duration.ZERO, LONG, false);
        List<Object> released = new ArrayList<>();
        CompletableFuture<Holdfast> closing = new CompletableFuture<>();
        closing.complete(client((method, arguments) -> {
            if (method.equals("acquire")) {
                closing.join().close();
            } else if (method.equals("release")) {
                released.add(arguments[1]);
            }
            return CompletableFuture.completedFuture(key);
        }));

        assertThatThrownBy(() -> closing.join().acquire("orders", "order-7", LONG))
                .hasMessageContaining("this client was closed");

        assertThat(released).containsExactly(key);
    }

    @Test
    void nestedCallIsRefusedOnALockWithSeveralHolders() {
        Holdfast holdfast = client((_, _) -> CompletableFuture.completedFuture(
                new Held("id", 1, 1, Duration.ZERO, LONG, false, true, Map.of(), Ending.NONE)));

        assertThatThrownBy(
                        () -> holdfast.withKey("pairs", "k", LONG, _ -> holdfast.withKey("pairs", "k", LONG, _ -> {})))
                .isInstanceOf(IllegalStateException.class);
    }

    @Test
    void laterRequestsOfACallReportTheTimeSinceItsFirst() throws Exception {
        List<Duration> waited = new ArrayList<>();
        long[] nowNanos = {System.nanoTime()};
        Holdfast holdfast = new Holdfast(
                sidecar(
                        (_, arguments) -> {
                            WaitOptions options = (WaitOptions) arguments[2];
                            waited.add(options.waited());
                            nowNanos[0] += options.maxWait().toNanos();
                            return CompletableFuture.completedFuture(new NotHeld("another pod holds it", false));
                        },
                        _ -> {}),
                new TimeSource() {
                    @Override
                    public long nanoTime() {
                        return nowNanos[0];
                    }
                });

        assertThat(holdfast.acquire("orders", "order-7", Duration.ofMinutes(12)))
                .isEmpty();

        assertThat(waited).containsExactly(Duration.ZERO, Duration.ofMinutes(5), Duration.ofMinutes(10));
    }

    /** The last renewal has the first ending, and the refusal of the next one has the second. */
    @ParameterizedTest
    @CsvSource({
        "MAX_HOLD, NONE, maxHold",
        "REVOKED, OTHER, revoked",
        "NONE, REVOKED, revoked",
        "MAX_HOLD, OTHER, any words"
    })
    void lostLeaseSaysWhatHasEndedIt(Ending announced, Ending reported, String expected) {
        AtomicInteger renewals = new AtomicInteger();
        AtomicReference<Runnable> renew = new AtomicReference<>(() -> {});
        Holdfast holdfast = client(
                (method, _) -> CompletableFuture.completedFuture(
                        method.equals("renew") && renewals.incrementAndGet() > 1
                                ? new NotHeld("any words", false, reported)
                                : new Held(
                                        "id",
                                        1,
                                        0,
                                        Duration.ZERO,
                                        LONG,
                                        false,
                                        false,
                                        Map.of(),
                                        method.equals("renew") ? announced : Ending.NONE)),
                renew::set);

        assertThatThrownBy(() -> holdfast.withKey("orders", "order-7", LONG, _ -> {
                    renew.get().run();
                    renew.get().run();
                }))
                .isInstanceOf(LeaseLostException.class)
                .hasMessageContainingAll("key \"order-7\" of lock \"orders\"", expected);
    }

    @Test
    void lostLeaseThatIsNeverClosedDoesNotLeak() throws Exception {
        Holdfast holdfast = client((method, _) -> CompletableFuture.completedFuture(
                method.equals("acquire")
                        ? new Held("id", 1, 0, Duration.ZERO, Duration.ofSeconds(1), false)
                        : new NotHeld("lost", false)));
        WeakReference<Lease> lease =
                new WeakReference<>(holdfast.acquire("orders", "order-7", LONG).orElseThrow());

        await().atMost(LONG).until(() -> {
            System.gc();
            return lease.get() == null;
        });

        assertThat(holdfast.holds("orders", "order-7")).isFalse();
    }

    @Test
    void leaderThrowsWhenItsWorkLosesAKey() {
        AtomicInteger runs = new AtomicInteger();

        assertThatThrownBy(() -> one.leader("reports").run(leadership -> {
                    if (runs.getAndIncrement() == 0) {
                        one.withKey("orders", "order-7", LONG, lease -> {
                            locks.handOver("orders");
                            Thread.sleep(LONG);
                        });
                    }
                }))
                .isInstanceOf(LeaseLostException.class)
                .hasMessageContaining("key \"order-7\" of lock \"orders\"");
    }

    @Test
    void retriesDoNotProlongTheWait() throws Exception {
        List<Duration> waits = new ArrayList<>();
        Holdfast holdfast = client((method, arguments) -> {
            waits.add(((WaitOptions) arguments[2]).maxWait());
            return waits.size() < 3
                    ? CompletableFuture.failedFuture(new IOException("connection refused"))
                    : CompletableFuture.completedFuture(new NotHeld("another pod holds it", false));
        });

        assertThat(holdfast.acquire("orders", "order-7", Duration.ofMillis(300)))
                .isEmpty();

        assertThat(waits).hasSize(3).last().isEqualTo(Duration.ZERO);
    }

    /** The sidecar may have acquired the key before it died, and then it resumes that key. */
    @Test
    void retriesOfOneCallShareTheirRequestId() throws Exception {
        List<String> ids = new ArrayList<>();
        Holdfast holdfast = client((method, arguments) -> {
            ids.add(((WaitOptions) arguments[2]).requestId());
            return ids.size() == 1
                    ? CompletableFuture.failedFuture(new IOException("connection reset"))
                    : CompletableFuture.completedFuture(new NotHeld("another pod holds it", false));
        });

        holdfast.acquire("orders", "order-7", Duration.ZERO);
        holdfast.acquire("orders", "order-7", Duration.ZERO);

        assertThat(ids).hasSize(3).doesNotContain("");
        assertThat(ids.get(1)).isEqualTo(ids.get(0)).isNotEqualTo(ids.get(2));
    }

    /** The first answer is short if the application restarts while too few nodes renew its lease. */
    @Test
    void shortFirstPromiseDoesNotShortenTheNextPeriods() throws Exception {
        AtomicInteger renewals = new AtomicInteger();
        Holdfast holdfast = client((method, arguments) -> {
            Duration validFor = method.equals("renew") ? LONG : Duration.ofSeconds(3);
            renewals.addAndGet(method.equals("renew") ? 1 : 0);
            return CompletableFuture.completedFuture(new Held("id", 1, 0, Duration.ZERO, validFor, false));
        });
        try (Lease lease = holdfast.acquire("orders", "order-7", LONG).orElseThrow()) {
            await().until(() -> lease.validFor().compareTo(LONG.dividedBy(2)) > 0);

            assertThat(lease.renewalOrPollInterval(Duration.ZERO)).isGreaterThan(LONG.dividedBy(4));
            assertThat(renewals).hasValue(1);
        }
    }

    /** A process that has just started may need longer than a lease for its first call. */
    @Test
    void answerThatComesAfterItsLeaseIsNoRefusal() throws Exception {
        AtomicInteger late = new AtomicInteger(2);
        Holdfast holdfast = client((method, arguments) -> {
            boolean isLate = method.equals("acquire") && late.getAndDecrement() > 0;
            return CompletableFuture.completedFuture(
                    new Held("id", 1, 0, Duration.ZERO, isLate ? Duration.ZERO : LONG, false));
        });

        assertThat(holdfast.acquire("orders", "order-7", Duration.ZERO)).isPresent();

        late.set(Integer.MAX_VALUE);
        assertThatThrownBy(() -> holdfast.acquire("orders", "order-7", Duration.ZERO))
                .isInstanceOf(HoldfastException.class)
                .hasMessageContaining("raise leaseDuration");
    }

    @Test
    void renewalOnItsWayDoesNotBlameTheSidecar() throws Exception {
        assertThat(reasonOfLoss(2)).contains("Redis nodes");
        assertThat(reasonOfLoss(0)).contains("the sidecar did not answer");
    }

    /** The sidecar answers this many renewals without extending the lease, and the next one not yet. */
    private static String reasonOfLoss(int answered) throws Exception {
        long end = System.nanoTime() + Duration.ofSeconds(3).toNanos();
        AtomicInteger calls = new AtomicInteger();
        AtomicReference<Runnable> onChange = new AtomicReference<>(() -> {});
        Holdfast holdfast = client(
                (method, arguments) -> calls.getAndIncrement() > answered
                        ? new CompletableFuture<>()
                        : CompletableFuture.completedFuture(
                                new Held("id", 1, 0, Duration.ZERO, Duration.ofNanos(end - System.nanoTime()), false)),
                onChange::set);
        try (Lease lease = holdfast.acquire("orders", "order-7", LONG).orElseThrow()) {
            while (calls.get() <= answered && lease.isHeld()) {
                Thread.sleep(10);
            }
            onChange.get().run();
            return lease.lost().toCompletableFuture().get();
        }
    }

    @Test
    void refusesAnAddressThatCanNeverWork() {
        for (String address : List.of("localhost:4040", "localhost", "", "http:/localhost", "tcp://localhost:4040")) {
            assertThatThrownBy(() -> Holdfast.connect(URI.create(address)))
                    .isInstanceOf(IllegalArgumentException.class)
                    .hasMessageContaining("write it as http://");
        }
    }

    private interface Answers {
        CompletableFuture<Response> to(String method, Object[] arguments);
    }

    /** Creates a client whose sidecar gives these answers. */
    private static Holdfast client(Answers answers) {
        return client(answers, onChange -> {});
    }

    /** @param listeners gets what each lease wants to run when the sidecar has an event */
    private static Holdfast client(Answers answers, Consumer<Runnable> listeners) {
        return new Holdfast(sidecar(answers, listeners));
    }

    private static Sidecar sidecar(Answers answers, Consumer<Runnable> listeners) {
        return (Sidecar) Proxy.newProxyInstance(
                Sidecar.class.getClassLoader(), new Class<?>[] {Sidecar.class}, (proxy, method, arguments) -> {
                    if (method.getReturnType() == void.class) {
                        return null;
                    }
                    if (method.getReturnType() != Runnable.class) {
                        return answers.to(method.getName(), arguments);
                    }
                    listeners.accept((Runnable) arguments[2]);
                    return (Runnable) () -> {};
                });
    }
}

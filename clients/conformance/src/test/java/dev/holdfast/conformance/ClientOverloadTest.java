package dev.holdfast.conformance;

import static dev.holdfast.conformance.LanguageClients.LONG_TIMEOUT;
import static java.time.Duration.ZERO;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.conformance.Driver.Call;
import dev.holdfast.conformance.LanguageClients.Language;
import dev.holdfast.redlock.internal.redis.RedisProcess;
import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Too many calls, and calls that have failed, block no other call. */
@Tag("slice-keys")
class ClientOverloadTest extends Scenarios {
    private static final Duration LONGEST = Duration.ofMinutes(5);

    private static List<Call> calls(int count, IntFunction<Call> call) {
        return IntStream.range(0, count).mapToObj(call).toList();
    }

    /** The lease is long, because thousands of threads may keep a client from renewing for seconds. */
    private static Call call(Driver process, String kind, String behavior, Duration wait, String... keys) {
        return process.call(kind, "lasting", behavior, wait, keys);
    }

    private static void assertThatTrySucceeds(Language each) {
        assertThat(call(each.b(), "try", "return", ZERO, each.name()).result()).isEqualTo("ok");
    }

    /** Returns the bodies of pod a's requests that contain this text in their head or body, from now on. */
    private static List<String> requests(Language each, String text) {
        List<String> bodies = new CopyOnWriteArrayList<>();
        each.proxy().requestFilter = (head, body) -> {
            if ((head + body).contains(text)) {
                bodies.add(body);
            }
            return body;
        };
        return bodies;
    }

    @ParameterizedTest
    @ValueSource(strings = {"key", "keys"})
    void waitersForOneKeyBlockNoOtherKey(String kind) {
        bed.run(each -> {
            String hot = each.name() + "-hot";
            Call holder = call(each.b(), "key", "hold", LONG_TIMEOUT, hot);
            holder.await("start", 1);
            List<String> sent = requests(each, hot);

            List<Call> waiters = calls(1200, i -> call(each.a(), kind, "return", LONGEST, hot, each.name() + i));

            assertThat(call(each.a(), "key", "return", ZERO, each.name()).result())
                    .isEqualTo("ok");
            assertThat(sent).hasSizeLessThanOrEqualTo(kind.equals("key") ? 4 : 32);
            assertThat(call(each.a(), "try", "return", ZERO, hot).result()).isEqualTo("held");
            waiters.subList(0, 1150).reversed().forEach(Call::cancel);
            holder.cancel();
            assertThat(waiters.subList(1150, 1200))
                    .allMatch(waiter -> waiter.result().equals("ok"));
        });
    }

    /** Without a limit for all queues, these calls would request 1,024 keys. The languages take turns, because they share the pod. */
    @Test
    void waitersForManyKeysBlockNoOtherKey() {
        Semaphore pod = new Semaphore(1);
        bed.run(each -> {
            pod.acquire();
            try {
                String hot = each.name() + "-hot";
                List<Call> holders = calls(16, i -> call(each.b(), "key", "hold", LONG_TIMEOUT, hot + i));
                holders.forEach(holder -> holder.await("start", 1));
                List<String> sent = requests(each, hot);
                List<Call> waiters =
                        calls(512, i -> call(each.a(), "keys", "return", LONGEST, hot + i % 16, each.name() + i));
                await().atMost(LONG_TIMEOUT)
                        .during(Duration.ofSeconds(1))
                        .until(
                                () -> sent.stream()
                                        .filter(body -> !body.contains("\"0ms\""))
                                        .count(),
                                count -> count >= 16 + 256);

                assertThat(call(each.a(), "key", "return", ZERO, each.name()).result())
                        .isEqualTo("ok");

                holders.forEach(Call::cancel);
                assertThat(waiters).allMatch(waiter -> waiter.result().equals("ok"));
            } finally {
                pod.release();
            }
        });
    }

    @Test
    void waitersForSingleKeysLeavePlacesForGroups() {
        Semaphore pod = new Semaphore(1);
        bed.run(each -> {
            pod.acquire();
            try {
                String hot = each.name() + "-hot";
                List<Call> holders = calls(90, i -> call(each.b(), "key", "hold", LONG_TIMEOUT, hot + i));
                holders.forEach(holder -> holder.await("start", 1));
                List<String> sent = requests(each, hot);
                List<Call> waiters = calls(360, i -> call(each.a(), "key", "return", LONGEST, hot + i % 90));
                String shared = each.name() + "-z";
                await().atMost(LONG_TIMEOUT).during(Duration.ofSeconds(1)).until(() -> sent.size() >= 90 + 192);
                call(each.a(), "keys", "return", LONGEST, hot + 0, shared);
                await().atMost(LONG_TIMEOUT).until(() -> sent.stream().anyMatch(body -> body.contains(shared)));

                assertThat(call(each.a(), "keys", "return", LONGEST, each.name(), shared)
                                .result())
                        .isEqualTo("ok");

                holders.forEach(Call::cancel);
                assertThat(waiters).allMatch(waiter -> waiter.result().equals("ok"));
            } finally {
                pod.release();
            }
        });
    }

    /** Otherwise its four requests would get the key in turn, each for a lease. */
    @ParameterizedTest
    @ValueSource(strings = {"key", "keys"})
    void frozenProcessBlocksAKeyOnlyOnce(String kind) {
        bed.run(each -> {
            Call holder = each.inB("key", "hold", LONG_TIMEOUT, "hot");
            holder.await("start", 1);
            List<Call> frozen = calls(4, _ -> each.inA(kind, "return", LONGEST, "hot"));
            await().atMost(LONG_TIMEOUT).until(() -> waiters(each.lock("key")) == 4);
            int before = expiredLeases(each.lock("key"));

            each.a().signal("STOP");
            try {
                holder.cancel();
                await().atMost(LONG_TIMEOUT).until(() -> waiters(each.lock("key")) == 0);
                assertThat(each.inB("key", "return", LONG_TIMEOUT, "hot").result())
                        .isEqualTo("ok");
                assertThat(expiredLeases(each.lock("key"))).isEqualTo(before + 1);
            } finally {
                each.a().signal("CONT");
            }
            assertThat(frozen).allMatch(call -> call.result().equals("ok"));
        });
    }

    @Test
    void callsWhoseWaitEndsInTheQueueLearnThatTheKeyIsHeld() {
        bed.run(each -> {
            each.inB("key", "hold", LONG_TIMEOUT, "hot").await("start", 1);
            List<String> sent = requests(each, "/hot/");
            calls(4, _ -> each.inA("key", "return", LONGEST, "hot"));
            await().atMost(LONG_TIMEOUT).until(() -> sent.size() == 4);

            for (Duration wait : List.of(ZERO, Duration.ofMillis(500))) {
                assertThat(calls(100, _ -> each.inA("key", "return", wait, "hot")))
                        .allMatch(call -> call.result().equals("held"));
            }
        });
    }

    @Test
    void callWhoseWaitEndsBehindStuckCallsGetsAFreeKey() {
        bed.run(each -> {
            CountDownLatch stuck = new CountDownLatch(4);
            CountDownLatch over = new CountDownLatch(1);
            each.proxy().requestFilter = (head, body) -> {
                if (head.contains("/free/") && stuck.getCount() > 0) {
                    stuck.countDown();
                    over.await();
                }
                return body;
            };
            calls(4, _ -> each.inA("key", "return", LONGEST, "free"));
            stuck.await();

            String result =
                    each.inA("key", "return", Duration.ofMillis(200), "free").result();

            over.countDown();
            assertThat(result).isEqualTo("ok");
        });
    }

    @Test
    void fewRequestsAreInFlightAndThoseThatWaitDelayNoOthers() {
        bed.run(each -> {
            List<Call> holders = calls(66, i -> call(each.b(), "key", "hold", LONG_TIMEOUT, each.name() + i));
            holders.forEach(holder -> holder.await("start", 1));
            List<String> waiting = requests(each, "/acquire");
            List<Call> waiters = calls(66, i -> call(each.a(), "key", "return", LONGEST, each.name() + i));
            await().atMost(LONG_TIMEOUT)
                    .until(() -> waiting.stream()
                                    .filter(body -> !body.contains("\"0ms\""))
                                    .count()
                            == 66);
            AtomicInteger inFlight = new AtomicInteger();
            CountDownLatch over = new CountDownLatch(1);
            each.proxy().requestFilter = (head, body) -> {
                inFlight.addAndGet(head.contains("/acquire") ? 1 : 0);
                over.await();
                return body;
            };

            List<Call> others = calls(200, i -> call(each.a(), "key", "return", LONGEST, each.name() + "-free" + i));

            await().atMost(LONG_TIMEOUT).during(Duration.ofSeconds(1)).until(() -> inFlight.get() == 64);
            over.countDown();
            assertThat(others).allMatch(call -> call.result().equals("ok"));
            holders.forEach(Call::cancel);
            assertThat(waiters).allMatch(call -> call.result().equals("ok"));
        });
    }

    /** The languages take turns, because each needs all keys of the pod. */
    @Test
    @Timeout(400)
    void callsBeyondThePodsLimitWaitAndLeaveRoomForTriesAndFurtherKeys() {
        Semaphore pod = new Semaphore(1);
        bed.run(each -> {
            pod.acquire();
            try {
                List<Call> holders = calls(1000, i -> call(each.b(), "key", "hold", LONGEST, each.name() + i));
                holders.forEach(holder -> holder.await("start", 1));
                holders.subList(900, 1000).forEach(Call::cancel);
                holders.subList(900, 1000).forEach(Call::result);

                // Go may start a burst of goroutines in any order, so each try also separates two groups of calls. That
                // puts the nesting call among the 300 that get a key next, with other calls still queued behind it.
                // More than 1,000 keys stay in demand. Otherwise the queued calls could use the reserved keys too.
                calls(150, i -> call(each.b(), "key", "hold", LONGEST, each.name() + "-ahead" + i));
                assertThatTrySucceeds(each);
                Call nesting = each.b().call("key", "pairs", "finish-0", LONGEST, each.name());
                assertThatTrySucceeds(each);
                calls(350, i -> call(each.b(), "key", "hold", LONGEST, each.name() + "-behind" + i));
                assertThatTrySucceeds(each);

                holders.subList(0, 300).forEach(Call::cancel);
                assertThat(nesting.result()).isEqualTo("ok");
            } finally {
                each.b().cancelAll();
                pod.release();
            }
        });
    }

    /** The test sends the request in the client's place and never hangs up, as if the sidecar noticed that late. */
    @ParameterizedTest
    @ValueSource(strings = {"key", "keys"})
    void cancelledCallNeverWaitsAgain(String kind) {
        bed.run(each -> {
            Call holder = each.inB("key", "hold", LONG_TIMEOUT, "hot");
            holder.await("start", 1);
            CompletableFuture<CompletableFuture<HttpResponse<String>>> original = new CompletableFuture<>();
            List<String> later = new CopyOnWriteArrayList<>();
            CountDownLatch over = new CountDownLatch(1);
            each.proxy().requestFilter = (head, body) -> {
                if (original.isDone()) {
                    later.add(body);
                    return body;
                }
                original.complete(bed.a.send("POST", head.split(" ", -1)[1], body));
                over.await();
                throw new IOException("the client has hung up");
            };
            Call call = each.inA(kind, "return", LONGEST, "hot");
            original.join();
            await().atMost(LONG_TIMEOUT).until(() -> waiters(each.lock("key")) == 1);

            assertThat(call.cancel().result()).isEqualTo("cancelled");

            await().atMost(LONG_TIMEOUT).until(() -> waiters(each.lock("key")) == 0);
            over.countDown();
            assertThat(original.join().join().statusCode()).isEqualTo(503);
            assertThat(later).singleElement().asString().doesNotContainPattern("\"wait\":\"[1-9]");
        });
    }

    @Test
    void callsWaitWhileEarlierOnesAreBeingCancelled() {
        bed.run(each -> {
            List<String> heads = new CopyOnWriteArrayList<>();
            CountDownLatch over = new CountDownLatch(1);
            each.proxy().requestFilter = (head, body) -> {
                if (head.contains("/acquire")) {
                    heads.add(head);
                }
                over.await();
                return body;
            };
            List<Call> cancelled = calls(4, i -> each.inA("key", "return", LONG_TIMEOUT, "cancelled" + i));
            await().atMost(LONG_TIMEOUT).until(() -> heads.size() == 4);
            cancelled.forEach(Call::cancel);
            await().atMost(LONG_TIMEOUT).until(() -> heads.size() == 8);

            Call next = each.inA("key", "return", LONG_TIMEOUT, "next");

            await().during(Duration.ofSeconds(1)).until(() -> heads.size() == 8);
            over.countDown();
            assertThat(next.result()).isEqualTo("ok");
        });
    }

    /** The lease is over for the client when its response comes, but has only just begun for the sidecar. */
    @Test
    void callWhoseRequestWasLateDoesNotTakeItsOwnLeaseForAHolder() {
        bed.run(each -> {
            AtomicBoolean isFirst = new AtomicBoolean(true);
            each.proxy().requestFilter = (head, body) -> {
                if (head.contains("/acquire") && isFirst.getAndSet(false)) {
                    Thread.sleep(LEASE.plusMillis(500));
                }
                return body;
            };

            assertThat(each.inA("keys", "return", ZERO, "late").result()).isEqualTo("ok");
        });
    }

    private int waiters(String lock) throws Exception {
        return metric("holdfast_lock_waiters{lock=\"" + lock + "\"} ");
    }

    private int expiredLeases(String lock) throws Exception {
        return metric("holdfast_lock_leases_ended_total{lock=\"" + lock + "\",reason=\"expired\"} ");
    }

    private int metric(String name) throws Exception {
        return bed.a
                .metrics()
                .lines()
                .filter(line -> line.startsWith(name))
                .mapToInt(line -> (int) Double.parseDouble(line.substring(name.length())))
                .sum();
    }

    /** The freeze outlasts the lease and the connections. Only a request of pod a for these keys would remove them later. */
    @Order(RUN_LAST_ORDER)
    @Test
    void keysThatNobodyHoldsAreFreeAfterAFreezeOfAllNodes() {
        bed.run(each -> {
            Call holder = each.inA("key", "hold", LONG_TIMEOUT, "released");
            holder.await("start", 1);
            bed.injectFaultAndReplacePods(() -> {
                for (int node = 0; node < 3; node++) {
                    bed.nodes.server(node).freeze();
                }
            });
            List<Call> refused = calls(20, _ -> each.inA("key", "return", ZERO, "never-granted"));
            holder.cancel();
            assertThat(refused).allMatch(call -> call.result().equals("unavailable"));
            bed.injectFaultAndReplacePods(() -> {
                for (int node = 0; node < 3; node++) {
                    bed.nodes.server(node).thaw();
                }
            });

            // Pod a reconnects to each node at another time. Until then, pod b must take an entry there for a holder's.
            for (int node = 0; node < 3; node++) {
                RedisProcess server = bed.nodes.server(node);
                await().atMost(LONG_TIMEOUT)
                        .until(() -> server.heldBy("a").stream().noneMatch(entry -> entry.contains(each.lock("key"))));
            }
            for (String key : List.of("released", "never-granted")) {
                String url = each.urlOfB() + "/v1/locks/" + each.lock("key") + "/keys/" + key;
                await().atMost(LONG_TIMEOUT).until(() -> !new JsonObject(send("GET", url)).getBoolean("held", true));
                assertThat(each.inB("keys", "return", ZERO, key).result()).isEqualTo("ok");
            }
        });
    }
}

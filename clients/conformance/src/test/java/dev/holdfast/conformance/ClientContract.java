package dev.holdfast.conformance;

import static dev.holdfast.conformance.LanguageClients.LONG_TIMEOUT;
import static java.time.Duration.ZERO;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.conformance.Driver.Call;
import dev.holdfast.conformance.LanguageClients.Language;
import dev.holdfast.sidecar.faults.SidecarProcess;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicBoolean;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The scenarios that each client must pass with each sidecar. Each one also fails if any work has overlapped. */
abstract class ClientContract extends Scenarios implements FaultlessContract {
    @Test
    void unknownLockIsRefused() {
        bed.run(each -> {
            for (String kind : List.of("key", "leader", "shards")) {
                assertThat(each.a().call(kind, "unknown", "return", ZERO, "x").result())
                        .as(kind)
                        .isEqualTo("refused");
            }
        });
    }

    @Test
    void lostResponsesChangeNoResultOfATry() {
        bed.run(each -> {
            Set<String> seen = ConcurrentHashMap.newKeySet();
            AtomicBoolean isNew = new AtomicBoolean();
            each.proxy().requestFilter = (_, body) -> {
                isNew.set(seen.add(body.replaceAll("\"requestId\": ?\"[^\"]*\"", "")));
                return body;
            };
            each.proxy().responseFilter = (_, body) -> {
                if (isNew.get()) {
                    throw new IOException("the first response to each kind of request is lost");
                }
                return body;
            };
            assertThat(tryLongLeaseKey(each, "return", "-lost").result()).isEqualTo("ok");
            holdLongLeaseKey(each, "-lost");

            each.inB("key", "hold", LONG_TIMEOUT, "lost").await("start", 1);
            seen.clear();
            assertThat(each.inA("try", "return", ZERO, "lost").result()).isEqualTo("held");
        });
    }

    @Test
    void tryTakesTheKeyOfACrashedHolder() throws IOException {
        try (var crashing = bed.sidecar("crashing")) {
            bed.run(each -> {
                holdOverHttp(crashing, each.lock("try"), "crashed");
                bed.injectRecoverableFault(crashing::kill);
                Thread.sleep(LEASE.plus(LEASE.dividedBy(2)));

                assertThat(each.inA("try", "return", ZERO, "crashed").result()).isEqualTo("ok");
            });
        }
    }

    /** Waits until a sidecar that has just started holds the key, which it then renews by itself. */
    static void holdOverHttp(SidecarProcess sidecar, String lock, String key) {
        String path = "/v1/locks/" + lock + "/keys/" + key + "/acquire";
        Awaitility.await()
                .atMost(LONG_TIMEOUT)
                .ignoreExceptions()
                .until(() ->
                        sidecar.send("POST", path, "{\"autoRenew\":true}").get().statusCode() == 201);
    }

    /** The proxy adds an unknown event to each stream. */
    @Test
    void workOutlastsItsLeaseDespiteUnknownFieldsAndEvents() {
        bed.run(each -> {
            String later =
                    "{\"later\": {\"validForMs\":0,\"fencingToken\":1,\"handingOver\":true,\"shards\":[[]],\"mode\":\"]}\"}, ";
            each.proxy().responseFilter = (_, body) -> body.replaceAll("\\{(?=\"(lock|leaseId|shard)\")", later);
            List<Holder> holders = holders(each, "hold");
            Thread.sleep(LEASE);
            assertUninterrupted(holders);
            holders.forEach(
                    holder -> assertThat(holder.call().cancel().result()).isEqualTo("cancelled"));
        });
    }

    @Test
    void newNumberOfShardsStartsAfterAllOldWork() {
        bed.run(each -> {
            Holder holder = holder(each, "shards", "500");

            each.proxy().responseFilter =
                    (_, body) -> body.replace("\"of\":2", "\"of\":32").replace("\"shard\":", "\"shard\":1");

            long started = holder.call().await("start", 3).get(2).atMillis();
            assertThat(holder.call().await("stop", 2).get(1).atMillis()).isLessThanOrEqualTo(started);
        });
    }

    @Test
    void slowResponseIsFollowedByAnEarlyRenewal() {
        bed.run(each -> {
            AtomicBoolean isFirst = new AtomicBoolean(true);
            each.proxy().responseFilter = (head, body) -> {
                if (head.contains("/acquire") && isFirst.getAndSet(false)) {
                    Thread.sleep(LEASE.multipliedBy(6).dividedBy(10));
                }
                return body;
            };
            Holder holder = holder(each, "key", "hold");
            Thread.sleep(SHORT);
            assertUninterrupted(List.of(holder));
        });
    }

    @Test
    void lostResponsesCostNeitherTheKeyNorTheWork() {
        bed.run(each -> {
            Set<String> seen = ConcurrentHashMap.newKeySet();
            each.proxy().responseFilter = (head, body) -> {
                if (seen.add(head.lines().findFirst().orElseThrow())) {
                    throw new IOException("the first response to each request is lost");
                }
                return body;
            };
            for (String kind : KEY_KINDS) {
                for (Duration wait : List.of(ZERO, SHORT)) {
                    seen.clear();
                    assertThat(each.inA(kind, "return", wait, "lost").result())
                            .as(kind + ' ' + wait)
                            .isEqualTo("ok");
                    assertFree(each, "lost");
                }
            }
            List<Holder> holders = holders(each, "hold");
            Thread.sleep(LEASE);
            assertUninterrupted(holders);
        });
    }

    @Test
    void delayedResignationReleasesNoNewWork() {
        bed.run(each -> {
            BlockingQueue<String> delayed = new LinkedBlockingQueue<>();
            each.proxy().requestFilter = (head, body) -> {
                if (head.contains("/resign")) {
                    delayed.add(body);
                    throw new IOException("the request is still on its way");
                }
                return body;
            };
            Holder first = holder(each, "leader", "return");
            assertThat(first.call().result()).isEqualTo("ok");
            Call second = each.inA("leader", "hold", ZERO);
            Holder rival = first.rival();
            Thread.sleep(500);
            bed.a
                    .send("POST", "/v1/locks/" + each.lock("leader") + "/resign", delayed.take())
                    .join();
            // The first worker has fallen silent, so its own pod may have begun the next term.
            List<Call> calls = List.of(second, rival.call());
            Awaitility.await()
                    .atMost(LONG_TIMEOUT)
                    .until(() -> !Call.running(calls).isEmpty());
            assertThat(Call.running(calls).getFirst().number()).isGreaterThan(first.token());
            assertThat(second.entries("stop")).isEmpty();
        });
    }

    @ParameterizedTest
    @ValueSource(strings = {"request", "wait", "response"})
    void cancelledAcquisitionHoldsNothing(String moment) {
        bed.run(each -> {
            for (String kind : KEY_KINDS) {
                CountDownLatch reached = new CountDownLatch(1);
                CountDownLatch cancelled = new CountDownLatch(moment.equals("wait") ? 0 : 1);
                ResponseProxy.Filter pause = (head, body) -> {
                    if (head.contains(kind.equals("key") ? "/late/acquire" : "-key/acquire")) {
                        reached.countDown();
                        cancelled.await();
                    }
                    return body;
                };
                if (moment.equals("response")) {
                    each.proxy().responseFilter = pause;
                } else {
                    each.proxy().requestFilter = pause;
                }
                if (moment.equals("wait")) {
                    each.inB("key", "hold", LONG_TIMEOUT, "late").await("start", 1);
                }
                Call call = each.inA(kind, "hold", LONG_TIMEOUT, "late", "early");
                reached.await();

                assertThat(call.cancel().result()).isEqualTo("cancelled");

                cancelled.countDown();
                each.b().cancelAll();
                Thread.sleep(200);
                assertThat(call.entries("start")).isEmpty();
                assertFree(each, "late", "early");
            }
        });
    }

    private List<Holder> failover(Language each, String signal, String behavior) throws Exception {
        List<Holder> holders = holders(each, behavior);
        bed.injectFaultAndReplacePods(() -> bed.a.signal(signal));
        rivals(holders).forEach(rival -> rival.await("start"));
        return holders;
    }

    /** This work swallows its cancellation and returns, which must not count as success. */
    @Order(RUN_LAST_ORDER)
    @ParameterizedTest
    @ValueSource(strings = {"STOP", "KILL", "TERM"})
    void workEndsBeforeAnotherPodStarts(String signal) {
        bed.run(each -> assertLost(failover(each, signal, "0")));
    }

    /** With validForMs multiplied by 100, a client behaves like one that ignores its deadline. */
    @Order(RUN_LAST_ORDER)
    @Test
    void suiteFailsForAClientThatIgnoresItsDeadline() {
        List<String> overlaps = bed.overlapsOf(each -> {
            each.proxy().responseFilter = (_, body) -> body.replaceAll("\"validForMs\":[1-9]\\d*", "$0\\00");
            failover(each, "STOP", "hold");
        });

        int fences = 1 + LanguageClients.SHARDS + 3;
        assertThat(overlaps).hasSize(fences * bed.count());
    }

    @Order(RUN_LAST_ORDER)
    @Test
    void frozenSidecarIsUnavailableButOneThatWaitsForLockDelayIsNot() {
        bed.run(each -> {
            each.a().call("key", "delayed", "hold", LONG_TIMEOUT, each.name()).await("start", 1);
            bed.injectFaultAndReplacePods(() -> bed.a.signal("STOP"));
            Call delayed = each.b().call("key", "delayed", "return", ZERO, each.name());
            assertThat(each.inA("key", "return", ZERO, "frozen").result()).isEqualTo("unavailable");
            assertThat(delayed.result()).isEqualTo("ok");
        });
    }

    @Order(RUN_LAST_ORDER)
    @Test
    void lostMajorityStopsAllWorkUntilItReturns() {
        bed.run(each -> {
            List<Holder> holders = holders(each, "hold");
            bed.injectFaultAndReplacePods(() -> {
                bed.nodes.server(0).freeze();
                bed.nodes.server(1).freeze();
            });
            long frozenAt = System.currentTimeMillis();
            assertThat(each.inA("key", "return", ZERO, "no-quorum").result()).isEqualTo("unavailable");
            assertLost(holders);
            holders.forEach(holder -> assertThat(holder.call().entries("stop"))
                    .allMatch(stop -> stop.atMillis() < frozenAt + LEASE.toMillis()));
            bed.injectFaultAndReplacePods(() -> {
                bed.b.kill();
                bed.nodes.server(0).thaw();
                bed.nodes.server(1).thaw();
            });
            holders.stream()
                    .filter(holder -> !holder.isOfKeys())
                    .forEach(holder -> holder.call().await("start", 2 * holder.leases()));
        });
    }

    @Order(RUN_LAST_ORDER)
    @Test
    void workContinuesThroughARestartOfTheSidecar() throws Exception {
        Duration lease = Duration.ofSeconds(15);
        replacePods(lease, 0);
        bed.run(each -> {
            List<Holder> holders = holders(each, "hold");
            Call ending = each.inA("key", "hold", LONG_TIMEOUT, "ending");
            ending.await("start", 1);
            bed.injectFaultAndReplacePods(() -> {
                bed.a.kill();
                bed.a.restart();
            });
            Call starting = each.inA("key", "return", ZERO, "starting");
            assertThat(ending.cancel().result()).isEqualTo("cancelled");
            assertFree(each, "ending");
            assertThat(starting.result()).isEqualTo("ok");
            Thread.sleep(lease);
            assertUninterrupted(holders);
        });
    }
}

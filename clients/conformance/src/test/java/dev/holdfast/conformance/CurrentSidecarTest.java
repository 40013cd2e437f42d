package dev.holdfast.conformance;

import static dev.holdfast.conformance.LanguageClients.LONG_TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.conformance.Driver.Call;
import dev.holdfast.conformance.Driver.Entry;
import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@Tag("thorough")
class CurrentSidecarTest extends ClientContract implements CurrentClientsContract, SeveralHoldersContract {
    /** A sidecar that lacks CPU reads a request late. A resignation would cost it even more. */
    @ParameterizedTest
    @ValueSource(strings = {"leader", "shards"})
    void lateResponseWithANewTermCausesNoResignation(String kind) {
        bed.run(each -> {
            AtomicBoolean hasTerm = new AtomicBoolean();
            List<String> resignations = new CopyOnWriteArrayList<>();
            each.proxy().requestFilter = (head, body) -> {
                if (head.contains("/resign")) {
                    resignations.add(body);
                } else if (head.contains("Holdfast-Worker") && !head.contains("/events") && !hasTerm.get()) {
                    Thread.sleep(LEASE);
                }
                return body;
            };

            each.proxy().responseFilter = (head, body) -> {
                if (head.contains("Holdfast-Worker") && body.contains("validForMs")) {
                    hasTerm.set(true);
                }
                return body;
            };

            Holder holder = holder(each, kind, "hold");
            Thread.sleep(LEASE.dividedBy(2));

            assertThat(resignations).isEmpty();
            assertUninterrupted(List.of(holder));
        });
    }

    /** Such a sidecar reports its pod's terms to every process. Its responses have no poll interval. */
    @Order(RUN_LAST_ORDER)
    @ParameterizedTest
    @ValueSource(strings = {"leader", "shards"})
    void workerRefusesASidecarThatIgnoresItsId(String kind) {
        bed.run(each -> {
            bed.injectFaultAndReplacePods(() -> {}); // A refused worker keeps the terms that this sidecar gives it.
            each.proxy().responseFilter = (_, body) -> body.replace("pollAfterMs", "unknown");

            Call call = each.inA(kind, "hold", LONG_TIMEOUT);

            assertThat(call.result()).isEqualTo("refused");
            assertThat(call.entries("start")).isEmpty();
            assertThat(call.entries("refusal").getFirst().name())
                    .contains(each.lock(kind), "the sidecar is too old", "restart the pod");
        });
    }

    @Test
    void standbyPausesAfterALateResponse() {
        bed.run(each -> {
            Call leader = each.inB("leader", "hold", LONG_TIMEOUT);
            Awaitility.await().atMost(LONG_TIMEOUT).until(() -> {
                handOver(bed.a, each.lock("leader"));
                return !leader.entries("start").isEmpty();
            });
            AtomicLong respondedAt = new AtomicLong();
            List<Duration> pauses = new CopyOnWriteArrayList<>();
            each.proxy().responseFilter = (_, body) -> {
                if (respondedAt.get() != 0) {
                    pauses.add(Duration.ofNanos(System.nanoTime() - respondedAt.get()));
                }
                Thread.sleep(LEASE.dividedBy(2));
                respondedAt.set(System.nanoTime());
                return body;
            };

            each.inA("leader", "hold", LONG_TIMEOUT);
            Awaitility.await().atMost(LONG_TIMEOUT).until(() -> pauses.size() >= 3);

            // The first event of its connection may end the first pause.
            assertThat(pauses.subList(1, 3)).allMatch(pause -> pause.compareTo(LEASE.dividedBy(4)) > 0);
        });
    }

    /** Pod a has never seen these leases. Of the calls for one key, some wait in the client's own queue. */
    @Test
    void shortWaitTakesOverFromAnOverdueHolder() throws IOException {
        Duration wait = Duration.ofMillis(200);
        try (var crashing = bed.sidecar("overdue")) {
            bed.run(each -> {
                for (String key : List.of("overdue", "overdue-1", "overdue-2")) {
                    holdOverHttp(crashing, each.lock("key"), key);
                }
                bed.injectRecoverableFault(crashing::kill);
                Thread.sleep(LEASE.plus(LEASE.dividedBy(2)));

                Call several = each.inA("keys", "return", wait, "overdue-1", "overdue-2");
                List<Call> calls = Stream.generate(() -> each.inA("key", "return", wait, "overdue"))
                        .limit(10)
                        .toList();

                assertThat(several.result()).isEqualTo("ok");
                assertThat(calls.stream().map(Call::result)).contains("ok").isSubsetOf("ok", "held");
                long firstStart = calls.stream()
                        .flatMap(call -> call.entries("start").stream())
                        .mapToLong(Entry::atMillis)
                        .min()
                        .orElseThrow();
                // A refusal because of the new holder can arrive just before that holder's work starts.
                assertThat(calls.stream().flatMap(call -> call.entries("result").stream()))
                        .allMatch(result -> result.atMillis()
                                > firstStart - LEASE.dividedBy(2).toMillis());
            });
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"maxHold", "revo"})
    void lossNamesItsCauseTheLockAndTheKey(String cause) {
        bed.run(each -> {
            String lock = cause.equals("maxHold") ? "limited" : each.lock("key");
            String key = each.name() + "-stuck\n\u200b";
            Call call = each.a().call("key", lock, "hold", LONG_TIMEOUT, key);
            long token = call.await("start", 1).getFirst().number();

            if (!cause.equals("maxHold")) {
                var body = new JsonObject().put("key", key).put("fencingToken", token);
                assertThat(send("POST", each.urlOfA() + "/v1/locks/" + lock + "/revoke", body.encode()))
                        .contains("freeInMs");
            }

            assertThat(call.result()).isEqualTo("lost");
            assertThat(call.entries("loss").getFirst().name())
                    .contains(cause, lock, each.name() + "-stuck\\n")
                    .containsIgnoringCase("200b")
                    .doesNotContain("\n", "\u200b", "in time");
        });
    }
}

package dev.holdfast.conformance;

import static dev.holdfast.conformance.LanguageClients.LONG_TIMEOUT;
import static java.time.Duration.ZERO;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.conformance.Driver.Call;
import dev.holdfast.conformance.Driver.Entry;
import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Test;

/** Further scenarios without faults. They run only with the current clients and sidecar, and in memory. */
interface CurrentClientsContract extends FaultlessContract {
    @Test
    default void allLanguagesTakeSeveralKeysInAnyOrder() throws IOException {
        List<JsonObject> vectors = FaultlessContract.vectors();
        languages().run(each -> {
            Random random = new Random(each.name().hashCode());
            for (int round = 0; round < 20; round++) {
                List<JsonObject> some = random.ints(0, vectors.size())
                        .distinct()
                        .limit(1 + random.nextInt(16))
                        .mapToObj(vectors::get)
                        .toList();
                Call call = (round % 2 == 0 ? each.a() : each.b())
                        .call(
                                "keys",
                                "orders",
                                "hold",
                                LONG_TIMEOUT,
                                some.stream()
                                        .map(vector -> vector.getString("key"))
                                        .toArray(String[]::new));
                assertThat(call.await("start", some.size()))
                        .allMatch(start -> start.number() > 0)
                        .extracting(Entry::name)
                        .isEqualTo(some.stream()
                                .map(vector -> vector.getString("fence"))
                                .toList());
                assertThat(call.cancel().result()).isEqualTo("cancelled");
            }
        });
    }

    @Test
    default void keyThatIsNamedTwiceCountsOnce() {
        languages().run(each -> {
            Call call = each.inA("keys", "hold", LONG_TIMEOUT, "twice", "other", "twice");
            call.await("start", 2);
            assertThat(each.inB("keys", "return", ZERO, "twice").result()).isEqualTo("held");
        });
    }

    /** The shortest keepFor is shorter than the time for which the second caller watches the first. */
    @Test
    default void onceWaitsForTheWorkAndSkipsItUntilKeepForHasPassed() {
        Duration keepFor = Duration.ofSeconds(1);
        languages().run(each -> {
            Call first = each.a().call("once", "lasting", "busy", keepFor, each.name() + "-job");
            first.await("start", 1);
            Call second = each.b().call("once", "lasting", "busy", keepFor, each.name() + "-job");

            assertThat(second.result()).isEqualTo("done");
            assertThat(first.result()).isEqualTo("ok");
            assertThat(second.entries("start")).isEmpty();
            assertThat(second.entries("result").getFirst().atMillis())
                    .isGreaterThanOrEqualTo(first.entries("stop").getFirst().atMillis());
            Thread.sleep(keepFor.plusMillis(200));
            assertThat(each.b()
                            .call("once", "lasting", "return", keepFor, each.name() + "-job")
                            .result())
                    .isEqualTo("ok");
        });
    }

    @Test
    default void onceCountsOnlyWorkThatHasSucceeded() {
        languages().run(each -> {
            assertThat(each.inA("once", "return", Duration.ofMillis(999), "job").result())
                    .isEqualTo("refused");
            assertThat(each.inA("once", "return", Duration.ofHours(25), "job").result())
                    .isEqualTo("refused");
            assertThat(each.inA("once", "throw", LONG_TIMEOUT, "job").result()).isEqualTo("thrown");
            assertThat(each.inA("once", "nest", LONG_TIMEOUT, "job").result()).isEqualTo("nested");
            Call cancelled = each.inA("once", "hold", LONG_TIMEOUT, "job");
            cancelled.await("start", 1);
            assertThat(each.inB("once", "return", LONG_TIMEOUT, "job").cancel().result())
                    .isEqualTo("cancelled");
            Call waiting = each.inB("once", "return", LONG_TIMEOUT, "job");

            assertThat(cancelled.cancel().result()).isEqualTo("cancelled");

            assertThat(waiting.result()).isEqualTo("ok");
            assertThat(each.inA("once", "return", LONG_TIMEOUT, "job").result()).isEqualTo("done");
            assertThat(each.inA("key", "return", ZERO, "job").result()).isEqualTo("held");
        });
    }

    @Test
    default void plainKeyDoesNotSkip() {
        languages().run(each -> {
            each.a()
                    .call("key", "lasting", "busy", ZERO, each.name() + "-plain")
                    .await("start", 1);

            assertThat(each.b()
                            .call("key", "lasting", "return", ZERO, each.name() + "-plain")
                            .result())
                    .isEqualTo("ok");
        });
    }

    /** Some encoders write a space as a plus sign, so a raw one in a path is ambiguous. */
    @Test
    default void plusSignAndSpaceAreDifferentKeys() {
        languages().run(each -> {
            List<String> requests = new CopyOnWriteArrayList<>();
            each.proxy().requestFilter = (head, body) -> {
                requests.add(head.lines().findFirst().orElseThrow());
                return body;
            };
            each.inB("keys", "hold", LONG_TIMEOUT, "a+b c").await("start", 1);

            assertThat(each.inA("try", "return", ZERO, "a+b c").result()).isEqualTo("held");
            assertThat(each.inA("try", "return", ZERO, "a b c").result()).isEqualTo("ok");
            assertThat(each.inA("try", "return", ZERO, "a+b+c").result()).isEqualTo("ok");
            assertThat(requests).isNotEmpty().noneMatch(request -> request.contains("+"));
        });
    }

    /** The proxy shortens each request's wait, as the limit of five minutes does. */
    @Test
    default void laterRequestsOfACallSayHowLongItHasWaited() {
        Pattern header = Pattern.compile("(?i)holdfast-waited-ms: (\\d+)\r\n");
        languages().run(each -> {
            for (String kind : KEY_KINDS) {
                Call holder = each.inB("key", "hold", LONG_TIMEOUT, "awaited");
                holder.await("start", 1);
                List<Long> waited = new CopyOnWriteArrayList<>();
                each.proxy().requestFilter = (head, body) -> {
                    if (head.contains("/acquire")) {
                        Matcher value = header.matcher(head);
                        waited.add(value.find() ? Long.parseLong(value.group(1)) : -1);
                    }
                    return body.replaceAll("\"wait\": ?\"[^\"]*\"", "\"wait\":\"200ms\"");
                };
                long begun = System.currentTimeMillis();

                Call call = each.inA(kind, "return", LONG_TIMEOUT, "awaited", "other");
                Awaitility.await().atMost(LONG_TIMEOUT).until(() -> waited.size() >= 3);
                holder.cancel().result();

                assertThat(call.result()).isEqualTo("ok");
                assertThat(waited.get(0)).as("the first request has no header").isEqualTo(-1);
                assertThat(waited.get(1)).isGreaterThan(150);
                assertThat(waited.get(2)).isBetween(waited.get(1) + 150, System.currentTimeMillis() - begun);
            }
        });
    }
}

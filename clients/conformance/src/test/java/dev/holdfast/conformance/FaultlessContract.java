package dev.holdfast.conformance;

import static dev.holdfast.conformance.LanguageClients.LONG_TIMEOUT;
import static dev.holdfast.conformance.Scenarios.LEASE;
import static dev.holdfast.conformance.Scenarios.handOver;
import static dev.holdfast.conformance.Scenarios.holder;
import static dev.holdfast.conformance.Scenarios.rivals;
import static dev.holdfast.conformance.Scenarios.send;
import static java.time.Duration.ZERO;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.conformance.Driver.Call;
import dev.holdfast.conformance.Driver.Entry;
import dev.holdfast.conformance.LanguageClients.Language;
import dev.holdfast.conformance.Scenarios.Holder;
import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Test;

/** The scenarios that need no faults, so the locks in memory must pass them too. */
interface FaultlessContract {
    /** A key that a client has leaked would stay held for longer. */
    Duration SHORT = LEASE.dividedBy(2);

    /** The calls for one key and for several. */
    List<String> KEY_KINDS = List.of("key", "keys");

    LanguageClients languages();

    default List<Holder> holders(Language each, String behavior) {
        return Stream.concat(Stream.of("leader", "shards"), KEY_KINDS.stream())
                .map(kind -> holder(each, kind, behavior))
                .toList();
    }

    default void assertLost(List<Holder> holders) {
        holders.forEach(holder -> holder.await("stop"));
        holders.stream()
                .filter(Holder::isOfKeys)
                .forEach(holder -> assertThat(holder.call().result()).isEqualTo("lost"));
    }

    default void assertFree(Language each, String... keys) {
        for (String key : keys) {
            assertThat(each.inB("key", "return", SHORT, key).result()).as(key).isEqualTo("ok");
        }
    }

    @Test
    default void heldKeyAndWrongCallsHaveTheirOwnErrors() {
        languages().run(each -> {
            each.inB("key", "hold", LONG_TIMEOUT, "taken").await("start", 1);
            for (String kind : KEY_KINDS) {
                for (Duration wait : List.of(ZERO, Duration.ofMillis(200))) {
                    Call call = each.inA(kind, "return", wait, "taken", "free");
                    assertThat(call.result()).isEqualTo("held");
                    assertThat(call.entries("start")).isEmpty();
                }
            }
            holder(each, "leader", "hold").call().cancel().result(); // In memory, the first use sets the mode.
            for (String kind : List.of("key", "leader", "shards")) {
                for (String other : List.of("key", "leader", "shards")) {
                    if (!other.equals(kind)) {
                        assertThat(each.a()
                                        .call(kind, each.lock(other), "return", ZERO, "x")
                                        .result())
                                .as(kind + " on " + other)
                                .isEqualTo("refused");
                    }
                }
            }
        });
    }

    /** This lock's lease is long, so no renewal ends a watch, and no leaked key expires unnoticed. */
    default Call tryLongLeaseKey(Language each, String behavior, String key) {
        return each.a().call("try", "lasting", behavior, ZERO, each.name() + key);
    }

    default Call holdLongLeaseKey(Language each, String key) {
        Call holder = each.b().call("key", "lasting", "hold", LEASE.dividedBy(2), each.name() + key);
        holder.await("start", 1);
        return holder;
    }

    @Test
    default void tryOfAFreeKeyRuns() {
        languages().run(each -> {
            assertThat(tryLongLeaseKey(each, "return", "-free").result()).isEqualTo("ok");
            assertThat(tryLongLeaseKey(each, "throw", "-free").result()).isEqualTo("thrown");
            assertThat(tryLongLeaseKey(each, "nest", "-free").result()).isEqualTo("nested");
            if (!each.name().equals("java")) { // Its call has no parameter for a wait.
                assertThat(each.inA("try", "return", LONG_TIMEOUT, "free").result())
                        .isEqualTo("refused");
            }
        });
    }

    @Test
    default void tryOfAHeldKeyIsRefusedDespiteItsRelease() {
        languages().run(each -> {
            Call holder = holdLongLeaseKey(each, "-held");
            CountDownLatch refused = new CountDownLatch(1);
            each.proxy().responseFilter = (_, body) -> {
                if (body.contains("\"holder\"")) {
                    refused.countDown();
                }
                return body;
            };

            Call call = tryLongLeaseKey(each, "return", "-held");
            // A call that only watches the holder gets no refusal. In memory, it would watch for three seconds.
            boolean wasRefused = refused.await(2500, TimeUnit.MILLISECONDS);
            holder.cancel().result();

            assertThat(call.result()).isEqualTo("held");
            assertThat(call.entries("start")).isEmpty();
            assertThat(wasRefused).isTrue();
            holdLongLeaseKey(each, "-held");
        });
    }

    @Test
    default void oneOfSimultaneousTriesRuns() {
        languages().run(each -> {
            for (int round = 0; round < 3; round++) {
                String key = "simultaneous-" + round;
                List<Call> calls = IntStream.range(0, 6)
                        .mapToObj(i ->
                                (i % 2 == 0 ? each.a() : each.b()).call("try", each.lock("try"), "hold", ZERO, key))
                        .toList();
                Awaitility.await()
                        .atMost(LONG_TIMEOUT)
                        .until(() -> calls.stream()
                                .allMatch(call -> !call.entries("start").isEmpty()
                                        || !call.entries("result").isEmpty()));

                assertThat(calls.stream().map(call -> call.cancel().result()))
                        .containsExactlyInAnyOrder("cancelled", "held", "held", "held", "held", "held");
            }
        });
    }

    @Test
    default void handOverWaitsForTheWorkAndThenResigns() {
        languages().run(each -> {
            List<Holder> holders = List.of(holder(each, "leader", "300"), holder(each, "shards", "300"));
            List<Holder> rivals = rivals(holders);
            AtomicInteger accepted = new AtomicInteger();
            each.proxy().responseFilter = (head, body) -> {
                accepted.addAndGet(head.contains("/resign") && body.contains("\"mode\"") ? 1 : 0);
                return body;
            };
            holders.forEach(holder -> handOver(each.urlOfA(), each.lock(holder.kind())));
            assertLost(holders);
            rivals.forEach(rival -> rival.call().await("start", 1));
            Awaitility.await("three resignations before their promises have ended")
                    .until(() -> accepted.get() >= 3);
            rivals.forEach(rival -> rival.call().cancel());
            holders.forEach(holder -> holder.call().await("start", 2 * holder.leases()));
        });
    }

    @Test
    default void workThatIgnoresItsCallersCancellationKeepsTheLock() {
        languages().run(each -> {
            List<Holder> holders = holders(each, Long.toString(LEASE.toMillis() + 1000));
            holders.forEach(holder -> holder.call().cancel());
            rivals(holders).forEach(rival -> rival.await("start"));
        });
    }

    @Test
    default void workThatThrowsReleasesItsLock() {
        languages().run(each -> {
            for (String kind : KEY_KINDS) {
                assertThat(holder(each, kind, "throw").call().result()).isEqualTo("thrown");
                assertFree(each, kind, "second");
            }
            Holder leader = holder(each, "leader", "throw");
            assertThat(leader.call().result()).isEqualTo("thrown");
            leader.rival().await("start");
            assertThat(holder(each, "shards", "throw").call().await("start", 4))
                    .extracting(entry -> entry.name() + entry.number())
                    .doesNotHaveDuplicates();
        });
    }

    @Test
    default void shardWorkThatReturnsRunsAgainUnderItsToken() {
        languages()
                .run(each -> assertThat(holder(each, "shards", "return").call().await("start", 5).stream()
                                .map(entry -> entry.name() + entry.number())
                                .distinct())
                        .hasSize(LanguageClients.SHARDS));
    }

    @Test
    default void nestedCallIsRefused() {
        languages().run(each -> {
            for (String kind : KEY_KINDS) {
                assertThat(holder(each, kind, "nest").call().result()).isEqualTo("nested");
            }
            assertThat(holder(each, "leader", "nest").call().result()).isEqualTo("nested");
            Call first = each.inA("key", "hold", LONG_TIMEOUT, "shared");
            first.await("start", 1);
            assertThat(each.inA("key", "return", Duration.ofMillis(50), "shared")
                            .result())
                    .as("another caller of the process")
                    .isEqualTo("held");
        });
    }

    static List<JsonObject> vectors() throws IOException {
        return new JsonObject(Files.readString(Path.of("vectors.json")))
                .getJsonArray("keys").stream().map(JsonObject.class::cast).toList();
    }

    /** All languages contend for the same keys. The sidecar's response shows which key a client has taken. */
    @Test
    default void allLanguagesAgreeOnKeysFencesAndShards() throws IOException {
        List<JsonObject> vectors = vectors();
        languages().run(each -> {
            for (JsonObject vector : vectors) {
                Call call = each.a().call("key", "orders", "hold", LONG_TIMEOUT, vector.getString("key"));
                Entry start = call.await("start", 1).getFirst();
                assertThat(start.name()).isEqualTo(vector.getString("fence"));
                assertThat(new JsonObject(send("GET", each.urlOfA() + "/v1/leases?lock=orders"))
                                .getJsonArray("leases").stream().map(JsonObject.class::cast))
                        .anyMatch(held -> held.getString("key").equals(vector.getString("name"))
                                && held.getLong("fencingToken") == start.number());
                call.cancel().result();
            }
            Call shards = each.inA(
                    "shards",
                    "hold",
                    ZERO,
                    vectors.stream().map(vector -> vector.getString("key")).toArray(String[]::new));
            assertThat(shards.await("start", 2))
                    .extracting(Entry::name)
                    .containsExactlyInAnyOrder(each.lock("shards"), each.lock("shards") + "#1");
            assertThat(shards.entries("owns").stream().collect(Collectors.toMap(Entry::name, Entry::number)))
                    .isEqualTo(vectors.stream()
                            .collect(Collectors.toMap(
                                    vector -> vector.getString("key"),
                                    vector -> vector.getJsonObject("shards").getLong("2"))));
        });
    }

    /** Pod b has no proxy, which would change the timing. The lease is long, so that no leaked key expires unnoticed. */
    @Test
    default void cancellationAtRandomMomentsLeavesNoKeyHeld() {
        languages().run(each -> {
            Random random = new Random(22);
            for (int i = 1; i <= 300; i++) {
                Call call =
                        each.b().call(i % 2 == 0 ? "key" : "keys", "lasting", "return", LONG_TIMEOUT, each.name() + i);
                LockSupport.parkNanos(random.nextLong(1L << random.nextInt(17, 25)));
                assertThat(call.cancel().result()).isIn("ok", "cancelled");
                if (i % 30 == 0) {
                    Awaitility.await()
                            .atMost(LONG_TIMEOUT.dividedBy(2))
                            .untilAsserted(() -> assertThat(send("GET", each.urlOfB() + "/v1/leases?lock=lasting"))
                                    .doesNotContain(each.name()));
                }
            }
        });
    }
}

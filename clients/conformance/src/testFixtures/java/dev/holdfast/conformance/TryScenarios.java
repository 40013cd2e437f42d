package dev.holdfast.conformance;

import static dev.holdfast.conformance.LanguageClients.LONG_TIMEOUT;
import static dev.holdfast.conformance.Scenarios.LEASE;
import static java.time.Duration.ZERO;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.DynamicTest.dynamicTest;

import dev.holdfast.conformance.Driver.Call;
import dev.holdfast.conformance.LanguageClients.Language;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.DynamicTest;

/**
 * The conformance scenarios for calls of the kind "try". They are dynamic tests, because clients up to 0.0.5 lack that
 * call, and CI does not allow skipped tests.
 */
final class TryScenarios {
    /** Makes today's sidecar respond with 400, as those up to 0.0.5 do. */
    static final ResponseProxy.Filter WITHOUT_OVERDUE = (_, body) -> body.replace("\"overdue\"", "\"unknown\"");

    private TryScenarios() {}

    static Stream<DynamicTest> withoutFaults(LanguageClients pods) {
        return Stream.of(
                dynamicTest("a free key runs", () -> pods.run(TryScenarios::freeKeyRuns)),
                dynamicTest("a held key is refused", () -> pods.run(TryScenarios::heldKeyIsRefusedDespiteItsRelease)),
                dynamicTest("one of simultaneous callers runs", () -> pods.run(TryScenarios::oneOfManyRuns)));
    }

    static Stream<DynamicTest> withFaults(Testbed bed) {
        return Stream.of(
                dynamicTest("lost responses change no result", () -> bed.run(TryScenarios::lostResponses)),
                dynamicTest("the key of a crashed holder is taken", () -> keyOfACrashedHolderIsTaken(bed)));
    }

    /** This lock's lease is long, so no renewal ends a watch, and no leaked key expires unnoticed. */
    private static Call tryLongLeaseKey(Language each, String behavior, String key) {
        return each.a().call("try", "lasting", behavior, ZERO, each.name() + key);
    }

    private static Call holdLongLeaseKey(Language each, String key) {
        Call holder = each.b().call("key", "lasting", "hold", LEASE.dividedBy(2), each.name() + key);
        holder.await("start", 1);
        return holder;
    }

    private static void freeKeyRuns(Language each) {
        assertThat(tryLongLeaseKey(each, "return", "-free").result()).isEqualTo("ok");
        assertThat(tryLongLeaseKey(each, "throw", "-free").result()).isEqualTo("thrown");
        assertThat(tryLongLeaseKey(each, "nest", "-free").result()).isEqualTo("nested");
        if (!each.name().equals("java")) { // Its call has no parameter for a wait.
            assertThat(each.inA("try", "return", LONG_TIMEOUT, "free").result()).isEqualTo("refused");
        }
    }

    static void heldKeyIsRefusedDespiteItsRelease(Language each) throws InterruptedException {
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
    }

    private static void oneOfManyRuns(Language each) {
        for (int round = 0; round < 3; round++) {
            String key = "simultaneous-" + round;
            List<Call> calls = IntStream.range(0, 6)
                    .mapToObj(i -> (i % 2 == 0 ? each.a() : each.b()).call("try", each.lock("try"), "hold", ZERO, key))
                    .toList();
            Awaitility.await()
                    .atMost(LONG_TIMEOUT)
                    .until(() -> calls.stream()
                            .allMatch(call -> !call.entries("start").isEmpty()
                                    || !call.entries("result").isEmpty()));

            assertThat(calls.stream().map(call -> call.cancel().result()))
                    .containsExactlyInAnyOrder("cancelled", "held", "held", "held", "held", "held");
        }
    }

    private static void lostResponses(Language each) {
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
    }

    private static void keyOfACrashedHolderIsTaken(Testbed bed) throws IOException {
        List<String> keys = List.of("crashed", "crashed-with-fallback");
        try (var crashing = bed.sidecar("crashing")) {
            bed.run(each -> {
                for (String key : keys) {
                    String path = "/v1/locks/" + each.lock("try") + "/keys/" + key + "/acquire";
                    Awaitility.await()
                            .atMost(LONG_TIMEOUT)
                            .ignoreExceptions()
                            .until(() -> crashing.send("POST", path, "{\"autoRenew\":true}")
                                            .get()
                                            .statusCode()
                                    == 201);
                }
                bed.injectRecoverableFault(crashing::kill);
                Thread.sleep(LEASE.plus(LEASE.dividedBy(2)));
                each.proxy().requestFilter =
                        (head, body) -> head.contains("-with-fallback") ? WITHOUT_OVERDUE.apply(head, body) : body;

                List<Call> calls = keys.stream()
                        .map(key -> each.inA("try", "return", ZERO, key))
                        .toList();

                assertThat(calls).extracting(Call::result).containsOnly("ok");
            });
        }
    }

    /** The proxy turns a refusal into that of split votes, after which nobody holds the key. */
    static void splitVotesAreRepeatedButAKeptKeyIsNot(Language each) {
        Call holder = holdLongLeaseKey(each, "-split");
        each.proxy().responseFilter = (_, body) -> {
            if (body.contains("\"holder\":{")) {
                holder.cancel().result();
            }
            return body.replaceAll("\"holder\":\\{[^}]*}", "\"holder\":null");
        };
        assertThat(tryLongLeaseKey(each, "return", "-split").result()).isEqualTo("ok");

        // A client that repeated this refusal for some seconds would get the key.
        Duration keepFor = Duration.ofSeconds(8);
        assertThat(each.inB("once", "return", keepFor, "kept").result()).isEqualTo("ok");
        assertThat(each.inA("try", "return", ZERO, "kept").result()).isEqualTo("held");
    }
}

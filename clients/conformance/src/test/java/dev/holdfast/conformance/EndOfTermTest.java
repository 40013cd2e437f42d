package dev.holdfast.conformance;

import static dev.holdfast.conformance.LanguageClients.LONG_TIMEOUT;
import static dev.holdfast.conformance.LanguageClients.SHARDS;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.conformance.Driver.Call;
import dev.holdfast.conformance.LanguageClients.Language;
import io.vertx.core.json.JsonObject;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.stream.Stream;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A term ends when its pod does no work, and not before. Each scenario also fails if any work has overlapped. */
@Tag("slice-workers")
class EndOfTermTest extends Scenarios {
    private static final List<String> KINDS = List.of("leader", "shards", "key");

    /** Longer than it takes until shards move to a pod that has joined. */
    private static final Duration SETTLING = Duration.ofSeconds(8);

    private static List<Holder> holders(Language each, Driver process) {
        return KINDS.stream().map(kind -> holder(each, process, kind, "hold")).toList();
    }

    private static List<Call> standbys(Language each, Driver process, Stream<String> kinds) {
        return kinds.map(kind -> process.call(kind, each.lock(kind), "hold", LONG_TIMEOUT, kind))
                .toList();
    }

    private static JsonObject withoutId(Language each, String kind) {
        return new JsonObject(send("GET", each.urlOfA() + "/v1/locks/" + each.lock(kind)));
    }

    @Order(1)
    @Test
    void plainHttpKeepsTheLockAfterAWorkerWhileTheOtherPodStandsDown() {
        bed.run(each -> {
            holder(each, "leader", "return").call().result();
            String inB = each.urlOfB() + "/v1/locks/" + each.lock("leader");
            Long ofB = await().until(() -> new JsonObject(send("GET", inB)).getLong("fencingToken"), Objects::nonNull);
            send("POST", inB + "/resign", "{\"fencingToken\":" + ofB + ",\"standDown\":\"12s\"}");
            Callable<Long> token = () -> withoutId(each, "leader").getLong("fencingToken");

            Long first = await().atMost(LONG_TIMEOUT).until(token, Objects::nonNull);

            await().during(lease().plusSeconds(1))
                    .atMost(LONG_TIMEOUT)
                    .failFast("the term has ended", () -> !first.equals(token.call()))
                    .until(token, first::equals);
        });
    }

    @Order(0)
    @Test
    void shardsWhoseWorkFailsInOnePodStayWithAHealthyOne() {
        bed.run(each -> {
            List<Call> healthy = standbys(each, each.b(), Stream.of("shards"));
            awaitRunning(healthy, SHARDS);

            each.inA("shards", "throw", Duration.ZERO).await("start", 1);

            await().during(SETTLING)
                    .atMost(LONG_TIMEOUT)
                    .until(() -> Call.running(healthy).size() == SHARDS);
            bed.injectFaultAndReplacePods(() -> {});
        });
    }

    @Order(2)
    @Test
    void readerWithoutAnIdKeepsNoShardsForAWorkerThatHasDied() {
        bed.run(each -> {
            Driver dying = each.startInA();
            holder(each, dying, "shards", "hold");
            List<Call> healthy = standbys(each, each.b(), Stream.of("shards"));
            awaitRunning(healthy, SHARDS / 2);

            dying.halt("KILL");
            bed.injectFaultAndReplacePods(() -> {
                bed.a.kill(); // The next sidecar must know that this pod has had workers.
                bed.a.restart();
                await().atMost(LONG_TIMEOUT)
                        .ignoreExceptions()
                        .until(() -> bed.a.apiGet("/v1/locks").statusCode() == 200);
            });

            // The reader joins once, and the shards that it gets come back.
            await().pollInterval(Duration.ofMillis(300))
                    .during(SETTLING)
                    .atMost(LONG_TIMEOUT.plus(SETTLING))
                    .until(() ->
                            withoutId(each, "shards").getJsonArray("shards").isEmpty()
                                    && Call.running(healthy).size() == SHARDS);
            assertThat(withoutId(each, "shards").getString("message")).contains("/status");
        });
    }

    @Order(3)
    @Test
    void secondCrashHandsOverToAHealthyPod() {
        bed.run(each -> {
            leadOnceInB(each);
            List<Driver> processes = List.of(each.startInA(), each.startInA(), each.startInA());
            List<Holder> holders = holders(each, processes.getFirst());
            List<Call> healthy = standbys(each, each.b(), KINDS.stream());
            bed.injectFaultAndReplacePods(() -> {});

            processes.getFirst().halt("KILL");
            Thread.sleep(300); // A real replacement needs longer to start.
            List<Call> second = standbys(each, processes.get(1), KINDS.stream().limit(2));
            assertThat(second.getFirst().await("start", 1).getFirst().number())
                    .isGreaterThan(holders.getFirst().token());
            second.getLast().await("start", 1);
            processes.get(1).halt("KILL");
            Thread.sleep(300);
            List<Call> third = standbys(each, processes.get(2), KINDS.stream().limit(2));

            awaitRunning(healthy, 2 + SHARDS);
            Thread.sleep(SETTLING);
            assertThat(third).allMatch(call -> call.entries("start").isEmpty());

            healthy.forEach(Call::cancel);
            awaitRunning(third, 1 + SHARDS);
        });
    }

    /** One shard is handed over meanwhile, because pod b joins. */
    @Order(RUN_LAST_ORDER)
    @Test
    void longLeaseProtectsAStepThatBlocksForLongerThanTheValidity() throws Exception {
        replacePods(Duration.ofSeconds(24), 0);
        bed.run(each -> {
            leadOnceInB(each);
            Driver blocking = each.startInA();
            holders(each, blocking);

            blocking.signal("STOP");
            List<Call> rivals = standbys(each, each.b(), KINDS.stream());
            Thread.sleep(Duration.ofSeconds(14));

            assertThat(rivals).flatMap(call -> call.entries("start")).isEmpty();
            blocking.halt("KILL");
            awaitRunning(rivals, 2 + SHARDS);
        });
    }
}

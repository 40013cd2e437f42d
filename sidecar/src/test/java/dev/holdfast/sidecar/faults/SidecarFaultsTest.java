package dev.holdfast.sidecar.faults;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.redlock.internal.redis.FaultProxy;
import dev.holdfast.redlock.internal.redis.InvalidResponse;
import dev.holdfast.sidecar.http.EventReader;
import io.vertx.core.json.JsonObject;
import java.net.Socket;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Sidecars that are killed, frozen, cut off or terminated, and nodes that restart empty. */
@Tag("slice-sidecar")
@Timeout(120)
class SidecarFaultsTest extends TwoSidecars {

    private static long token(JsonObject state) {
        return state.getLong("fencingToken");
    }

    private long tokenOfA() throws InterruptedException {
        return token(a.state().orElseThrow());
    }

    @Test
    void nextHolderAfterAKilledOneHasALargerToken() throws Exception {
        long token = tokenOfA();
        a.kill();
        JsonObject state = b.await(AWAIT_TIMEOUT, held -> held.getBoolean("held"));
        assertThat(token(state)).isGreaterThan(token);
    }

    @Test
    void terminatedHolderHandsOverBeforeItExits() throws Exception {
        long token = tokenOfA();
        int code = a.terminate();
        assertThat(code).isZero();
        JsonObject state = b.await(AWAIT_TIMEOUT, held -> held.getBoolean("held"));
        assertThat(token(state)).isGreaterThan(token);
        awaitHandoverToB("payments");
    }

    @Test
    void frozenHolderNeverReportsAnExpiredLeaseAsHeld() throws Exception {
        long token = tokenOfA();
        a.signal("STOP");
        List<CompletableFuture<JsonObject>> askedWhileFrozen = new ArrayList<>();
        for (int i = 0; i < 20; i++) {
            askedWhileFrozen.add(a.stateAsync());
        }
        JsonObject successor = b.await(AWAIT_TIMEOUT, state -> state.getBoolean("held"));
        a.signal("CONT");
        for (CompletableFuture<JsonObject> answer : askedWhileFrozen) {
            assertThat(answer.get(20, TimeUnit.SECONDS).getBoolean("held")).isFalse();
        }
        a.await(AWAIT_TIMEOUT, state -> !state.getBoolean("held") && holderIs(state, "pod-b"));
        assertThat(token(successor)).isGreaterThan(token);
        assertThat(b.isHolder()).isTrue();
    }

    @Test
    void longPollsAndStreamsNeverReportAnExpiredLeaseAsHeld() throws Exception {
        long token = tokenOfA();
        try (EventReader events = a.events()) {
            assertThat(events.next().held()).isTrue();
            a.signal("STOP");
            List<CompletableFuture<JsonObject>> askedWhileFrozen = new ArrayList<>();
            for (int i = 0; i < 20; i++) {
                askedWhileFrozen.add(a.stateAsync("?until=held&timeout=1s"));
            }
            CompletableFuture<EventReader> streamedWhileFrozen = CompletableFuture.supplyAsync(() -> {
                try {
                    return a.events();
                } catch (Exception e) {
                    throw new AssertionError(e);
                }
            });
            JsonObject successor = b.await(AWAIT_TIMEOUT, state -> state.getBoolean("held"));
            a.signal("CONT");
            assertThat(events.await(event -> !event.name().equals(":")).name()).isEqualTo("lost");
            for (CompletableFuture<JsonObject> answer : askedWhileFrozen) {
                assertThat(answer.get(20, TimeUnit.SECONDS).getBoolean("held")).isFalse();
            }
            try (EventReader late = streamedWhileFrozen.get(20, TimeUnit.SECONDS)) {
                EventReader.Event first = late.next();
                assertThat(first.name()).isEqualTo("state");
                assertThat(first.held()).isFalse();
            }
            events.await(event -> holderIs(event.data(), "pod-b"));
            assertThat(events.seen().stream().skip(1)).noneMatch(EventReader.Event::held);
            assertThat(token(successor)).isGreaterThan(token);
        }
    }

    @Test
    void maximumNumberOfStreamsFitsIntoMemory() throws Exception {
        long token = tokenOfA();
        List<Socket> readers = new ArrayList<>();
        try {
            for (int i = 0; i < 1000; i++) {
                Socket reader = a.openUnreadEventStream();
                readers.add(reader);
                assertThat(reader.getInputStream().read()).isEqualTo('H');
            }
            assertThat(a.state().orElseThrow().getLong("fencingToken")).isEqualTo(token);
            // All streams receive the loss at once.
            assertThat(a.terminate()).isZero();
            awaitHandoverToB("payments");
        } finally {
            for (Socket reader : readers) {
                reader.close();
            }
        }
    }

    /** The port of probes and metrics is open to the whole network. */
    @Test
    void clientsThatDoNotReadTheirMetricsCauseNoLoss() throws Exception {
        long token = tokenOfA();
        List<Socket> silent = new ArrayList<>();
        try {
            for (int i = 0; i < 1000; i++) {
                silent.add(a.openUnreadMetricsConnection());
            }
            assertThat(a.metrics()).contains("holdfast_node_state");
            assertThat(tokenOfA()).isEqualTo(token);
        } finally {
            for (Socket each : silent) {
                each.close();
            }
        }
    }

    @Test
    void holderThatIsCutOffStopsBeforeTheNextOneBegins() throws Exception {
        long token = tokenOfA();
        proxiesOfA.forEach(FaultProxy::dropAllData);
        CompletableFuture<JsonObject> successor = CompletableFuture.supplyAsync(() -> {
            try {
                return b.await(AWAIT_TIMEOUT, state -> state.getBoolean("held"));
            } catch (Exception e) {
                throw new AssertionError(e);
            }
        });
        while (!successor.isDone()) {
            // Reads b first. Otherwise b could begin to hold between the two answers, after a has stopped.
            boolean bHolds = b.isHolder();
            boolean aHolds = a.isHolder();
            assertThat(bHolds && aHolds).isFalse();
        }
        assertThat(token(successor.get())).isGreaterThan(token);
        proxiesOfA.forEach(FaultProxy::heal);
        a.await(AWAIT_TIMEOUT, state -> holderIs(state, "pod-b"));
    }

    @Test
    void lossOfAMinorityChangesNothing() throws Exception {
        long token = tokenOfA();
        cluster.server(1).kill();
        for (long until = System.nanoTime() + LEASE.multipliedBy(2).toNanos(); System.nanoTime() < until; ) {
            assertThat(tokenOfA()).isEqualTo(token);
            Thread.sleep(20);
        }
        cluster.server(1).start();
        a.await(AWAIT_TIMEOUT, state -> state.getJsonObject("quorum").getInteger("reachable") == 3);
        assertThat(tokenOfA()).isEqualTo(token);
    }

    /**
     * These answers would need more memory, or a deeper stack, than a sidecar has. The first one has a type that Jedis
     * does not expect.
     */
    @Test
    void nodeWithInvalidAnswersChangesNothing() throws Exception {
        long token = tokenOfA();
        for (InvalidResponse answer : List.of(
                InvalidResponse.OK,
                InvalidResponse.TWO_GIGABYTES,
                InvalidResponse.ENDLESS_LINE,
                InvalidResponse.NESTED_WITHOUT_END,
                InvalidResponse.A_MILLION_ERRORS)) {
            proxiesOfA.get(2).rewriteResponses(answer);
            a.await(AWAIT_TIMEOUT, state -> state.getJsonObject("quorum").getInteger("reachable") == 2);
            proxiesOfA.get(2).rewriteResponses(UnaryOperator.identity());
            a.await(AWAIT_TIMEOUT, state -> state.getJsonObject("quorum").getInteger("reachable") == 3);
            assertThat(tokenOfA()).as(answer.name()).isEqualTo(token);
        }
    }

    @Test
    void nextTokenAfterTheLossOfAMajorityIsLarger() throws Exception {
        long token = tokenOfA();
        cluster.server(0).kill();
        cluster.server(1).kill();
        a.await(AWAIT_TIMEOUT, state -> state.getString("state").equals("NoQuorum"));
        b.await(AWAIT_TIMEOUT, state -> state.getString("state").equals("NoQuorum"));
        cluster.server(0).start();
        cluster.server(1).start();
        long next = 0;
        while (next == 0) {
            for (SidecarProcess each : List.of(a, b)) {
                next = Math.max(
                        next,
                        each.state()
                                .filter(state -> state.getBoolean("held"))
                                .map(SidecarFaultsTest::token)
                                .orElse(0L));
            }
        }
        assertThat(next).isGreaterThan(token);
    }

    @Test
    void leaseSurvivesBrokenConnections() throws Exception {
        long token = tokenOfA();
        for (int i = 0; i < 5; i++) {
            proxiesOfA.forEach(FaultProxy::closeConnections);
            Thread.sleep(LEASE.dividedBy(4).toMillis());
        }
        assertThat(tokenOfA()).isEqualTo(token);
    }
}

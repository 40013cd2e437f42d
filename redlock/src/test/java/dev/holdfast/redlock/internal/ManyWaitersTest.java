package dev.holdfast.redlock.internal;

import static dev.holdfast.redlock.internal.AsyncAcquire.acquireAsync;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.redlock.Acquisition;
import dev.holdfast.redlock.Contender;
import dev.holdfast.redlock.Lease;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.internal.acquire.LocalWaitQueue;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/** A process with more waiters for one key than the front of its {@link LocalWaitQueue} holds. */
class ManyWaitersTest {

    private static final Duration LEASE = Duration.ofSeconds(10);
    private static final Duration SECOND = Duration.ofSeconds(1);
    private static final Duration MOMENT = VirtualNodes.ROUND_TRIP.multipliedBy(3);
    private static final Lock KEY = Lock.key("orders/1", LEASE);

    private final VirtualNodes nodes = VirtualNodes.withFixedLatency();

    @ParameterizedTest
    @ValueSource(ints = {1, 5})
    void tenTimesTheWaitersCostTenTimesAsMuch(int processes) {
        long few = workToServe(100, processes);

        assertThat(workToServe(1000, processes)).isLessThan(12 * few);
    }

    private static long workToServe(int waiters, int processes) {
        VirtualNodes own = VirtualNodes.withFixedLatency();
        List<InternalRedlock> clients = IntStream.range(0, processes)
                .mapToObj(i -> own.client("p" + i, LEASE))
                .toList();
        Lease first = held(own, "holder");
        List<CompletableFuture<Void>> served = IntStream.range(0, waiters)
                .mapToObj(i -> acquireAsync(clients.get(i % processes), KEY, Contender.FOREVER)
                        .thenAccept(result -> lease(result).release()))
                .toList();
        own.advance(MOMENT);
        first.release();
        own.advance(Duration.ofMillis(10L * waiters));
        assertThat(served).allMatch(CompletableFuture::isDone);
        return own.requests() + own.notifications() + own.waitersCounted();
    }

    @Test
    void waitersOfSeveralProcessesAcquireInTheOrderOfTheirArrival() {
        Lease first = held(nodes, "holder");
        List<InternalRedlock> clients =
                List.of(nodes.client("a", LEASE), nodes.client("b", LEASE), nodes.client("c", LEASE));
        List<Integer> served = new ArrayList<>();
        for (int i = 0; i < 120; i++) {
            int number = i;
            // Thirty of one process, thirty of another, and then all in turn.
            InternalRedlock client = clients.get(i < 60 ? i / 30 : i % 3);
            acquireAsync(client, KEY, Contender.FOREVER).thenAccept(result -> {
                served.add(number);
                nodes.schedule(MOMENT.toNanos(), lease(result)::release);
            });
            nodes.advance(MOMENT);
        }
        first.release();
        nodes.advance(SECOND.multipliedBy(2));

        assertThat(served).hasSize(120).isSorted();
    }

    /** None of them is at the front for as long as the lease. */
    @Test
    void waitersThatGiveUpOneAfterTheOtherTakeOverFromACrashedHolder() {
        InternalRedlock holder = nodes.client("holder", LEASE);
        acquireAsync(holder, KEY, Duration.ZERO);
        InternalRedlock client = nodes.client("a", LEASE);
        List<CompletableFuture<Acquisition>> asked = IntStream.rangeClosed(1, 300)
                .mapToObj(i -> acquireAsync(client, KEY, Duration.ofMillis(100L * i)))
                .toList();
        nodes.advance(LEASE.dividedBy(2));
        holder.close();
        nodes.advance(LEASE);

        assertThat(asked)
                .filteredOn(CompletableFuture::isDone)
                .anyMatch(result -> result.join() instanceof Acquisition.Acquired);
    }

    @Test
    void lastWaiterKnowsThePresentHolder() {
        Lease first = held(nodes, "first");
        acquireAsync(nodes.client("second", LEASE), KEY, Contender.FOREVER);
        nodes.advance(MOMENT);
        InternalRedlock client = nodes.client("a", LEASE);
        IntStream.range(0, 20).forEach(_ -> acquireAsync(client, KEY, Contender.FOREVER));
        CompletableFuture<Acquisition> result = new CompletableFuture<>();
        Contender last = client.contend(KEY, SECOND, result::complete);
        last.start();
        nodes.advance(MOMENT);
        assertThat(last.holder()).map(Acquisition.Holder::pod).hasValue("first");

        first.release();
        nodes.advance(SECOND.dividedBy(2));
        assertThat(last.holder()).map(Acquisition.Holder::pod).hasValue("second");

        nodes.advance(SECOND);
        assertThat(result)
                .isCompletedWithValueMatching(refusal -> refusal instanceof Acquisition.HeldByAnother held
                        && held.holder().pod().equals("second"));
    }

    @Test
    void waitersForAVanishedHolderAllNoticeItsNextRenewal() {
        held(nodes, "holder");
        InternalRedlock client = nodes.client("a", LEASE);
        IntStream.range(0, 20).forEach(_ -> acquireAsync(client, KEY, Contender.FOREVER));
        List<CompletableFuture<Acquisition>> asked = new ArrayList<>();
        // Half of them come just before the renewal, which is due after a third of the lease.
        for (Duration pause : List.of(LEASE.dividedBy(3).minusMillis(10), Duration.ofMillis(200))) {
            IntStream.range(0, 50).forEach(_ -> asked.add(acquireAsync(client, KEY, Contender.WHILE_VANISHED)));
            nodes.advance(pause);
        }

        assertThat(asked).allMatch(result -> result.getNow(null) instanceof Acquisition.HeldByAnother);
    }

    static LongStream seeds() {
        return LongStream.rangeClosed(1, 40);
    }

    /** Waiters come, give up and withdraw, a process crashes, and nodes fail. */
    @ParameterizedTest
    @MethodSource("seeds")
    void atMostOneHoldsAndNoWaiterIsForgotten(long seed) {
        Random random = new Random(seed);
        List<InternalRedlock> clients =
                List.of(nodes.client("a", LEASE), nodes.client("b", LEASE), nodes.client("crashes", LEASE));
        List<Lease> leases = new ArrayList<>();
        List<CompletableFuture<Acquisition>> asked = new ArrayList<>();
        List<CompletableFuture<Void>> checks = new ArrayList<>();
        List<Duration> waits = List.of(Contender.FOREVER, Contender.FOREVER, Contender.WHILE_VANISHED, SECOND, MOMENT);
        for (int i = 0; i < 150; i++) {
            CompletableFuture<Acquisition> result =
                    acquireAsync(clients.get(random.nextInt(3)), KEY, waits.get(random.nextInt(waits.size())));
            asked.add(result);
            checks.add(result.handle((acquisition, _) -> acquisition).thenAccept(acquisition -> {
                if (acquisition instanceof Acquisition.Acquired(var lease)) {
                    assertThat(leases)
                            .noneMatch(Lease::isHeld)
                            .allMatch(old -> old.fencingToken() < lease.fencingToken());
                    leases.add(lease);
                    nodes.schedule(random.nextLong(SECOND.toNanos() / 3), lease::release);
                }
            }));
            if (random.nextInt(5) == 0) {
                asked.get(random.nextInt(asked.size())).cancel(false);
            }
            if (random.nextInt(20) == 0) {
                nodes.server(random.nextInt(3)).reachable(random.nextInt(3) > 0);
            }
            if (i == 100) {
                clients.getLast().close();
            }
            nodes.advance(Duration.ofNanos(random.nextLong(50_000_000)));
        }
        IntStream.range(0, 3).forEach(node -> nodes.server(node).reachable(true));
        nodes.advance(LEASE.multipliedBy(6));

        assertThat(checks).allSatisfy(check -> assertThat(check).isCompleted());
        assertThat(leases).hasSizeGreaterThan(15);
    }

    private static Lease held(VirtualNodes on, String holder) {
        CompletableFuture<Acquisition> result = acquireAsync(on.client(holder, LEASE), KEY, Duration.ZERO);
        on.advance(MOMENT);
        return lease(result.join());
    }

    private static Lease lease(Acquisition result) {
        return ((Acquisition.Acquired) result).lease();
    }
}

package dev.holdfast.redlock.internal;

import static dev.holdfast.redlock.internal.AsyncAcquire.acquireAsync;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.redlock.Acquisition;
import dev.holdfast.redlock.Acquisition.Acquired;
import dev.holdfast.redlock.Contender;
import dev.holdfast.redlock.Lease;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.RedlockObserver;
import dev.holdfast.redlock.internal.acquire.SlotWatchLimiter;
import dev.holdfast.redlock.internal.protocol.Request;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Locks with several holders. Each holder has its own slot, which is a separate lock on the nodes. */
class SeveralHoldersTest {

    private static final Duration LEASE = Duration.ofSeconds(30);
    private static final Lock THREE = Lock.named("reports", LEASE).withHolders(3);
    private static final Lock FIFTY = Lock.key("exports", LEASE).withHolders(50);
    private static final Duration ROUND_TRIPS = VirtualNodes.ROUND_TRIP.multipliedBy(20);

    private final VirtualNodes nodes = VirtualNodes.withFixedLatency();

    private List<CompletableFuture<Acquisition>> askAll(int clients, Duration wait) {
        List<CompletableFuture<Acquisition>> asked = new ArrayList<>();
        for (int i = 0; i < clients; i++) {
            asked.add(acquireAsync(nodes.client("client" + i, LEASE), THREE, wait));
        }
        nodes.advance(ROUND_TRIPS);
        return asked;
    }

    private static List<Lease> held(List<CompletableFuture<Acquisition>> asked) {
        return asked.stream()
                .filter(one -> one.isDone() && !one.isCancelled())
                .map(CompletableFuture::join)
                .filter(Acquired.class::isInstance)
                .map(acquired -> ((Acquired) acquired).lease())
                .filter(Lease::isHeld)
                .toList();
    }

    @Test
    void eachHolderHasItsOwnSlotAndTheNextContenderIsRefused() {
        List<CompletableFuture<Acquisition>> asked = askAll(3, Duration.ZERO);

        assertThat(held(asked)).extracting(Lease::slot).containsExactlyInAnyOrder(0, 1, 2);
        assertThat(held(asked)).extracting(Lease::lock).containsOnly("reports");

        CompletableFuture<Acquisition> next = acquireAsync(nodes.client("late", LEASE), THREE, Duration.ZERO);
        nodes.advance(ROUND_TRIPS);

        assertThat(next).isCompletedWithValueMatching(Acquisition.HeldByAnother.class::isInstance);
    }

    @Test
    void releaseLetsOneWaiterAcquire() {
        List<CompletableFuture<Acquisition>> asked = askAll(10, Contender.FOREVER);
        assertThat(held(asked)).hasSize(3);

        Lease released = held(asked).getFirst();
        released.release();
        nodes.advance(ROUND_TRIPS);

        assertThat(held(asked)).hasSize(3).doesNotContain(released);
        assertThat(asked.stream().filter(CompletableFuture::isDone)).hasSize(4);
    }

    @Test
    void slotOfACrashedHolderIsTakenOverAfterItsLease() {
        for (int node = 0; node < 3; node++) {
            nodes.server(node)
                    .write(new Request.Acquire(
                            THREE.slotName(1),
                            "x.1@crashed",
                            1,
                            LEASE.toMillis(),
                            0,
                            Request.ExpiryEvidence.NO_EXPIRY_EVIDENCE,
                            "",
                            5));
        }
        List<CompletableFuture<Acquisition>> asked = askAll(3, Contender.FOREVER);
        assertThat(held(asked)).extracting(Lease::slot).containsExactlyInAnyOrder(0, 2);

        nodes.advance(LEASE.plus(ROUND_TRIPS));

        assertThat(held(asked)).extracting(Lease::slot).containsExactlyInAnyOrder(0, 1, 2);
    }

    /** A caller that only polls must still take over from a crashed holder, even if it often acquires another slot. */
    @Test
    void contenderKeepsObservationsOfSlotsThatItDidNotTry() {
        Lock two = THREE.withHolders(2);
        for (int node = 0; node < 3; node++) {
            nodes.server(node)
                    .write(new Request.Acquire(
                            two.slotName(1),
                            "x.1@crashed",
                            1,
                            LEASE.toMillis(),
                            0,
                            Request.ExpiryEvidence.NO_EXPIRY_EVIDENCE,
                            "",
                            5));
        }
        InternalRedlock poller = nodes.client("poller", LEASE);
        for (int second = 0; second <= LEASE.toSeconds(); second++) {
            CompletableFuture<Acquisition> polled = acquireAsync(poller, two, Duration.ZERO);
            nodes.advance(ROUND_TRIPS);
            held(List.of(polled)).forEach(Lease::release);
            nodes.advance(Duration.ofSeconds(1));
        }
        CompletableFuture<Acquisition> other =
                acquireAsync(nodes.client("other", LEASE), two.withHolders(1), Duration.ZERO);
        nodes.advance(ROUND_TRIPS);
        assertThat(held(List.of(other))).hasSize(1);

        CompletableFuture<Acquisition> polled = acquireAsync(poller, two, Duration.ZERO);
        nodes.advance(ROUND_TRIPS);

        assertThat(held(List.of(polled))).extracting(Lease::slot).containsExactly(1);
    }

    /** This allows the number of holders to be raised while a pod with the old setting holds the lock. */
    @Test
    void contenderConfiguredForOneHolderUsesTheFirstSlot() {
        CompletableFuture<Acquisition> alone =
                acquireAsync(nodes.client("old", LEASE), THREE.withHolders(1), Duration.ZERO);
        nodes.advance(ROUND_TRIPS);

        List<CompletableFuture<Acquisition>> asked = askAll(3, Duration.ZERO);

        assertThat(held(List.of(alone))).extracting(Lease::slot).containsExactly(0);
        assertThat(held(asked)).extracting(Lease::slot).containsExactlyInAnyOrder(1, 2);
    }

    private List<Lease> fill(InternalRedlock client, Lock lock) {
        List<CompletableFuture<Acquisition>> asked = new ArrayList<>();
        for (int i = 0; i < lock.holders(); i++) {
            asked.add(acquireAsync(client, lock, Duration.ZERO));
            nodes.advance(ROUND_TRIPS);
        }
        assertThat(held(asked)).hasSize(lock.holders());
        return held(asked);
    }

    @Test
    void refusalTakesTwoRoundTripsAndTheLastFreeSlotThree() {
        List<Lease> leases = fill(nodes.client("holder", LEASE), FIFTY);
        InternalRedlock caller = nodes.client("caller", LEASE);

        CompletableFuture<Acquisition> refused = acquireAsync(caller, FIFTY, Duration.ZERO);
        nodes.advance(VirtualNodes.ROUND_TRIP.multipliedBy(2));
        assertThat(refused).isCompletedWithValueMatching(Acquisition.HeldByAnother.class::isInstance);

        leases.get(17).release();
        nodes.advance(ROUND_TRIPS);
        CompletableFuture<Acquisition> last = acquireAsync(caller, FIFTY, Duration.ZERO);
        nodes.advance(VirtualNodes.ROUND_TRIP.multipliedBy(3));
        assertThat(held(List.of(last))).hasSize(1);
    }

    @Test
    void tooFewNodesAreNeverReportedAsAFullLock() {
        fill(nodes.client("holder", LEASE), FIFTY);
        CompletableFuture<Acquisition> asked = acquireAsync(nodes.client("caller", LEASE), FIFTY, Duration.ZERO);
        nodes.advance(VirtualNodes.ROUND_TRIP.dividedBy(2));

        nodes.server(0).reachable(false);
        nodes.server(1).reachable(false);
        nodes.advance(LEASE.dividedBy(3));

        assertThat(asked).isCompletedWithValueMatching(Acquisition.NoQuorum.class::isInstance);
    }

    @Test
    void callersWithoutAWaitTakeOverAllSlotsOfAnOverdueProcess() {
        VirtualProcess lost = new VirtualProcess(nodes);
        Lock five = FIFTY.withHolders(5);
        fill(nodes.client("lost", LEASE, lost), five);
        lost.kill();
        nodes.advance(LEASE.multipliedBy(2));

        List<CompletableFuture<Acquisition>> asked = IntStream.range(0, 5)
                .mapToObj(i -> acquireAsync(nodes.client("new" + i, LEASE), five, Duration.ZERO))
                .toList();
        nodes.advance(LEASE.plusSeconds(5));

        assertThat(held(asked)).hasSize(5);
    }

    @ParameterizedTest
    @ValueSource(ints = {2, 7, 50})
    void noSlotStaysFreeWhileCallersWait(int holders) {
        Lock lock = FIFTY.withHolders(holders);
        List<InternalRedlock> clients = List.of(nodes.client("a", LEASE), nodes.client("b", LEASE));
        Random random = new Random(holders);
        List<CompletableFuture<Acquisition>> asked = new ArrayList<>();
        for (int i = 0; i < 150; i++) {
            asked.add(acquireAsync(clients.get(random.nextInt(2)), lock, Duration.ofMinutes(5)));
        }
        for (int left = asked.size(); left > 0; ) {
            nodes.advance(Duration.ofMillis(500));
            List<Lease> held = new ArrayList<>(held(asked));
            assertThat(held).hasSize(Math.min(holders, left));
            Collections.shuffle(held, random);
            List<Lease> done = held.subList(0, 1 + random.nextInt(held.size()));
            done.forEach(Lease::release);
            left -= done.size();
        }
    }

    @Test
    void watchedSlotsAreLimitedAndACallerBeyondTheLimitFindsAFreeOneAtItsTimeout() {
        AtomicInteger watched = new AtomicInteger();
        InternalRedlock caller = nodes.client("caller", LEASE, new VirtualProcess(nodes), new RedlockObserver() {
            @Override
            public void joinedQueue(String lock) {
                watched.incrementAndGet();
            }
        });
        InternalRedlock holder = nodes.client("holder", LEASE);
        List<Lock> keys = IntStream.range(0, 30)
                .mapToObj(i -> Lock.key("key" + i, LEASE).withHolders(50))
                .toList();
        List<List<Lease>> leases = keys.stream().map(key -> fill(holder, key)).toList();
        List<CompletableFuture<Acquisition>> asked = keys.stream()
                .map(key -> acquireAsync(caller, key, Duration.ofSeconds(2)))
                .toList();
        nodes.advance(Duration.ofSeconds(1));
        assertThat(watched).hasValue(SlotWatchLimiter.MAX_WATCHED_SLOTS + 10);

        leases.getLast().getFirst().release();
        nodes.advance(Duration.ofSeconds(2));

        assertThat(asked).allMatch(CompletableFuture::isDone);
        assertThat(held(asked)).extracting(Lease::lock).containsExactly("key29");
    }

    @Test
    void withdrawingLeavesAllSlots() {
        List<CompletableFuture<Acquisition>> asked = askAll(4, Contender.FOREVER);
        held(asked).forEach(Lease::release);
        asked.forEach(one -> one.cancel(false));
        nodes.advance(ROUND_TRIPS);

        assertThat(held(askAll(3, Duration.ZERO))).hasSize(3);
    }
}

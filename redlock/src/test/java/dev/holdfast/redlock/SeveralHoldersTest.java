package dev.holdfast.redlock;

import static dev.holdfast.redlock.AsyncAcquire.acquireAsync;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.redlock.Acquisition.Acquired;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/** Locks with several holders. Each holder has its own slot, which is a separate lock on the nodes. */
class SeveralHoldersTest {

    private static final Duration LEASE = Duration.ofSeconds(30);
    private static final Lock THREE = Lock.named("reports", LEASE).withHolders(3);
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
                            Request.Witness.NO_EXPIRY_EVIDENCE,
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
                            Request.Witness.NO_EXPIRY_EVIDENCE,
                            "",
                            5));
        }
        Redlock poller = nodes.client("poller", LEASE);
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

    @Test
    void withdrawingLeavesAllSlots() {
        List<CompletableFuture<Acquisition>> asked = askAll(4, Contender.FOREVER);
        held(asked).forEach(Lease::release);
        asked.forEach(one -> one.cancel(false));
        nodes.advance(ROUND_TRIPS);

        assertThat(held(askAll(3, Duration.ZERO))).hasSize(3);
    }
}

package dev.holdfast.redlock.internal;

import static dev.holdfast.redlock.internal.AsyncAcquire.acquireAsync;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.redlock.Acquisition;
import dev.holdfast.redlock.Contender;
import dev.holdfast.redlock.Lease;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.internal.protocol.CandidatePriority;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Many processes wait for one key, in virtual time. Each has one waiter. */
class WaitingProcessesTest {

    private static final Duration LEASE = Duration.ofSeconds(10);
    private static final Duration MOMENT = Duration.ofMillis(10);
    private static final Lock KEY = Lock.key("orders/1", LEASE);

    /** Process 0 holds the key, and the others wait in their order. Each of them releases it at once, but for the keeper. */
    private static final class Crowd {
        final VirtualNodes nodes;
        final List<VirtualProcess> processes = new ArrayList<>();
        final List<Lease> leases = new ArrayList<>();
        final List<Integer> served = new ArrayList<>();
        int keeper;
        int overlaps;

        Crowd(long seed, int waiters) {
            nodes = new VirtualNodes(seed);
            for (int i = 0; i <= waiters; i++) {
                int number = i;
                processes.add(new VirtualProcess(nodes));
                var _ = acquireAsync(nodes.client("p" + i, LEASE, processes.getLast()), KEY, Contender.FOREVER)
                        .thenAccept(result -> serve(number, ((Acquisition.Acquired) result).lease()));
                nodes.advance(Duration.ofMillis(101)); // Their wall clocks differ by up to 100 ms.
            }
        }

        private void serve(int number, Lease lease) {
            if (leases.stream().anyMatch(old -> old.isHeld() || old.fencingToken() >= lease.fencingToken())) {
                overlaps++;
            }
            leases.add(lease);
            served.add(number);
            if (number != keeper) {
                lease.release();
            }
        }
    }

    static LongStream seeds() {
        return LongStream.range(0, SampleSize.of(10, 100));
    }

    @Test
    void aReleaseWakesFewOfAHundredProcessesAndTheyKeepTheirOrder() {
        Crowd crowd = new Crowd(1, 100);
        long before = crowd.nodes.requests() + crowd.nodes.notifications();

        crowd.leases.getFirst().release();
        crowd.nodes.advance(Duration.ofMillis(400));

        assertThat(crowd.served).hasSize(101).isSorted();
        // If all were subscribed, the node would send 100 notifications for each hand-over on average.
        assertThat(crowd.nodes.requests() + crowd.nodes.notifications() - before)
                .isLessThan(100 * 30);
    }

    @ParameterizedTest
    @MethodSource("seeds")
    void theLastWaiterAcquiresSoonIfAllAheadCrashWhileItOnlyPolls(long seed) {
        Crowd crowd = new Crowd(seed, 80);
        crowd.keeper = crowd.nodes.random.nextInt(5, 40);
        crowd.leases.getFirst().release();
        for (int step = 0; step < 100 && !crowd.served.contains(crowd.keeper); step++) {
            crowd.nodes.advance(MOMENT);
        }

        crowd.processes.subList(crowd.keeper + 1, 80).forEach(VirtualProcess::kill);
        crowd.leases.getLast().release();
        crowd.nodes.advance(Duration.ofMillis(3 * 128 + 16)); // Two polls and its turn, with their round trips.

        assertThat(crowd.served).endsWith(80);
    }

    @ParameterizedTest
    @MethodSource("seeds")
    void faultsCauseNoOverlapAndNoWaiterIsForgotten(long seed) {
        Crowd crowd = new Crowd(seed, 60);
        var random = crowd.nodes.random;
        crowd.leases.getFirst().release();
        for (int fault = 0; fault < 30; fault++) {
            VirtualProcess victim = crowd.processes.get(random.nextInt(61));
            switch (random.nextInt(3)) {
                case 0 -> victim.setFrozen(true);
                case 1 -> victim.setCutOff(true);
                default -> crowd.nodes.setFull(0, random.nextBoolean());
            }
            crowd.nodes.schedule(random.nextLong(LEASE.toNanos()), () -> {
                victim.setCutOff(false);
                victim.setFrozen(false);
            });
            crowd.nodes.advance(MOMENT);
        }
        crowd.nodes.setFull(0, false);
        crowd.nodes.advance(LEASE.multipliedBy(4));

        assertThat(crowd.served).hasSize(61);
        assertThat(crowd.overlaps).isZero();
    }

    @Test
    void aStandbyThatSeesRenewalsPollsFourTimesInALeaseAndKeepsItsPlace() {
        long[] requests = new long[2];
        for (int waiters = 0; waiters < 2; waiters++) {
            Crowd crowd = new Crowd(1, waiters);
            InternalRedlock other = crowd.nodes.client("other", LEASE, new VirtualProcess(crowd.nodes));
            if (waiters == 0) { // It sends the same status requests as the standby.
                crowd.nodes.client("idle", LEASE, new VirtualProcess(crowd.nodes));
            }
            for (int step = 0; step < 1000; step++) {
                var isWaiting = other.isBetterWaiting(KEY, 0, CandidatePriority.STARTING);
                crowd.nodes.advance(LEASE.dividedBy(100));
                assertThat(isWaiting).isCompletedWithValue(waiters == 1);
            }
            requests[waiters] = crowd.nodes.requests();
        }

        assertThat(requests[1] - requests[0]).isBetween(35L, 48L);
    }
}

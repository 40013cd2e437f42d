package dev.holdfast.redlock.internal;

import static dev.holdfast.redlock.internal.protocol.CandidatePriority.LAST_PREFERENCE;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.redlock.Acquisition;
import dev.holdfast.redlock.Contender;
import dev.holdfast.redlock.Lease;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.internal.acquire.InternalContender;
import dev.holdfast.redlock.internal.protocol.CandidatePriority;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Standings and preferences are one order of the waiters, in which the standing counts first. */
class WaiterOrderTest {

    private static final List<CandidatePriority> BEST_FIRST = List.of(
            CandidatePriority.WORKS,
            CandidatePriority.DEGRADED,
            CandidatePriority.STARTING,
            CandidatePriority.FAILING,
            CandidatePriority.LEAVING);

    private static final Duration LEASE = Duration.ofSeconds(10);
    private static final Duration MOMENT = Duration.ofMillis(50);
    private static final Lock LOCK = Lock.named("payments", LEASE);
    private static final long NOW = 1_790_000_000_000_000L;
    private static final long YEAR = Duration.ofDays(365).toSeconds() * 1_000_000;

    private final VirtualNodes nodes = VirtualNodes.withFixedLatency();

    private final class Candidate {
        final CompletableFuture<Lease> lease = new CompletableFuture<>();
        final VirtualProcess process = new VirtualProcess(nodes);
        final InternalRedlock client;
        final InternalContender contender;
        int rank;

        Candidate(String name) {
            this.client = nodes.client(name, LEASE, process);
            this.contender = client.contend(LOCK, Contender.FOREVER, result -> {
                if (result instanceof Acquisition.Acquired(var acquired)) {
                    lease.complete(acquired);
                }
            });
        }

        void setPriority(CandidatePriority priority, int preference) {
            rank = BEST_FIRST.indexOf(priority) * (LAST_PREFERENCE + 1) + preference;
            contender.setPriority(priority, preference);
        }

        void standAnywhere(Random random) {
            setPriority(
                    random.nextInt(3) == 0 ? CandidatePriority.STARTING : CandidatePriority.WORKS,
                    random.nextInt(LAST_PREFERENCE + 1));
        }
    }

    private Candidate candidate(String name, int preference) {
        Candidate candidate = new Candidate(name);
        candidate.setPriority(CandidatePriority.WORKS, preference);
        candidate.contender.start();
        nodes.advance(MOMENT);
        return candidate;
    }

    @Test
    void callerThatContinuesItsWaitKeepsItsPlace() {
        Candidate holder = candidate("holder", 0);
        List<InternalRedlock> clients = List.of(nodes.client("a", LEASE), nodes.client("b", LEASE));
        List<CompletableFuture<Acquisition>> results = new ArrayList<>();
        for (int i = 0; i < 16; i++) {
            boolean timesOut = i == 0 || i == 12; // The second one is not among the first four of its process.
            results.add(AsyncAcquire.acquireAsync(clients.get(i % 2), LOCK, timesOut ? LEASE : Contender.FOREVER));
            nodes.advance(MOMENT);
        }
        nodes.advance(LEASE);
        for (int i : List.of(12, 0)) {
            assertThat(results.get(i)).isDone();
            results.set(i, new CompletableFuture<>());
            clients.getFirst()
                    .contend(LOCK, Contender.FOREVER, LEASE.plus(MOMENT.multipliedBy(16 - i)), results.get(i)::complete)
                    .start();
        }

        Lease lease = holder.lease.join();
        for (CompletableFuture<Acquisition> next : results) {
            nodes.advance(MOMENT);
            lease.release();
            nodes.advance(MOMENT);
            assertThat(next).isDone();
            lease = ((Acquisition.Acquired) next.join()).lease();
        }
    }

    static LongStream seeds() {
        return LongStream.range(0, SampleSize.of(30, 1000));
    }

    static IntStream preferences() {
        return IntStream.rangeClosed(0, LAST_PREFERENCE);
    }

    /** The places and fronts are part of the format in Redis, because the last release shares the queue during an upgrade. */
    @Test
    void noPreferenceCrossesTheFrontOfAStandingHoweverLongTheWaiterHasWaited() {
        Random random = new Random(37);
        List<CandidatePriority> standings = List.of(CandidatePriority.values());
        for (int i = 0; i < 2000; i++) {
            CandidatePriority priority = standings.get(random.nextInt(standings.size()));
            long place =
                    priority.queuePosition(NOW - random.nextLong(-YEAR, YEAR), random.nextInt(-1, LAST_PREFERENCE + 3));

            for (CandidatePriority other : standings) {
                assertThat(place < other.queuePositionBehindHigherPriorities(NOW))
                        .isEqualTo(priority.compareTo(other) < 0);
            }
            assertThat(CandidatePriority.couldWork(place, NOW))
                    .isEqualTo(priority.compareTo(CandidatePriority.FAILING) < 0);
            assertThat(Long.toString(place)).as("nodes compare places as text").hasSize(16);
        }
        assertThat(standings)
                .extracting(priority -> (priority.queuePosition(NOW, 0) - NOW) / 1e15)
                .containsExactly(0.0, 3.25, 3.439453125, 4.0, 6.0, 7.0);
        assertThat((CandidatePriority.STARTING.queuePositionBehindHigherPriorities(NOW) - NOW) / 1e15)
                .isEqualTo(3.5);
    }

    @ParameterizedTest
    @MethodSource("seeds")
    void bestLivingCandidateAcquiresAfterEachReleaseOrCrash(long seed) {
        Random random = new Random(seed * 7919);
        Candidate holder = candidate("holder", 0);
        List<Candidate> waiting = new ArrayList<>();
        for (int i = random.nextInt(2, 8); i > 0; i--) {
            waiting.add(candidate("p" + i, 0));
            waiting.getLast().standAnywhere(random);
        }
        nodes.advance(LEASE.dividedBy(2)); // All see the same renewal, and count the lease from it.

        long deadWaitsUntil = 0; // A dead waiter keeps its place for three polls, and gets its head start.
        while (!waiting.isEmpty()) {
            waiting.get(random.nextInt(waiting.size())).standAnywhere(random);
            nodes.advance(Duration.ofMillis(2 + random.nextInt(2000)));
            waiting.sort(Comparator.comparingInt(one -> one.rank));
            if (waiting.size() > 1 && random.nextInt(3) == 0) {
                waiting.removeFirst().process.kill();
                deadWaitsUntil = nodes.now() + LEASE.toNanos() * 3 / 8;
            }
            if (random.nextBoolean()) {
                holder.lease.join().release();
                nodes.advance(nodes.now() <= deadWaitsUntil ? MOMENT.plusMillis(1250) : MOMENT);
            } else {
                holder.process.kill();
                nodes.advance(LEASE.plus(MOMENT));
            }

            List<Candidate> holders =
                    waiting.stream().filter(one -> one.lease.isDone()).toList();
            assertThat(holders).extracting(one -> one.rank).containsExactly(waiting.getFirst().rank);
            holder = holders.getFirst();
            waiting.remove(holder);
        }
    }

    /** Each waiter counts the lease from its own first look at the record, and nobody waits for one that came late. */
    @Test
    void betterCandidateThatCameAfterTheLastRenewalDoesNotDelayTheFailover() {
        Candidate holder = candidate("holder", 0);
        Candidate early = candidate("early", 1);
        holder.process.kill();
        nodes.advance(Duration.ofSeconds(1));
        Candidate late = candidate("late", 0);

        nodes.advance(LEASE.minusMillis(500));

        assertThat(early.lease).isDone();
        assertThat(late.lease).isNotDone();
    }

    @ParameterizedTest
    @MethodSource("preferences")
    void onlyCandidateAcquiresAtOnce(int preference) {
        assertThat(candidate("alone", preference).lease).isDone();
    }

    @ParameterizedTest
    @MethodSource("preferences")
    void candidateBehindADeadOneIsAQuarterOfASecondLaterForEachRankAtMost(int preference) {
        Candidate holder = candidate("holder", 0);
        Candidate dead = candidate("dead", 0);
        Candidate worse = candidate("worse", preference);
        dead.process.kill();

        holder.lease.join().release();
        if (preference > 0) {
            nodes.advance(Duration.ofMillis(150L * preference));
            assertThat(worse.lease).isNotDone();
        }
        nodes.advance(Duration.ofMillis(100L * preference).plus(VirtualNodes.ROUND_TRIP.multipliedBy(5)));

        assertThat(worse.lease).isDone();
    }

    /** Otherwise a holder that is starting would keep the lock from a pod that works in the wrong zone. */
    @ParameterizedTest
    @MethodSource("preferences")
    void waiterThatWorksIsBetterThanAHolderThatStartsAndNoBetterThanOneThatWorks(int preference) {
        Candidate holder = candidate("holder", LAST_PREFERENCE);
        candidate("waiter", preference);

        CompletableFuture<Boolean> thanStarting = holder.client.isBetterWaiting(LOCK, 0, CandidatePriority.STARTING);
        CompletableFuture<Boolean> thanWorking = holder.client.isBetterWaiting(LOCK, 0, CandidatePriority.WORKS);
        nodes.advance(MOMENT);

        assertThat(thanStarting).isCompletedWithValue(true);
        assertThat(thanWorking).isCompletedWithValue(false);
    }
}

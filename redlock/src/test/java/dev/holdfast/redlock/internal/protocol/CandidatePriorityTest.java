package dev.holdfast.redlock.internal.protocol;

import static dev.holdfast.redlock.internal.AsyncAcquire.acquireAsync;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.redlock.Acquisition;
import dev.holdfast.redlock.Contender;
import dev.holdfast.redlock.Lease;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.internal.InternalRedlock;
import dev.holdfast.redlock.internal.VirtualNodes;
import dev.holdfast.redlock.internal.acquire.InternalContender;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Who cannot work lets others go first, and takes the lock if none of them does. */
class CandidatePriorityTest {

    private static final Duration LEASE = Duration.ofSeconds(10);
    private static final Duration MOMENT = Duration.ofMillis(50);
    private static final Duration LONGEST_HEAD_START = Duration.ofMillis(1750);
    private static final Lock LOCK = Lock.named("payments", LEASE);

    private final VirtualNodes nodes = VirtualNodes.withFixedLatency();

    private static final class Candidate implements Contender.Listener {
        final CompletableFuture<Lease> lease = new CompletableFuture<>();
        final List<Acquisition> refusals = new ArrayList<>();
        final InternalRedlock client;
        final InternalContender contender;
        CandidatePriority priority;

        Candidate(InternalRedlock client, Lock lock, CandidatePriority priority) {
            this.client = client;
            this.priority = priority;
            this.contender = client.contend(lock, Contender.FOREVER, this);
        }

        void setPriority(CandidatePriority now) {
            priority = now;
            contender.setPriority(now);
        }

        @Override
        public void onResult(Acquisition result) {
            if (result instanceof Acquisition.Acquired(var acquired)) {
                lease.complete(acquired);
            }
        }

        @Override
        public void onRefusal(Acquisition refusal) {
            refusals.add(refusal);
        }
    }

    private Candidate candidate(String name, CandidatePriority priority) {
        return candidate(name, LOCK, priority);
    }

    private Candidate candidate(String name, Lock lock, CandidatePriority priority) {
        Candidate candidate = new Candidate(nodes.client(name, LEASE), lock, priority);
        candidate.setPriority(priority);
        candidate.contender.start();
        nodes.advance(MOMENT);
        return candidate;
    }

    private Lease held() {
        return candidate("holder", CandidatePriority.WORKS).lease.getNow(null);
    }

    static LongStream seeds() {
        return LongStream.range(0, 60);
    }

    /** The candidates arrive in any order, and some change their standing while they wait. */
    @ParameterizedTest
    @MethodSource("seeds")
    void bestCandidateAcquiresAfterEachReleaseOrCrash(long seed) {
        Random random = new Random(seed);
        CandidatePriority[] all = CandidatePriority.values();
        Candidate holder = candidate("holder", CandidatePriority.WORKS);
        List<Candidate> waiting = new ArrayList<>(IntStream.range(0, 2 + random.nextInt(6))
                .mapToObj(i -> candidate("p" + i, all[random.nextInt(all.length)]))
                .toList());

        while (!waiting.isEmpty()) {
            waiting.get(random.nextInt(waiting.size())).setPriority(all[random.nextInt(all.length)]);
            nodes.advance(Duration.ofMillis(2 + random.nextInt(2000)));
            CandidatePriority best = waiting.stream()
                    .map(one -> one.priority)
                    .min(Comparator.naturalOrder())
                    .orElseThrow();
            if (random.nextBoolean()) {
                holder.lease.join().release();
                nodes.advance(MOMENT);
            } else {
                holder.client.close();
                nodes.advance(LEASE.plus(MOMENT));
            }

            List<Candidate> holders =
                    waiting.stream().filter(one -> one.lease.isDone()).toList();
            assertThat(holders).extracting(one -> one.priority).containsExactly(best);
            holder = holders.getFirst();
            waiting.remove(holder);
        }
    }

    @ParameterizedTest
    @EnumSource(CandidatePriority.class)
    void onlyCandidateAcquiresAtOnce(CandidatePriority priority) {
        assertThat(candidate("alone", priority).lease).isDone();
    }

    @Test
    void worseCandidateAcquiresAfterTheHeadStartIfTheBetterOneDoesNot() {
        Lease first = held();
        nodes.client("asleep", LEASE).contend(LOCK, Contender.FOREVER, _ -> {}).start(Duration.ofHours(1));
        Candidate leaving = candidate("leaving", CandidatePriority.LEAVING);

        first.release();
        nodes.advance(LONGEST_HEAD_START);
        assertThat(leaving.lease).isNotDone();
        nodes.advance(MOMENT);

        assertThat(leaving.lease).isDone();
    }

    /** The better candidate arrives after the other's last poll, and needs a moment, as on a busy machine. */
    @ParameterizedTest
    @ValueSource(ints = {1, 30, 150})
    void betterCandidateGoesFirstWhenResponsesAreSlow(int millis) {
        Lease first = held();
        Candidate failing = candidate("failing", CandidatePriority.FAILING);
        Candidate works = new Candidate(nodes.client("works", LEASE), LOCK, CandidatePriority.WORKS);
        works.contender.start(Duration.ofMillis(500));
        nodes.advance(MOMENT);
        nodes.respondAfter(Duration.ofMillis(millis));

        first.release();
        nodes.advance(Duration.ofSeconds(1));

        assertThat(failing.lease).isNotDone();
        assertThat(works.lease).isDone();
    }

    @Test
    void onlyCandidateWaitsForItsPollAndNotForTheHeadStart() {
        Lease first = held();
        Candidate failing = candidate("failing", CandidatePriority.FAILING);
        Duration responseTime = Duration.ofMillis(150);
        nodes.respondAfter(responseTime);
        nodes.server(0).reachable(false);

        first.release();
        nodes.advance(responseTime.multipliedBy(2).plus(MOMENT));

        assertThat(failing.lease).isDone();
    }

    /** Such a waiter sends the same requests as one of a version without standings. */
    @Test
    void waiterWithoutAStandingGoesFirstAndIsNotDelayed() {
        Lease first = held();
        Candidate starting = candidate("starting", CandidatePriority.STARTING);
        CompletableFuture<Acquisition> plain = acquireAsync(nodes.client("plain", LEASE), LOCK, Contender.FOREVER);
        nodes.advance(MOMENT);

        first.release();
        nodes.advance(VirtualNodes.ROUND_TRIP.multipliedBy(3));

        assertThat(plain).isCompletedWithValueMatching(Acquisition.Acquired.class::isInstance);
        assertThat(starting.lease).isNotDone();
    }

    @Test
    void namedSuccessorGoesFirstWhateverItsStanding() {
        Lease first = held();
        candidate("works", CandidatePriority.WORKS);
        Candidate named = candidate("named", CandidatePriority.WORKS);
        named.setPriority(CandidatePriority.FAILING);
        nodes.advance(MOMENT);

        first.release("named", Lease.Departure.IN_ORDER);
        nodes.advance(MOMENT);

        assertThat(named.lease).isDone();
    }

    @ParameterizedTest
    @EnumSource(CandidatePriority.class)
    void holderFindsAnAskingWaiterBehindOthersIfItIsBetterThanIdle(CandidatePriority priority) {
        Candidate holder = candidate("holder", CandidatePriority.IDLE);
        candidate("not-asking", CandidatePriority.WORKS);
        candidate("asking", priority).contender.setPriority(priority, CandidatePriority.LAST_PREFERENCE, true);
        nodes.advance(MOMENT);
        nodes.server(0).reachable(false);

        CompletableFuture<Optional<String>> found = holder.client.findRequestingWaiter(LOCK, 0);
        nodes.advance(Duration.ofSeconds(2));

        assertThat(found)
                .isCompletedWithValue(
                        Optional.of("asking").filter(_ -> priority.compareTo(CandidatePriority.IDLE) < 0));
    }

    @Test
    void queueOfAThousandIsNotListed() {
        Candidate holder = candidate("holder", CandidatePriority.IDLE);
        for (int i = 0; i < 3000; i++) {
            nodes.server(i % 3).write(new Request.Observe(LOCK.name(), "0." + i / 3 + ".asking@pod", 60_000));
        }

        CompletableFuture<Optional<String>> found = holder.client.findRequestingWaiter(LOCK, 0);
        nodes.advance(MOMENT);

        assertThat(found).isCompletedWithValue(Optional.of(""));
    }

    @Test
    void worseCandidatesFillAllFreeSlots() {
        Lock lock = new Lock("payments", LEASE, Duration.ZERO, Optional.empty(), 3, true);

        assertThat(List.of("a", "b", "c"))
                .map(name ->
                        candidate(name, lock, CandidatePriority.STARTING).lease.getNow(null))
                .extracting(Lease::slot)
                .containsExactlyInAnyOrder(0, 1, 2);
    }

    @Test
    void worseCandidateLearnsThatTooFewNodesAnswer() {
        nodes.server(0).reachable(false);
        nodes.server(1).reachable(false);

        Candidate starting = candidate("starting", CandidatePriority.STARTING);
        nodes.advance(Duration.ofSeconds(2));

        assertThat(starting.refusals).first().isInstanceOf(Acquisition.NoQuorum.class);
    }

    @ParameterizedTest
    @EnumSource(CandidatePriority.class)
    void holderSeesOnlyBetterWaiters(CandidatePriority waiter) {
        Candidate holder = candidate("holder", CandidatePriority.WORKS);
        candidate("waiter", waiter);

        for (CandidatePriority own : CandidatePriority.values()) {
            CompletableFuture<Boolean> answer = holder.client.isBetterWaiting(LOCK, 0, own);
            nodes.advance(MOMENT);
            assertThat(answer).as("for %s", own).isCompletedWithValue(waiter.compareTo(own) < 0);
        }
    }
}

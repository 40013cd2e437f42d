package dev.holdfast.redlock.internal.loop;

import static dev.holdfast.redlock.internal.AsyncAcquire.acquireAsync;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.redlock.Acquisition;
import dev.holdfast.redlock.Contender;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.internal.InternalRedlock;
import dev.holdfast.redlock.internal.VirtualNodes;
import dev.holdfast.redlock.internal.protocol.Request;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** The renewals and polls of a process share calls, and nobody else notices that. */
class RequestBatcherTest {

    private static final Duration LEASE = Duration.ofSeconds(12);
    private static final Duration LONGEST = LEASE.multipliedBy(3);
    private static final Duration PERIOD = LEASE.dividedBy(3);
    private static final Duration ROUND_TRIPS = VirtualNodes.ROUND_TRIP.multipliedBy(20);

    /** In nanoseconds. A timer is set in thirds of a period, which are rounded up. */
    private static final long ROUNDING = 2;

    private final VirtualNodes nodes = VirtualNodes.withFixedLatency();
    private final InternalRedlock process = nodes.client("process", LONGEST);
    private final Random random = new Random(1);
    private final List<List<Request>> calls = new ArrayList<>();

    /** For each lock, when it was acquired and renewed. */
    private final Map<String, List<Long>> times = new HashMap<>();

    @BeforeEach
    void observeOneNode() {
        nodes.server(0).onCall(requests -> {
            calls.add(requests);
            for (Request request : requests) {
                if (request instanceof Request.Acquire || request instanceof Request.Renew) {
                    times.computeIfAbsent(((Request.OnLock) request).lock(), _ -> new ArrayList<>())
                            .add(nodes.now());
                }
            }
        });
    }

    private static List<Lock> locks(String name, int count) {
        return IntStream.range(0, count)
                .mapToObj(i -> Lock.named(name + i, LEASE))
                .toList();
    }

    /** No two have a common rhythm, so they meet in ever new rounds. */
    private static List<Lock> oddLocks() {
        return IntStream.range(0, 12)
                .mapToObj(i -> Lock.named("odd" + i, LEASE.minusMillis(171 * (i + 1L))))
                .toList();
    }

    /** Asks at random moments, which are spread over about one period. */
    private void askScattered(InternalRedlock client, List<Lock> locks, Duration wait) {
        for (Lock lock : locks) {
            acquireAsync(client, lock, wait);
            nodes.advance(Duration.ofNanos(random.nextLong(2 * PERIOD.toNanos() / locks.size())));
        }
    }

    private void waitForLocksOfAnother(int count) {
        List<Lock> locks = locks("awaited", count);
        askScattered(nodes.client("other", LONGEST), locks, Duration.ZERO);
        askScattered(process, locks, Contender.FOREVER);
    }

    /** How many such requests each call in this time has, without the calls that have none. */
    private List<Long> callsIn(Duration time, Predicate<Request> kind) {
        calls.clear();
        nodes.advance(time);
        return calls.stream()
                .map(call -> call.stream().filter(kind).count())
                .filter(count -> count > 0)
                .toList();
    }

    private static Predicate<Request> renewalOf(String name) {
        return request -> request instanceof Request.Renew renew && renew.lock().startsWith(name);
    }

    private static long sum(List<Long> counts) {
        return counts.stream().mapToLong(Long::longValue).sum();
    }

    /** The times between the renewals of a lock, from the first one on. */
    private List<Long> gaps(Lock lock) {
        List<Long> at = times.getOrDefault(lock.name(), List.of());
        return IntStream.range(2, at.size())
                .mapToObj(i -> at.get(i) - at.get(i - 1))
                .toList();
    }

    @Test
    void scatteredLeasesRenewInAFewCalls() {
        askScattered(process, locks("held", 200), Duration.ZERO);
        nodes.advance(PERIOD.multipliedBy(2));

        List<Long> renewals = callsIn(PERIOD, renewalOf("held"));

        assertThat(sum(renewals)).isEqualTo(200);
        assertThat(renewals).hasSizeLessThanOrEqualTo(6);
    }

    @Test
    void pollsAndOtherDurationsDoNotBreakUpGroups() {
        waitForLocksOfAnother(1);
        askScattered(process, oddLocks(), Duration.ZERO);
        askScattered(process, locks("held", 60), Duration.ZERO);
        nodes.advance(PERIOD.multipliedBy(30));

        assertThat(callsIn(PERIOD, renewalOf("held"))).hasSizeBetween(1, 6);
    }

    @Test
    void scatteredWaitersPollInAFewCallsAndNoMoreOften() {
        waitForLocksOfAnother(50);
        nodes.advance(LEASE.multipliedBy(2));

        List<Long> polls = callsIn(LEASE.multipliedBy(2), Request.Observe.class::isInstance);

        // A waiter that sees renewals polls about four times in a lease.
        assertThat(sum(polls)).isBetween(50 * 7L, 50 * 9L);
        assertThat(polls).hasSizeLessThanOrEqualTo(2 * 9);
    }

    @Test
    void pollsJoinRenewals() {
        waitForLocksOfAnother(1);
        askScattered(process, locks("held", 20), Duration.ZERO);
        nodes.advance(LEASE.multipliedBy(3));

        assertThat(calls)
                .anyMatch(call -> call.stream().anyMatch(renewalOf("held"))
                        && call.stream().anyMatch(Request.Observe.class::isInstance));
    }

    @Test
    void longerLeaseJoinsTheRoundsOfAShorterOne() {
        acquireAsync(process, Lock.named("short", LEASE), Duration.ZERO);
        nodes.advance(PERIOD.dividedBy(2));
        acquireAsync(process, Lock.named("long", LEASE.multipliedBy(3)), Duration.ZERO);
        nodes.advance(LEASE.multipliedBy(2));

        assertThat(callsIn(LEASE, renewalOf(""))).containsExactlyInAnyOrder(1L, 1L, 2L);
    }

    @Test
    void noRoundIsLargerThanOneCall() {
        locks("held", 3 * RequestBatcher.MAX_BATCH_SIZE + 1)
                .forEach(lock -> acquireAsync(process, lock, Duration.ZERO));

        assertThat(callsIn(PERIOD.plus(ROUND_TRIPS), renewalOf("held"))).containsExactly(64L, 64L, 64L, 1L);
    }

    @Test
    void singleLeaseKeepsItsPeriod() {
        Lock lock = Lock.named("held", LEASE);
        acquireAsync(process, lock, Duration.ZERO);
        nodes.advance(LEASE.multipliedBy(3));

        assertThat(gaps(lock))
                .isNotEmpty()
                .allSatisfy(gap -> assertThat(gap).isBetween(PERIOD.toNanos(), PERIOD.toNanos() + ROUNDING));
    }

    @Test
    void renewalsAreNeverLateAndTogetherEarlyByAQuarterOfAPeriodAtMost() {
        List<Lock> locks = new ArrayList<>(oddLocks());
        locks.addAll(locks("held", 12));
        waitForLocksOfAnother(2);
        askScattered(process, locks, Duration.ZERO);
        nodes.advance(PERIOD.multipliedBy(40));

        for (Lock lock : locks) {
            long period = process.check(lock).renewEvery();
            List<Long> at = times.getOrDefault(lock.name(), List.of());
            assertThat(gaps(lock)).isNotEmpty().allMatch(gap -> gap <= period + ROUNDING);
            for (int i = 1; i < at.size(); i++) {
                long unshared = at.getFirst() + VirtualNodes.ROUND_TRIP.toNanos() + i * period;
                assertThat(at.get(i)).isBetween(unshared - period / 4, unshared + i * ROUNDING);
            }
        }
    }

    @Test
    void leaseThatBecameLongerLeavesItsGroup() {
        Lock lock = Lock.named("longer", LEASE);
        acquireAsync(process, Lock.named("held", LEASE), Duration.ZERO);
        CompletableFuture<Acquisition> asked = acquireAsync(process, lock, Duration.ZERO);
        nodes.advance(ROUND_TRIPS);
        ((Acquisition.Acquired) asked.join()).lease().renew(LEASE.multipliedBy(3));

        assertThat(callsIn(PERIOD.multipliedBy(2), renewalOf("longer"))).isEmpty();
    }

    @Test
    void contendersStillTellALiveHolderFromAnOverdueOne() {
        List<Lock> locks = oddLocks();
        askScattered(process, locks, Duration.ZERO);
        nodes.advance(PERIOD.multipliedBy(60));
        assertThat(tryAll("early", locks))
                .allSatisfy(asked ->
                        assertThat(asked).isCompletedWithValueMatching(Acquisition.HeldByAnother.class::isInstance));

        process.close();
        nodes.advance(LEASE.plus(PERIOD.dividedBy(4)));
        List<CompletableFuture<Acquisition>> late = tryAll("late", locks);
        nodes.advance(LEASE);

        assertThat(late)
                .allSatisfy(asked ->
                        assertThat(asked).isCompletedWithValueMatching(Acquisition.Acquired.class::isInstance));
    }

    private List<CompletableFuture<Acquisition>> tryAll(String name, List<Lock> locks) {
        InternalRedlock client = nodes.client(name, LONGEST);
        List<CompletableFuture<Acquisition>> asked = locks.stream()
                .map(lock -> acquireAsync(client, lock, Contender.WHILE_OVERDUE))
                .toList();
        nodes.advance(ROUND_TRIPS);
        return asked;
    }
}

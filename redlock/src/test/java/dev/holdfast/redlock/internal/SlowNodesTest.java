package dev.holdfast.redlock.internal;

import static dev.holdfast.redlock.internal.AsyncAcquire.acquireAsync;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.redlock.Acquisition;
import dev.holdfast.redlock.Contender;
import dev.holdfast.redlock.Lease;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.internal.acquire.AttemptLimiter;
import dev.holdfast.redlock.internal.protocol.Request;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** The engine leaves slow nodes time for renewals and releases. */
class SlowNodesTest {

    private static final Duration LEASE = Duration.ofSeconds(10);
    private static final Duration SLOW = Duration.ofSeconds(1);
    private static final Lock LOCK = Lock.named("payments", LEASE);

    private final VirtualNodes nodes = VirtualNodes.withFixedLatency();
    private final InternalRedlock a = nodes.client("a", LEASE);
    private final List<Request> sent = new ArrayList<>();

    private List<CompletableFuture<Acquisition>> askForKeys(int count) {
        return IntStream.range(0, count)
                .mapToObj(key -> acquireAsync(a, Lock.key("orders/" + key, LEASE), Duration.ZERO))
                .toList();
    }

    private Lease hold(InternalRedlock client) {
        CompletableFuture<Acquisition> held = acquireAsync(client, LOCK, Duration.ZERO);
        nodes.advance(Duration.ofMillis(10));
        return ((Acquisition.Acquired) held.join()).lease();
    }

    private long count(Class<? extends Request> kind) {
        return sent.stream().filter(kind::isInstance).count();
    }

    @Test
    void hungNodeDelaysNeitherAnAcquisitionNorARelease() {
        nodes.server(2).reachable(false);

        CompletableFuture<Acquisition> asked = acquireAsync(a, LOCK, Duration.ZERO);
        nodes.advance(VirtualNodes.ROUND_TRIP.multipliedBy(2));
        assertThat(asked).isCompletedWithValueMatching(Acquisition.Acquired.class::isInstance);

        CompletableFuture<Boolean> released =
                ((Acquisition.Acquired) asked.join()).lease().release();
        nodes.advance(VirtualNodes.ROUND_TRIP);
        assertThat(released).isCompletedWithValue(true);
    }

    @Test
    void releaseWaitsBehindFewAcquisitionsAndEachKeyCostsOne() {
        Lease lease = hold(a);
        nodes.server(0).onCall(sent::addAll);
        List<CompletableFuture<Acquisition>> asked = askForKeys(2000);
        lease.release();

        assertThat(sent)
                .hasSize(AttemptLimiter.MAX_ATTEMPTS_IN_FLIGHT + 1)
                .last()
                .isInstanceOf(Request.Release.class);
        nodes.advance(Duration.ofSeconds(1));
        assertThat(asked).allMatch(result -> result.join() instanceof Acquisition.Acquired);
        assertThat(count(Request.Acquire.class)).isEqualTo(2000);
    }

    @Test
    void contenderThatWithdrawsBeforeItsAttemptSendsNothing() {
        nodes.server(0).onCall(sent::addAll);
        askForKeys(2000).reversed().forEach(result -> result.cancel(false));
        nodes.advance(Duration.ofSeconds(1));

        assertThat(count(Request.Acquire.class)).isEqualTo(AttemptLimiter.MAX_ATTEMPTS_IN_FLIGHT);
    }

    @Test
    void waiterGoesBeforeNewContenders() {
        Lease lease = hold(nodes.client("b", LEASE));
        CompletableFuture<Acquisition> waiting = acquireAsync(a, LOCK, Contender.FOREVER);
        nodes.advance(Duration.ofSeconds(1));
        List<CompletableFuture<Acquisition>> asked = askForKeys(2000);

        lease.release();
        nodes.advance(VirtualNodes.ROUND_TRIP.multipliedBy(4));

        assertThat(waiting).isCompleted();
        assertThat(asked.getLast()).isNotDone();
    }

    @Test
    void contendersThatSplitTheVotesDoNotWaitForAFrozenNode() {
        nodes.server(2).reachable(false);
        askForKeys(1);
        nodes.advance(LEASE.dividedBy(2));
        nodes.server(1)
                .write(new Request.Acquire(
                        LOCK.name(), "x.1@b", 1, 10_000, 0, Request.ExpiryEvidence.NO_EXPIRY_EVIDENCE, "", 5));
        nodes.server(0).onCall(sent::addAll);

        CompletableFuture<Acquisition> result = acquireAsync(a, LOCK, Duration.ZERO);
        nodes.advance(VirtualNodes.ROUND_TRIP.multipliedBy(2));

        assertThat(count(Request.Release.class)).isOne();
        nodes.advance(Duration.ofSeconds(4));
        assertThat(result).isCompletedWithValueMatching(Acquisition.Contended.class::isInstance);
        assertThat(count(Request.Acquire.class)).isBetween(2L, 6L);
    }

    @Test
    void contendersThatSplitTheVotesDoNotWaitForTheLongTimeoutOfANodeThatHasJustFrozen() {
        nodes.server(2).freezeAfterSlowResponses();
        nodes.server(1)
                .write(new Request.Acquire(
                        LOCK.name(), "x.1@b", 1, 10_000, 0, Request.ExpiryEvidence.NO_EXPIRY_EVIDENCE, "", 5));
        nodes.server(0).onCall(sent::addAll);

        acquireAsync(a, LOCK, Duration.ZERO);
        nodes.advance(Duration.ofSeconds(1));

        assertThat(count(Request.Release.class)).isPositive();
    }

    /** Another process holds these locks, and this one waits for all of them. */
    private List<CompletableFuture<Acquisition>> standBy(int locks, List<Lease> held) {
        InternalRedlock holder = nodes.client("b", LEASE);
        List<Lock> all = IntStream.range(0, locks)
                .mapToObj(lock -> Lock.named("election-" + lock, LEASE))
                .toList();
        all.forEach(lock -> acquireAsync(holder, lock, Duration.ZERO)
                .thenAccept(it -> held.add(((Acquisition.Acquired) it).lease())));
        nodes.advance(Duration.ofMillis(10));
        nodes.server(0).onCall(sent::addAll);
        return all.stream()
                .map(lock -> acquireAsync(a, lock, Contender.FOREVER))
                .toList();
    }

    private long pollsOfAMinute(Duration roundTrip) {
        nodes.respondAfter(roundTrip);
        nodes.advance(Duration.ofSeconds(40));
        sent.clear();
        nodes.advance(Duration.ofMinutes(1));
        return count(Request.Observe.class);
    }

    @Test
    void standbysPollSlowNodesRarelyWhileAllLeasesAreRenewed() {
        List<Lease> held = new ArrayList<>();
        standBy(50, held);

        long usual = pollsOfAMinute(VirtualNodes.ROUND_TRIP);

        assertThat(pollsOfAMinute(SLOW)).isLessThan(usual / 20);
        assertThat(held).hasSize(50).allMatch(Lease::isHeld);
        assertThat(pollsOfAMinute(VirtualNodes.ROUND_TRIP)).isGreaterThan(usual * 9 / 10);
    }

    @Test
    void distantNodesAreNotSlow() {
        nodes.respondAfter(Duration.ofMillis(400));
        InternalRedlock distant = nodes.client("distant", LEASE);
        nodes.advance(Duration.ofSeconds(5));

        List<CompletableFuture<Acquisition>> asked = IntStream.range(0, 50)
                .mapToObj(lock -> acquireAsync(distant, Lock.named("election-" + lock, LEASE), Contender.FOREVER))
                .toList();
        nodes.advance(Duration.ofMillis(410));

        assertThat(asked).allMatch(CompletableFuture::isDone);
    }

    @Test
    void standbyOfOneLockAcquiresFromSlowNodesAtOnce() {
        List<Lease> held = new ArrayList<>();
        List<CompletableFuture<Acquisition>> waiting = standBy(1, held);
        pollsOfAMinute(SLOW);

        held.forEach(Lease::release);
        nodes.advance(SLOW.plusMillis(10));

        assertThat(waiting).allMatch(CompletableFuture::isDone);
    }

    @Test
    void standbysOfManyLocksAcquireThemFromSlowNodesOneAfterAnother() {
        List<Lease> held = new ArrayList<>();
        List<CompletableFuture<Acquisition>> waiting = standBy(50, held);
        pollsOfAMinute(SLOW);

        held.forEach(Lease::release);
        nodes.advance(SLOW.multipliedBy(2));

        assertThat(waiting).filteredOn(CompletableFuture::isDone).hasSizeLessThan(25);
        nodes.advance(Duration.ofSeconds(20));
        assertThat(waiting).allMatch(result -> result.getNow(null) instanceof Acquisition.Acquired);
    }
}

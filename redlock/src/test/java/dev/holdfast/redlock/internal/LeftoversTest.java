package dev.holdfast.redlock.internal;

import static dev.holdfast.redlock.internal.AsyncAcquire.acquireAsync;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.redlock.Acquisition;
import dev.holdfast.redlock.Contender;
import dev.holdfast.redlock.Lease;
import dev.holdfast.redlock.Lease.Departure;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.Redlock;
import dev.holdfast.redlock.internal.lease.ReleaseRetries;
import dev.holdfast.redlock.internal.protocol.Request;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** What a process has left on nodes that did not respond must block no caller afterwards. */
class LeftoversTest {

    private static final Duration LEASE = Duration.ofSeconds(10);
    private static final Duration SECOND = Duration.ofSeconds(1);
    private static final Duration OUTAGE = Duration.ofMinutes(5);
    private static final Lock KEY = Lock.key("orders/7", LEASE);

    private final VirtualNodes nodes = VirtualNodes.withFixedLatency();
    private final InternalRedlock a = nodes.client("a", LEASE);
    private final InternalRedlock b = nodes.client("b", LEASE);

    private Acquisition tryOnce(InternalRedlock client, Lock lock) {
        CompletableFuture<Acquisition> result = acquireAsync(client, lock, Duration.ZERO);
        nodes.advance(VirtualNodes.ROUND_TRIP.multipliedBy(10));
        return result.getNow(new Acquisition.Cancelled());
    }

    private Lease acquire(Lock lock) {
        return ((Acquisition.Acquired) tryOnce(a, lock)).lease();
    }

    private void reachable(boolean is) {
        IntStream.range(0, 3).forEach(node -> nodes.server(node).reachable(is));
    }

    private void releaseInOutage(Runnable release) {
        reachable(false);
        release.run();
        nodes.advance(OUTAGE);
        reachable(true);
        nodes.advance(SECOND);
    }

    /** Returns the acquisition of an attempt that has failed, which a closed socket may still deliver. */
    private Request failedAttempt() {
        List<Request> sent = new ArrayList<>();
        nodes.server(0).onCall(sent::addAll);
        reachable(false);
        acquireAsync(a, KEY, Duration.ZERO);
        nodes.advance(OUTAGE);
        reachable(true);
        return sent.stream()
                .filter(Request.Acquire.class::isInstance)
                .findFirst()
                .orElseThrow();
    }

    private void deliver(Request late) {
        IntStream.range(0, 3).forEach(node -> nodes.server(node).write(late));
    }

    @Test
    void keyThatWasReleasedInALongOutageIsFreeAfterIt() {
        releaseInOutage(acquire(KEY)::release);

        assertThat(tryOnce(b, KEY)).isInstanceOf(Acquisition.Acquired.class);
    }

    @Test
    void acquisitionThatArrivesAfterItsReleaseIsRemoved() {
        Request late = failedAttempt();
        nodes.advance(Duration.ofSeconds(2));
        deliver(late);
        nodes.advance(Duration.ofSeconds(5));

        assertThat(tryOnce(b, KEY)).isInstanceOf(Acquisition.Acquired.class);
    }

    @Test
    void callThatMeetsOnlyItsOwnFailedAttemptGetsTheKey() {
        Request late = failedAttempt();
        nodes.advance(OUTAGE);
        deliver(late);

        CompletableFuture<Redlock.Inspection> seenByOthers = b.inspect(KEY, 0);
        nodes.advance(VirtualNodes.ROUND_TRIP);
        assertThat(seenByOthers).isCompletedWithValueMatching(Redlock.Inspection.HeldBy.class::isInstance);
        assertThat(tryOnce(a, KEY)).isInstanceOf(Acquisition.Acquired.class);
    }

    /** The entry of another process is on all nodes, and goes half a second after the call. */
    private CompletableFuture<Acquisition> callJustAfterAnOutage(Duration wait) {
        reachable(false);
        acquireAsync(b, KEY, Duration.ZERO);
        nodes.advance(SECOND);
        reachable(true);
        deliver(foreignAcquisition());

        CompletableFuture<Acquisition> result = acquireAsync(b, KEY, wait);
        nodes.advance(Duration.ofMillis(500));
        deliver(foreignRelease());
        nodes.advance(SECOND.multipliedBy(2));
        return result;
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 100})
    void callJustAfterAnOutageOutlastsTheFailedAttemptOfAnotherProcess(int waitMillis) {
        assertThat(callJustAfterAnOutage(Duration.ofMillis(waitMillis)))
                .isCompletedWithValueMatching(Acquisition.Acquired.class::isInstance);
    }

    @Test
    void tryJustAfterAnOutageDoesNotTakeTheKeyOnItsRelease() {
        assertThat(callJustAfterAnOutage(Contender.WHILE_OVERDUE))
                .isCompletedWithValueMatching(Acquisition.HeldByAnother.class::isInstance);
    }

    @Test
    void callWhoseVotesWereSplitWhileANodeFailsGetsTheKey() {
        nodes.server(2).reachable(false);
        nodes.server(1).write(foreignAcquisition());

        CompletableFuture<Acquisition> result = acquireAsync(b, KEY, Duration.ZERO);
        nodes.advance(SECOND);
        nodes.server(1).write(foreignRelease());
        nodes.advance(SECOND.multipliedBy(2));

        assertThat(result).isCompletedWithValueMatching(Acquisition.Acquired.class::isInstance);
    }

    @Test
    void heldKeyIsRefusedAtOnceWhileOneNodeFails() {
        nodes.server(2).reachable(false);
        acquire(KEY);
        acquireAsync(b, KEY, Duration.ZERO);
        nodes.advance(SECOND);

        assertThat(tryOnce(b, KEY)).isInstanceOf(Acquisition.HeldByAnother.class);
    }

    private Request foreignAcquisition() {
        return new Request.Acquire(
                KEY.name(),
                "x.1@c",
                1,
                10_000,
                0,
                Request.ExpiryEvidence.NO_EXPIRY_EVIDENCE,
                "",
                new VirtualProcess(nodes).wallMicros());
    }

    private static Request foreignRelease() {
        return new Request.Release(KEY.name(), "x.1@c", 2, 60_000, Departure.UNREPORTED, "", 0);
    }

    @Test
    void lateReleaseKeepsTheKeyOnlyForTheRestOfKeepFor() {
        Lease lease = acquire(KEY);
        releaseInOutage(() -> lease.releaseAndKeep(OUTAGE.plusMinutes(1)));

        assertThat(tryOnce(a, KEY)).isInstanceOf(Acquisition.Kept.class);
        nodes.advance(Duration.ofMinutes(1));
        assertThat(tryOnce(b, KEY)).isInstanceOf(Acquisition.Acquired.class);
    }

    @Test
    void lateReleaseOfAVanishedHolderCausesLockDelay() {
        Lock delayed = new Lock("orders/7", LEASE, Duration.ofSeconds(5), Optional.empty(), false);
        Lease lease = acquire(delayed);
        releaseInOutage(() -> lease.release("", Departure.VANISHED));

        CompletableFuture<Acquisition> next = acquireAsync(b, delayed, Duration.ZERO);
        nodes.advance(Duration.ofSeconds(4));
        assertThat(next).isNotDone();
        nodes.advance(Duration.ofSeconds(2));
        assertThat(next).isCompletedWithValueMatching(Acquisition.Acquired.class::isInstance);
    }

    @Test
    void nodeThatIsDownGetsOneReleaseAtATimeAndThenOnlyTheLatestOnes() {
        List<Lease> leases = IntStream.range(0, ReleaseRetries.MAX_PENDING_RELEASES + 100)
                .mapToObj(key -> acquire(Lock.key("orders/" + key, LEASE)))
                .toList();
        nodes.server(2).reachable(false);
        leases.forEach(Lease::release);
        nodes.advance(SECOND);
        List<Request> sent = new ArrayList<>();
        nodes.server(2)
                .onCall(call ->
                        call.stream().filter(Request.Release.class::isInstance).forEach(sent::add));

        nodes.advance(Duration.ofSeconds(10));
        assertThat(sent).hasSizeBetween(1, 20);

        nodes.server(2).reachable(true);
        nodes.advance(OUTAGE);
        assertThat(sent.stream()
                        .map(release -> ((Request.Release) release).attempt())
                        .distinct())
                .hasSize(ReleaseRetries.MAX_PENDING_RELEASES);
    }
}

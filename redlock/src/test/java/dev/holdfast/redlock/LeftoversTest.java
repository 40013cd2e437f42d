package dev.holdfast.redlock;

import static dev.holdfast.redlock.Asking.ask;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.redlock.Lease.Departure;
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
    private final Redlock a = nodes.client("a", LEASE);
    private final Redlock b = nodes.client("b", LEASE);

    private Acquisition tryOnce(Redlock client, Lock lock) {
        CompletableFuture<Acquisition> result = ask(client, lock, Duration.ZERO);
        nodes.pass(VirtualNodes.ROUND_TRIP.multipliedBy(10));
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
        nodes.pass(OUTAGE);
        reachable(true);
        nodes.pass(SECOND);
    }

    /** Returns the acquisition of an attempt that has failed, which a closed socket may still deliver. */
    private Request failedAttempt() {
        List<Request> sent = new ArrayList<>();
        nodes.server(0).onCall(sent::addAll);
        reachable(false);
        ask(a, KEY, Duration.ZERO);
        nodes.pass(OUTAGE);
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
        nodes.pass(Duration.ofSeconds(2));
        deliver(late);
        nodes.pass(Duration.ofSeconds(5));

        assertThat(tryOnce(b, KEY)).isInstanceOf(Acquisition.Acquired.class);
    }

    @Test
    void callThatMeetsOnlyItsOwnFailedAttemptGetsTheKey() {
        Request late = failedAttempt();
        nodes.pass(OUTAGE);
        deliver(late);

        assertThat(tryOnce(b, KEY)).isInstanceOf(Acquisition.HeldByAnother.class);
        assertThat(tryOnce(a, KEY)).isInstanceOf(Acquisition.Acquired.class);
    }

    /** The entry of another process is on all nodes, and goes half a second after the call. */
    private CompletableFuture<Acquisition> callJustAfterAnOutage(Duration wait) {
        reachable(false);
        ask(b, KEY, Duration.ZERO);
        nodes.pass(SECOND);
        reachable(true);
        deliver(foreignAcquisition());

        CompletableFuture<Acquisition> result = ask(b, KEY, wait);
        nodes.pass(Duration.ofMillis(500));
        deliver(foreignRelease());
        nodes.pass(SECOND.multipliedBy(2));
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

        CompletableFuture<Acquisition> result = ask(b, KEY, Duration.ZERO);
        nodes.pass(SECOND);
        nodes.server(1).write(foreignRelease());
        nodes.pass(SECOND.multipliedBy(2));

        assertThat(result).isCompletedWithValueMatching(Acquisition.Acquired.class::isInstance);
    }

    @Test
    void heldKeyIsRefusedAtOnceWhileOneNodeFails() {
        nodes.server(2).reachable(false);
        acquire(KEY);
        ask(b, KEY, Duration.ZERO);
        nodes.pass(SECOND);

        assertThat(tryOnce(b, KEY)).isInstanceOf(Acquisition.HeldByAnother.class);
    }

    private Request foreignAcquisition() {
        return new Request.Acquire(
                KEY.name(), "x.1@c", 1, 10_000, 0, Request.Witness.NOTHING, "", new VirtualProcess(nodes).wallMicros());
    }

    private static Request foreignRelease() {
        return new Request.Release(KEY.name(), "x.1@c", 2, 60_000, Departure.UNREPORTED, "", 0);
    }

    @Test
    void lateReleaseKeepsTheKeyOnlyForTheRestOfKeepFor() {
        Lease lease = acquire(KEY);
        releaseInOutage(() -> lease.releaseAndKeep(OUTAGE.plusMinutes(1)));

        assertThat(tryOnce(a, KEY)).isInstanceOf(Acquisition.Kept.class);
        nodes.pass(Duration.ofMinutes(1));
        assertThat(tryOnce(b, KEY)).isInstanceOf(Acquisition.Acquired.class);
    }

    @Test
    void lateReleaseOfAVanishedHolderCausesLockDelay() {
        Lock delayed = new Lock("orders/7", LEASE, Duration.ofSeconds(5), Optional.empty(), false);
        Lease lease = acquire(delayed);
        releaseInOutage(() -> lease.release("", Departure.VANISHED));

        CompletableFuture<Acquisition> next = ask(b, delayed, Duration.ZERO);
        nodes.pass(Duration.ofSeconds(4));
        assertThat(next).isNotDone();
        nodes.pass(Duration.ofSeconds(2));
        assertThat(next).isCompletedWithValueMatching(Acquisition.Acquired.class::isInstance);
    }

    @Test
    void nodeThatIsDownGetsOneReleaseAtATimeAndThenOnlyTheLatestOnes() {
        List<Lease> leases = IntStream.range(0, ReleaseRetries.MAX_PENDING_RELEASES + 100)
                .mapToObj(key -> acquire(Lock.key("orders/" + key, LEASE)))
                .toList();
        nodes.server(2).reachable(false);
        leases.forEach(Lease::release);
        nodes.pass(SECOND);
        List<Request> sent = new ArrayList<>();
        nodes.server(2)
                .onCall(call ->
                        call.stream().filter(Request.Release.class::isInstance).forEach(sent::add));

        nodes.pass(Duration.ofSeconds(10));
        assertThat(sent).hasSizeBetween(1, 20);

        nodes.server(2).reachable(true);
        nodes.pass(OUTAGE);
        assertThat(sent.stream()
                        .map(release -> ((Request.Release) release).attempt())
                        .distinct())
                .hasSize(ReleaseRetries.MAX_PENDING_RELEASES);
    }
}

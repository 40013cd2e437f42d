package dev.holdfast.sidecar.mutex;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.redlock.Acquisition;
import dev.holdfast.redlock.Contender;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.internal.VirtualNodes;
import dev.holdfast.redlock.internal.VirtualProcess;
import dev.holdfast.sidecar.mutex.KeyLease.EndReason;
import dev.holdfast.sidecar.mutex.Mutex.AcquireOptions;
import dev.holdfast.sidecar.mutex.Mutex.Outcome;
import java.time.Clock;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Calls that wait for a key, and the revocation of its holder, in virtual time. */
class WaitingCallsTest {

    private static final Duration LEASE = Duration.ofSeconds(10);
    private static final Duration MOMENT = Duration.ofMillis(300);
    private static final Duration LONG = Duration.ofMinutes(5);
    private static final Lock ORDERS = Lock.named("orders", LEASE);
    private static final Key KEY = new Key("7");

    private final VirtualNodes nodes = new VirtualNodes(116);
    private final Pod a = new Pod("a");
    private final Pod b = new Pod("b");

    private final class Pod {
        final VirtualProcess process = new VirtualProcess(nodes);
        final Mutex mutex;

        Pod(String name) {
            KeyLeaseRegistry registry = new KeyLeaseRegistry(process, Clock.systemUTC(), (_, _) -> {});
            mutex = new Mutex(nodes.client(name, LEASE, process), ORDERS, registry, LEASE);
        }

        CompletableFuture<Outcome> ask(Duration wait, String... keys) {
            Mutex.KeyRequest request = new Mutex.KeyRequest(
                    new AcquireOptions(LEASE, wait, true), Caller.IDENTIFIED_BY_LEASE_ID_ONLY, Duration.ZERO, true);
            CompletableFuture<Outcome> outcome = keys.length == 0
                    ? mutex.acquire(KEY, request)
                    : mutex.acquireAll(Stream.of(keys).map(Key::new).toList(), request);
            nodes.advance(MOMENT);
            return outcome;
        }

        KeyLease hold() {
            return (KeyLease) granted(ask(Duration.ZERO));
        }

        Duration blockedFor() {
            return mutex.waitingKeys().stream()
                    .map(WaitingKey::blockedFor)
                    .findAny()
                    .orElse(Duration.ZERO);
        }
    }

    private static Grant granted(CompletableFuture<Outcome> outcome) {
        assertThat(outcome).isCompletedWithValueMatching(Outcome.Acquired.class::isInstance);
        return ((Outcome.Acquired) outcome.join()).lease();
    }

    @Test
    void waitingCallGetsASlotThatWasAdded() {
        a.hold();
        CompletableFuture<Outcome> waiting = b.ask(LONG);

        b.mutex.applySettings(ORDERS.withHolders(2));
        nodes.advance(MOMENT);

        assertThat(((KeyLease) granted(waiting)).slot()).hasValue(1);
    }

    @Test
    void waitingCallDoesNotGetASlotThatWasRemoved() {
        Stream.of(a, b).forEach(pod -> pod.mutex.applySettings(ORDERS.withHolders(2)));
        List<KeyLease> held = List.of(a.hold(), a.hold());
        CompletableFuture<Outcome> waiting = b.ask(LONG);

        Stream.of(b, a).forEach(pod -> pod.mutex.applySettings(ORDERS));
        nodes.advance(LEASE.multipliedBy(2));

        assertThat(held).filteredOn(lease -> lease.endReason().isEmpty()).hasSize(1);
        assertThat(waiting).isNotDone();
    }

    @Test
    void changedSettingsKeepTheOrderAndTheTimeout() {
        Grant holder = a.hold();
        List<CompletableFuture<Outcome>> waiting = new ArrayList<>();
        for (int i = 0; i < 14; i++) {
            waiting.add((i % 2 == 0 ? b : a).ask(LONG));
        }
        CompletableFuture<Outcome> impatient = b.ask(LEASE);
        nodes.advance(LEASE.dividedBy(2));

        b.mutex.applySettings(Lock.named("orders", Duration.ofSeconds(4)));
        nodes.advance(LEASE.dividedBy(2));

        assertThat(impatient).isCompletedWithValueMatching(Outcome.Refused.class::isInstance);
        for (int i = 0; i < waiting.size(); i++) {
            holder.release(Optional.empty());
            nodes.advance(MOMENT);
            holder = granted(waiting.get(i));
            assertThat(holder.grantValidity().compareTo(Duration.ofSeconds(4)) < 0)
                    .isEqualTo(i % 2 == 0);
        }
    }

    @Test
    void shortWaitForSeveralKeysTakesOverFromALostPod() {
        granted(a.ask(Duration.ZERO, "1", "2", "3"));
        a.process.kill();
        nodes.advance(LEASE.multipliedBy(2));

        CompletableFuture<Outcome> waiting = b.ask(Duration.ofSeconds(1), "1", "2", "3");
        nodes.advance(LEASE.plusSeconds(2));

        granted(waiting);
    }

    @Test
    void keyIsBlockedWhileCallsWaitOrTimeOutOnOneLease() {
        KeyLease holder = a.hold();
        a.ask(LONG);
        for (int i = 0; i < 20; i++) {
            b.ask(Duration.ofSeconds(5));
            nodes.advance(Duration.ofSeconds(6));
        }

        assertThat(b.mutex.waitingKeys()).singleElement().satisfies(waiting -> {
            assertThat(waiting.calls()).isZero();
            assertThat(waiting.holder()).hasValue(new Acquisition.Holder("a", holder.fencingToken()));
        });
        assertThat(a.mutex.waitingKeys()).extracting(WaitingKey::calls).containsExactly(1);
        assertThat(List.of(a.blockedFor(), b.blockedFor())).allMatch(time -> time.toMinutes() == 2);

        holder.release(Optional.empty());
        nodes.advance(MOMENT);
        assertThat(a.mutex.waitingKeys()).isEmpty();
        nodes.advance(Duration.ofMinutes(1));
        assertThat(b.mutex.waitingKeys()).isEmpty();
    }

    @Test
    void busyKeyWhoseHoldersChangeIsNotBlocked() {
        Grant holder = a.hold();
        List<CompletableFuture<Outcome>> earlier =
                Stream.generate(() -> a.ask(LONG)).limit(12).toList();
        b.ask(LONG);
        for (CompletableFuture<Outcome> next : earlier) {
            nodes.advance(LEASE);
            assertThat(b.blockedFor()).isLessThan(LEASE.multipliedBy(2));
            holder.release(Optional.empty());
            nodes.advance(MOMENT);
            holder = granted(next);
        }
    }

    @Test
    void callsThatSkipTheirWorkAreNotBlocked() {
        a.hold();
        for (int i = 0; i < 20; i++) {
            Stream.of(Duration.ZERO, Contender.WHILE_OVERDUE, Contender.WHILE_VANISHED)
                    .forEach(b::ask);
            nodes.advance(LEASE);
        }

        assertThat(b.mutex.waitingKeys()).isEmpty();
    }

    @Test
    void revokedKeysAreFreeOnlyWhenTheirGrantedValidityHasEnded() {
        KeyGroup group = (KeyGroup) granted(a.ask(Duration.ZERO, "6", "7"));
        long token = group.members().getLast().fencingToken();
        CompletableFuture<Outcome> waiting = b.ask(LONG, "6", "7");
        Duration validity = group.grantValidity();

        assertThat(a.mutex.findHeld(KEY, token + 1)).isEmpty();
        assertThat(group.endingReason()).isEmpty();
        assertThat(a.mutex.findHeld(KEY, token).map(a.mutex::revoke)).hasValue(validity);

        nodes.advance(validity.minus(MOMENT));
        group.renew(Optional.empty());
        assertThat(group.grantValidity()).isPositive().isLessThanOrEqualTo(MOMENT);
        assertThat(group.endingReason()).hasValue(EndReason.REVOKED);
        assertThat(waiting).isNotDone();

        nodes.advance(MOMENT.multipliedBy(2));
        assertThat(group.endReason()).hasValue(EndReason.REVOKED);
        granted(waiting);
    }

    @Test
    void onlyTheLastValidityBeforeMaxHoldIsMarked() {
        a.mutex.applySettings(new Lock("orders", LEASE, Duration.ZERO, Optional.of(Duration.ofSeconds(15)), true));
        KeyLease lease = a.hold();
        lease.grantValidity();
        assertThat(lease.endingReason()).isEmpty();

        nodes.advance(LEASE);
        lease.grantValidity();

        assertThat(lease.endingReason()).hasValue(EndReason.MAX_HOLD);
    }
}

package dev.holdfast.sidecar.history;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.sidecar.history.Checker.LockSettings;
import dev.holdfast.sidecar.history.Checker.Rule;
import dev.holdfast.sidecar.history.Checker.Violation;
import dev.holdfast.sidecar.history.History.Abandoned;
import dev.holdfast.sidecar.history.History.Client;
import dev.holdfast.sidecar.history.History.Disturbance;
import dev.holdfast.sidecar.history.History.Effect;
import dev.holdfast.sidecar.history.History.Event;
import dev.holdfast.sidecar.history.History.FaultsEnded;
import dev.holdfast.sidecar.history.History.FinalContent;
import dev.holdfast.sidecar.history.History.Held;
import dev.holdfast.sidecar.history.History.HungUp;
import dev.holdfast.sidecar.history.History.Lease;
import dev.holdfast.sidecar.history.History.Lost;
import dev.holdfast.sidecar.history.History.Stopped;
import dev.holdfast.sidecar.history.History.Written;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** Tests each rule with a history that breaks it and one that does not. Times are in milliseconds. */
class CheckerTest {

    private static final Client A = new Client("pod-a", "poller", false);
    private static final Client FOLLOWER = new Client("pod-a", "follower", true);
    private static final Client B = new Client("pod-b", "poller", false);

    private static final Duration LEASE = Duration.ofSeconds(1);
    private static final Map<String, LockSettings> LOCKS = Map.of(
            "lock", new LockSettings("Leader", LEASE, Duration.ZERO, Duration.ZERO, 1),
            "delayed", new LockSettings("Mutex", LEASE, Duration.ofMillis(500), Duration.ZERO, 1));

    private static long ms(long millis) {
        return Duration.ofMillis(millis).toNanos();
    }

    /** An answer that arrives one millisecond after its request. */
    private static Held held(Client client, String lock, long token, long at, long until) {
        return new Held(client, new Lease(lock, token), ms(at - 1), ms(at), ms(until));
    }

    private static Disturbance done(Effect effect, long at, long until) {
        return new Disturbance(effect, "something", "pod-a", "", ms(at), ms(until));
    }

    private static List<Rule> broken(Event... events) {
        return Checker.check(LOCKS, List.of(events)).stream()
                .map(Violation::rule)
                .toList();
    }

    @Test
    void overlappingHoldersAreFound() {
        assertThat(broken(held(A, "lock", 1, 10, 900), held(B, "lock", 2, 899, 1800)))
                .containsExactly(Rule.ONE_HOLDER);
        assertThat(broken(held(A, "lock", 1, 10, 900), held(B, "lock", 2, 900, 1800)))
                .isEmpty();
        assertThat(broken(held(A, "lock", 1, 10, 900), held(B, "delayed/key", 2, 20, 900)))
                .isEmpty();
    }

    @Test
    void severalClientsCanShareALease() {
        assertThat(broken(held(A, "lock", 1, 10, 900), held(FOLLOWER, "lock", 1, 20, 910)))
                .isEmpty();
    }

    @Test
    void workersShareALeaseOnlyAfterACrash() {
        Client first = Client.worker("pod-a", "1");
        Held before = held(first, "lock", 1, 10, 900);
        Held after = held(Client.worker("pod-a", "2"), "lock", 1, 500, 1400);

        assertThat(broken(before, after)).containsExactly(Rule.ONE_WORKER);
        assertThat(broken(before, new Lost(first, before.lease(), ms(400)), after))
                .isEmpty();
        assertThat(broken(before, held(first, "lock", 1, 20, 910), held(A, "lock", 1, 30, 920)))
                .isEmpty();
    }

    @Test
    void expiredAnswerIsIgnored() {
        Held late = new Held(A, new Lease("lock", 1), ms(100), ms(1000), ms(950));
        assertThat(broken(held(B, "lock", 2, 960, 1800), late)).isEmpty();
    }

    @Test
    void promiseOutlastsTheHandover() {
        Disturbance handover = done(Effect.HANDOVER, 300, 310);
        assertThat(broken(held(A, "lock", 1, 10, 900), handover, held(B, "lock", 2, 320, 1200)))
                .containsExactly(Rule.PROMISE);
        assertThat(broken(held(A, "lock", 1, 10, 900), handover, held(B, "lock", 2, 901, 1800)))
                .isEmpty();
    }

    @Test
    void stoppedApplicationEndsThePromise() {
        Stopped stopped = new Stopped(new Lease("lock", 1), ms(300));
        Held underWay = new Held(FOLLOWER, stopped.lease(), ms(250), ms(310), ms(1100));
        assertThat(broken(held(A, "lock", 1, 10, 900), underWay, stopped, held(B, "lock", 2, 301, 1200)))
                .isEmpty();
        assertThat(broken(held(A, "lock", 1, 10, 900), stopped, held(B, "lock", 2, 299, 1200)))
                .containsExactly(Rule.ONE_HOLDER);
    }

    @Test
    void followerLearnsOfTheLossBeforeTheNextHolderBegins() {
        Disturbance handover = done(Effect.HANDOVER, 300, 310);
        Lost lost = new Lost(FOLLOWER, new Lease("lock", 1), ms(315));
        assertThat(broken(held(FOLLOWER, "lock", 1, 10, 900), handover, lost, held(B, "lock", 2, 314, 1200)))
                .containsExactly(Rule.LOST_IN_TIME);
        assertThat(broken(held(FOLLOWER, "lock", 1, 10, 900), handover, lost, held(B, "lock", 2, 315, 1200)))
                .isEmpty();
    }

    @Test
    void tokensRise() {
        assertThat(broken(held(A, "lock", 2, 10, 900), held(B, "lock", 1, 1000, 1900)))
                .containsExactly(Rule.RISING_TOKENS);
        assertThat(broken(held(A, "lock", 2, 10, 900), held(B, "lock", 2, 1000, 1900)))
                .containsExactly(Rule.RISING_TOKENS);
        assertThat(broken(held(A, "lock", 2, 10, 900), held(B, "lock", 3, 1000, 1900)))
                .isEmpty();
        // The second request was sent before any client knew the first token.
        assertThat(broken(held(A, "lock", 2, 10, 11), new Held(B, new Lease("lock", 1), ms(5), ms(20), ms(21))))
                .isEmpty();
    }

    @Test
    void acknowledgedWritesAreKept() {
        Written write = new Written(new Lease("lock", 1), "x", ms(10));
        assertThat(broken(write, new FinalContent("lock", List.of("y"), ms(20))))
                .containsExactly(Rule.ACKNOWLEDGED_WRITES);
        assertThat(broken(write, new FinalContent("lock", List.of("x", "y"), ms(20))))
                .isEmpty();
    }

    @Test
    void lockDelayFollowsAVanishedHolder() {
        Held first = held(A, "delayed/key", 1, 10, 900);
        Held early = held(B, "delayed/key", 2, 1399, 2000);
        Held late = held(B, "delayed/key", 2, 1400, 2000);
        for (Event vanished : List.of(
                new Abandoned(first.lease(), ms(20)),
                done(Effect.VANISHED, 200, 2000),
                done(Effect.UNHEALTHY, 200, 900))) {
            assertThat(broken(first, vanished, early)).containsExactly(Rule.DELAY_AFTER_LOSS);
            assertThat(broken(first, vanished, late)).isEmpty();
        }
        assertThat(broken(first, done(Effect.NONE, 200, 900), early)).isEmpty();
    }

    /** The client knows only of 890 ms, but the sidecar holds the key for a whole lease after its answer. */
    @Test
    void handoverAtTheVeryEndOfALeaseNeedsNoLockDelay() {
        Held first = held(A, "delayed/key", 1, 10, 900);
        Held early = held(B, "delayed/key", 2, 1399, 2000);
        Abandoned vanished = new Abandoned(first.lease(), ms(20));

        assertThat(broken(first, vanished, done(Effect.HANDOVER, 1009, 2000), early))
                .isEmpty();
        assertThat(broken(first, vanished, done(Effect.HANDOVER, 1010, 2000), early))
                .containsExactly(Rule.DELAY_AFTER_LOSS);
    }

    @Test
    void lockDelayDoesNotFollowAnOrderlyRelease() {
        assertThat(broken(releases(499))).isEmpty();
        assertThat(broken(releases(500))).containsExactly(Rule.NO_DELAY_AFTER_RELEASE);
    }

    /** Nine holders, each with an orderly release. The next one begins after {@code gap}. */
    private static Event[] releases(long gap) {
        List<Event> events = new ArrayList<>();
        for (int token = 1; token <= 9; token++) {
            long at = token * (100 + gap);
            events.add(held(A, "delayed/key", token, at, at + 900));
            events.add(new Stopped(new Lease("delayed/key", token), ms(at + 100)));
        }
        return events.toArray(Event[]::new);
    }

    @Test
    void locksAreHeldAgainAfterTheLastFault() {
        long latest = 1000 + LEASE.plus(Checker.EVENT_DELAY_TOLERANCE).toMillis();
        Held before = held(A, "lock", 1, 10, 900);
        FaultsEnded faultsEnded = new FaultsEnded(ms(1000));
        assertThat(broken(before, faultsEnded, held(B, "lock", 2, latest, latest + 900)))
                .isEmpty();
        assertThat(broken(before, faultsEnded, held(B, "lock", 2, latest + 1, latest + 900)))
                .containsExactly(Rule.HELD_AGAIN);
        assertThat(broken(before, faultsEnded)).containsExactly(Rule.HELD_AGAIN);
    }

    @Test
    void keyIsFreeAfterItsCallerHungUp() {
        HungUp hungUp = new HungUp("delayed/key", ms(100));
        FaultsEnded faultsEnded = new FaultsEnded(ms(1000));
        assertThat(broken(hungUp, faultsEnded, held(B, "delayed/key", 2, 110, 900)))
                .isEmpty();
        assertThat(broken(held(B, "delayed/key", 2, 50, 90), hungUp, faultsEnded))
                .containsExactly(Rule.HELD_WITHOUT_CALLER);
    }
}

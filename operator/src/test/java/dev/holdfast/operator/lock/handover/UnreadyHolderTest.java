package dev.holdfast.operator.lock.handover;

import static dev.holdfast.operator.lock.handover.ContestedLock.NAME;
import static dev.holdfast.operator.lock.handover.ContestedLock.ZONES;
import static java.time.Duration.ofDays;
import static java.time.Duration.ofHours;
import static java.time.Duration.ofMinutes;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.contract.ConditionMessage.Flag;
import dev.holdfast.contract.PodContract;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** When exactly an exposed lock leaves an unready holder, and what the status says until then. */
class UnreadyHolderTest {

    private static final String EXPOSED = "exposure: {service: {ports: [{port: 80}]}}";

    /** The term begins at 01:00. */
    private static ContestedLock heldByA(String spec) {
        return new ContestedLock(spec)
                .add("a", "a")
                .add("b", "b")
                .advanceClock(ofHours(1))
                .acquire("a");
    }

    private static String why(ContestedLock lock) {
        Succession plan = lock.plan();
        return plan.whyUnreadyHolderStays(plan.pods().leases().getFirst()).orElse("");
    }

    private static void assertMovesAfter(int seconds, String move, ContestedLock lock) {
        lock.requestedHandovers.clear();
        assertThat(lock.run(ofSeconds(seconds - 1)).moves()).isEmpty();
        assertThat(lock.run(ofSeconds(1)).moves()).containsExactly(move);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            0  | 600 | it may be warming up, so it keeps the lock until 2026-01-01T01:10:00Z
            59 | 600 | it may be warming up, so it keeps the lock until 2026-01-01T01:10:59Z
            60 | 15  | ''
            """)
    void aHolderThatTurnsUnreadyEarlyGetsMoreTime(int secondOfTerm, int seconds, String why) {
        ContestedLock lock =
                heldByA(EXPOSED).advanceClock(ofSeconds(secondOfTerm)).ready("a", false);

        assertThat(why(lock)).isEqualTo(why);
        assertMovesAfter(seconds, "a>b UNREADY", lock);
        assertThat(why(lock)).isEmpty();
    }

    @ParameterizedTest
    @CsvSource({"0, false, 600", "1, true, 600", "1, false, 15"})
    void aHolderThatKeepsCrashingIsNotWarmingUp(int restarts, boolean runs, int seconds) {
        ContestedLock lock = heldByA(EXPOSED).ready("a", false).container("a", restarts, runs);

        assertMovesAfter(seconds, "a>b UNREADY", lock);
    }

    @Test
    void aResumedLeaseBeginsNoNewTerm() {
        ContestedLock lock = heldByA(EXPOSED).ready("a", false).advanceClock(ofSeconds(100));

        assertMovesAfter(500, "a>b UNREADY", lock.report("a", PodContract.conditionType(NAME), true, "Held"));
    }

    @Test
    void aReleaseThatWasNeverReadyHasTheLockOnlyWhenItIs() {
        ContestedLock lock =
                heldByA(EXPOSED).add("new", "a", 2).ready("new", false).advanceClock(ofMinutes(1));

        // The former holder was ready before its term, so its probe does not depend on the lock.
        assertMovesAfter(15, "new>a UNREADY", lock.acquire("new"));
        assertThat(lock.ready("new", true).dueHandovers()).containsExactly("a>new ROLLOUT");
    }

    @Test
    void aPodThatFailedAsAStandbyLosesTheLockAtOnce() {
        ContestedLock lock = heldByA(EXPOSED).ready("b", false).advanceClock(ofSeconds(15));

        assertThat(lock.acquire("b").dueHandovers()).containsExactly("b>a UNREADY");
    }

    @Test
    void aPodThatTurnedReadyInItsTermWaitsFiveMinutes() {
        ContestedLock lock = heldByA(EXPOSED)
                .ready("a", true)
                .ready("b", false)
                .advanceClock(ofHours(1))
                .acquire("b");

        assertThat(why(lock)).startsWith("a is ready, but").endsWith("until 2026-01-01T02:05:00Z");
        assertMovesAfter(300, "b>a UNREADY", lock);
    }

    @Test
    void theStatusSaysWhyTheLockNeverMoves() {
        assertStays(heldByA("holders: 1"), "no exposure");
        assertStays(heldByA(EXPOSED + ", keepIdleHolder: true"), "keepIdleHolder");
        assertStays(heldByA(EXPOSED).reportFlags("a", Flag.SUPERVISED), "holdfast-run");
        assertStays(heldByA(EXPOSED).reportFlags("b", Flag.SUPERVISED), "no other pod is ready");
        assertStays(heldByA(EXPOSED).ready("b", false), "no other pod is ready");
    }

    private static void assertStays(ContestedLock lock, String why) {
        assertThat(lock.ready("a", false).run(ofDays(1)).moves()).isEmpty();
        assertThat(why(lock)).contains(why);
    }

    @Test
    void theBackOffDoublesUntilAnHourPassesWithoutFailure() {
        ContestedLock lock = heldByA(EXPOSED + ", " + ZONES);
        for (int[] minutes : new int[][] {{6, 5}, {6, 10}, {59, 20}, {61, 5}}) {
            assertMovesAfter(15, "a>b UNREADY", lock.run(ofMinutes(minutes[0])).ready("a", false));
            lock.ready("a", true);
            assertThat(PreferredCondition.of(lock.plan()).orElseThrow().message())
                    .endsWith("again before " + lock.now().plus(ofMinutes(minutes[1])));
            assertMovesAfter(60 * minutes[1], "b>a PREFERENCE", lock);
        }
    }
}

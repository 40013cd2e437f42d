package dev.holdfast.operator.lock.handover;

import static dev.holdfast.operator.lock.handover.ContestedLock.ZONES;
import static java.time.Duration.ofHours;
import static java.time.Duration.ofMinutes;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.contract.PodContract;
import dev.holdfast.operator.api.Conditions;
import io.fabric8.kubernetes.api.model.Condition;
import java.time.Clock;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.Test;

/** The condition answers why the lock is not where it should be. */
class PreferredConditionTest {

    private final ContestedLock lock = new ContestedLock(ZONES).add("c", "c").acquire("c");

    private static String said(ContestedLock lock) {
        Conditions conditions = new Conditions(List.of(), 1, Clock.systemUTC());
        PreferredCondition.of(lock.plan()).orElseThrow().addTo(conditions);
        Condition said = conditions.list().getFirst();
        return said.getStatus() + '/' + said.getReason() + ": " + said.getMessage();
    }

    @Test
    void aLockWithoutPreferHasNoneAndOneWithoutHolderDoesNotKnow() {
        assertThat(PreferredCondition.of(new ContestedLock("holders: 1").plan()))
                .isEmpty();
        assertThat(said(lock.campaign("c"))).startsWith("Unknown/NoHolder");
    }

    @Test
    void labelsThatNoPodHasAreNamed() {
        assertThat(said(lock))
                .isEqualTo("False/NoPodHasLabel: no pod has zone=a or zone=b; prefer reads the labels of pods, not of"
                        + " Kubernetes nodes, so set them in the pod template");
        assertThat(said(lock.add("b", "b").acquire("b")))
                .startsWith("True/BestPodHolds: b holds the lock and has zone=b; no pod has zone=a;");
        assertThat(said(new ContestedLock("prefer: [{topology.kubernetes.io/zone: a}]")
                        .add("c", "c")
                        .acquire("c")))
                .endsWith("only from Kubernetes 1.35 on");
    }

    @Test
    void theMessageChangesOnceAMinuteUntilTheLockHasMoved() {
        lock.advanceClock(ofHours(1)).add("a", "a").advanceClock(ofMinutes(2));
        String settling = "False/BetterPodSettling: a is better, ready for 2 of 5 minutes";
        assertThat(said(lock)).isEqualTo(settling);
        assertThat(said(lock.advanceClock(ofSeconds(59)))).isEqualTo(settling);
        assertThat(PreferredCondition.of(lock.plan()).flatMap(PreferredCondition::nextChangeAt))
                .contains(Instant.parse("2026-01-01T01:03:00Z"));
        assertThat(said(lock.acquire("c"))).endsWith("a is better, but c has held the lock for 0 of 5 minutes");

        String moving = "False/MovingToBetterPod: c was asked to hand over to a";
        assertThat(said(lock.advanceClock(ofMinutes(5)))).isEqualTo(moving);
        lock.request(lock.plan().dueHandovers().getFirst());
        assertThat(said(lock)).isEqualTo(moving);
        assertThat(said(lock.acquire("a"))).isEqualTo("True/BestPodHolds: a holds the lock and has zone=a");
    }

    @Test
    void itSaysWhatKeepsTheBetterPodBack() {
        String but = "False/BetterPodNotReady: a is better, but ";
        assertThat(said(lock.add("a", "a").ready("a", false))).isEqualTo(but + "its containers are not ready");
        assertThat(said(lock.add("a", "a", 0))).isEqualTo(but + "it has an older revision");
        lock.add("a", "a").cordoned.add("a");
        assertThat(said(lock)).isEqualTo(but + "its Kubernetes node a is cordoned");
        lock.cordoned.clear();
        assertThat(said(lock.annotate("c", PodContract.START_ANNOTATION, "WhenHeld")))
                .startsWith("False/HolderCannotMove: a is better, but c keeps the lock: its containers would run on");
    }

    @Test
    void aFailedAttemptIsShownWithTheTimeOfTheNext() {
        lock.add("a", "a").podsThatNeverAcquire.add("a");

        assertThat(said(lock.run(ofMinutes(6))))
                .startsWith(
                        "False/BetterPodDidNotAcquire: a was named as successor at 2026-01-01T00:05:00Z (attempt 1)")
                .contains("not name it again before 2026-01-01T00:10:00Z");
        assertThat(said(lock.ready("a", true))).startsWith("False/BetterPodSettling");
    }
}

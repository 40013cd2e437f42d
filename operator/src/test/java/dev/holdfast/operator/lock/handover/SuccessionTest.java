package dev.holdfast.operator.lock.handover;

import static dev.holdfast.operator.lock.handover.ContestedLock.ZONES;
import static java.time.Duration.ofDays;
import static java.time.Duration.ofHours;
import static java.time.Duration.ofMillis;
import static java.time.Duration.ofMinutes;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.contract.PodContract;
import io.fabric8.kubernetes.api.model.OwnerReferenceBuilder;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;

/** When the operator moves a lock, and to which pod. */
class SuccessionTest {

    private static final String GATED = "exposure: {readinessGate: Holder}";

    /** A pod's name starts with its zone. The worst one holds the lock. */
    private static ContestedLock heldInZoneC(String spec) {
        return new ContestedLock(spec).add("c", "c").acquire("c");
    }

    @Test
    void theLockMovesBackOnceWhenThePreferredPodHasBeenReadyForFiveMinutes() {
        ContestedLock lock =
                heldInZoneC(ZONES).advanceClock(ofHours(1)).add("a", "a").add("b", "b");

        assertThat(lock.run(ofSeconds(299)).moves()).isEmpty();
        assertThat(lock.run(ofSeconds(1)).moves()).containsExactly("c>a PREFERENCE");
        assertThat(lock.run(ofDays(1)).moves()).hasSize(1);
    }

    @Test
    void aNewHolderKeepsTheLockForFiveMinutes() {
        ContestedLock lock =
                heldInZoneC(ZONES).add("a", "a").advanceClock(ofHours(1)).acquire("c");

        assertThat(lock.run(ofSeconds(299)).moves()).isEmpty();
        assertThat(lock.run(ofSeconds(1)).moves()).containsExactly("c>a PREFERENCE");
    }

    @Test
    void aPodThatCrashesEveryMinuteNeverGetsTheLock() {
        ContestedLock lock = heldInZoneC(ZONES).add("a", "a");
        for (int minute = 0; minute < 60; minute++) {
            lock.run(ofSeconds(50)).ready("a", false).run(ofSeconds(10)).ready("a", true);
        }
        assertThat(lock.moves()).isEmpty();
    }

    @Test
    void aRolloutThatBeginsInTheWrongZoneMovesTwiceAndNeverBack() {
        ContestedLock lock =
                new ContestedLock(ZONES + ", " + GATED).add("a1", "a").acquire("a1");

        lock.add("c2", "c", 2).run(ofHours(1)).add("b2", "b", 2).add("a2", "a", 2);

        assertThat(lock.run(ofHours(1)).moves()).containsExactly("a1>c2 ROLLOUT", "c2>a2 PREFERENCE");
    }

    @Test
    void aRolloutWithoutExposureTriesOnlyAPodOfHoldfastRunAndOnlyOnce() {
        ContestedLock lock = heldInZoneC("holders: 1").add("new", "c", 2);
        assertThat(lock.dueHandovers()).isEmpty();

        lock.podsThatNeverAcquire.add("new");
        lock.pod("new").getStatus().getConditions().getLast().setMessage("with holdfast-run, follows pod c");

        assertThat(lock.run(ofHours(1)).moves()).containsExactly("c>new ROLLOUT");
    }

    @Test
    void aRolloutChoosesTheBestNewPodThatIsNotCordoned() {
        ContestedLock lock = heldInZoneC(ZONES + ", " + GATED);
        lock.add("1", "c", 2).add("2", "b", 2).add("3", "a", 2).cordoned.add("3");

        assertThat(lock.dueHandovers()).containsExactly("c>2 ROLLOUT");
    }

    @Test
    void aStatefulSetsPodIsNamedAgainUnderItsOldName() {
        ContestedLock lock = heldInZoneC(ZONES + ", " + GATED).add("a", "a").run(ofHours(1));
        lock.add("a", "a").acquire("c").run(ofHours(1));
        lock.add("a", "a").add("b", "b").acquire("b").add("a", "a", 2).run(ofSeconds(1));

        assertThat(lock.moves()).containsExactly("c>a PREFERENCE", "c>a PREFERENCE", "b>a ROLLOUT");
    }

    @Test
    void aSuccessorThatDoesNotAcquireWaitsTwiceAsLongEachTime() {
        ContestedLock lock = heldInZoneC(ZONES).add("a", "a");
        lock.podsThatNeverAcquire.add("a");
        List<Integer> minutes = new ArrayList<>();

        for (int minute = 1; minute <= 200; minute++) {
            if (lock.run(ofMinutes(1)).moves().size() > minutes.size()) {
                minutes.add(minute);
            }
        }

        assertThat(minutes).containsExactly(5, 10, 20, 40, 80, 160);
        int settled = lock.run(ofDays(10)).moves().size();
        assertThat(lock.run(ofDays(10)).moves()).hasSize(settled + 10);
    }

    @Test
    void aCordonMovesTheLockAfterThreeSecondsAndItReturnsOnlyAfterTheCordon() {
        ContestedLock lock = heldInZoneC(ZONES).add("b", "b").add("a", "a").acquire("a");

        assertThat(lock.cordon("a", true).run(ofSeconds(2)).moves()).isEmpty();
        assertThat(lock.run(ofSeconds(1)).moves()).containsExactly("a>b CORDON");
        assertThat(lock.run(ofDays(1)).moves()).hasSize(1);
        assertThat(lock.cordon("a", false).run(ofSeconds(3)).moves()).containsExactly("a>b CORDON", "b>a PREFERENCE");
    }

    @Test
    void theLockLeavesAPoolOfMachinesInOneMove() {
        List<String> pool = List.of("c", "d", "e", "f");
        ContestedLock lock = heldInZoneC("holders: 1")
                .add("d", "d")
                .add("e", "e")
                .add("f", "f")
                .add("new", "g");

        pool.forEach(machine -> lock.cordon(machine, true).run(ofSeconds(2)));

        assertThat(lock.run(ofHours(1)).moves()).containsExactly("c>new CORDON");
    }

    @Test
    void theLockStaysWhileAllMachinesAreCordonedAndUncordonedInAnyOrder() {
        for (int seed = 0; seed < 100; seed++) {
            Random random = new Random(seed);
            List<String> machines = new ArrayList<>(List.of("c", "d", "e", "f"));
            ContestedLock lock =
                    heldInZoneC("holders: 1").add("d", "d").add("e", "e").add("f", "f");
            for (boolean isSet : List.of(true, false)) {
                Collections.shuffle(machines, random);
                machines.forEach(machine -> lock.cordon(machine, isSet).run(ofMillis(random.nextInt(3000))));
                lock.run(ofHours(1));
            }
            assertThat(lock.moves()).as("seed %d", seed).isEmpty();
        }
    }

    @Test
    void afterAnUncordonOfManyMachinesTheLockGoesToTheBestPodAlone() {
        ContestedLock lock = heldInZoneC(ZONES).add("a", "a").add("b", "b");
        lock.cordon("a", true).cordon("b", true).run(ofHours(1));

        lock.cordon("b", false).run(ofSeconds(1)).cordon("a", false);

        assertThat(lock.run(ofHours(1)).moves()).containsExactly("c>a PREFERENCE");
    }

    @Test
    void aHolderStaysIfAllOtherPodsAreCordonedOrCannotWork() {
        ContestedLock lock =
                heldInZoneC(ZONES).add("a", "a").add("starting", "b").ready("starting", false);
        lock.add("lost", "b").report("lost", "Ready", false, "");
        lock.add("cut-off", "b").report("cut-off", PodContract.conditionType(ContestedLock.NAME), false, "NoQuorum");
        lock.add("deleted", "b").pod("deleted").getMetadata().setDeletionTimestamp("2026-01-01T00:00:30Z");
        lock.cordoned.addAll(List.of("a", "c"));

        assertThat(lock.run(ofDays(1)).moves()).isEmpty();
        lock.add("gated", "c").report("gated", "Ready", false, "ReadinessGatesNotReady");
        assertThat(lock.dueHandovers()).containsExactly("c>gated CORDON");
    }

    @Test
    void machinesCanBeDrainedInQuickTurns() {
        ContestedLock lock = heldInZoneC("holders: 1").add("d", "d");
        for (String machine : List.of("c", "d", "c")) {
            lock.cordon(machine, true).run(ofSeconds(10)).cordon(machine, false);
        }
        assertThat(lock.moves()).containsExactly("c>d CORDON", "d>c CORDON", "c>d CORDON");
    }

    @Test
    void afterAFailedAttemptACordonedHolderNamesTheNextPod() {
        ContestedLock lock = heldInZoneC("holders: 1").add("d", "d").add("e", "e");
        lock.podsThatNeverAcquire.add("d");
        lock.cordoned.add("c");

        assertThat(lock.run(ofSeconds(1)).moves()).containsExactly("c>d CORDON", "c>e CORDON");
    }

    @Test
    void severalHoldersNameDifferentPodsAndEachOnlyOnce() {
        ContestedLock lock = heldInZoneC("holders: 2").add("d", "d").acquire("d", 1);
        lock.add("e", "e").cordoned.addAll(List.of("c", "d"));
        assertThat(lock.dueHandovers()).containsExactly("c>e CORDON");

        lock.request(lock.plan().dueHandovers().getFirst());

        assertThat(lock.advanceClock(ofHours(1)).dueHandovers()).isEmpty();
        assertThat(lock.add("f", "f").dueHandovers()).containsExactly("d>f CORDON");
    }

    @Test
    void aPersonsRequestAndAPauseAreLeftAlone() {
        ContestedLock asked = heldInZoneC(ZONES).add("a", "a").add("b", "b");
        asked.annotate("c", PodContract.resignAnnotation(ContestedLock.NAME), "101 b");
        for (ContestedLock lock : List.of(
                asked,
                heldInZoneC(ZONES + ", suspend: true").add("a", "a"),
                heldInZoneC("mode: Shards, shards: 4").add("a", "a"))) {
            lock.cordoned.add("c");
            assertThat(lock.run(ofHours(1)).moves()).isEmpty();
        }
    }

    @Test
    void withWhenHeldTheLockMovesOnlyIfTheHoldersContainersAreStopped() {
        ContestedLock lock = heldInZoneC(ZONES).annotate("c", PodContract.START_ANNOTATION, "WhenHeld");
        lock.cordoned.add("c");
        assertThat(lock.add("a", "a").run(ofHours(1)).moves()).isEmpty();

        lock.cordoned.clear();
        lock.annotate("c", PodContract.ON_LOST_ANNOTATION, "Stop");
        lock.add("a", "a").ready("a", false).annotate("a", PodContract.START_ANNOTATION, "WhenHeld");

        assertThat(lock.advanceClock(ofSeconds(299)).dueHandovers()).isEmpty();
        assertThat(lock.advanceClock(ofSeconds(1)).dueHandovers()).containsExactly("c>a PREFERENCE");
        lock.pod("c")
                .getMetadata()
                .setOwnerReferences(List.of(new OwnerReferenceBuilder()
                        .withApiVersion("batch/v1")
                        .withController(true)
                        .build()));
        assertThat(lock.dueHandovers()).as("the Job would fail").isEmpty();
    }

    @Test
    void everyMoveGoesUpInTheOrderAndTheLockComesToRest() {
        int moves = 0;
        for (int seed = 0; seed < 500; seed++) {
            ContestedLock lock = random(new Random(seed), false);
            RankedPod last = lock.plan().holder(lock.plan().pods().leases().getFirst());
            for (PlannedHandover plannedHandover : lock.run(ofDays(1)).requestedHandovers) {
                RankedPod next = plannedHandover.successor();
                assertThat(level(next)).as("seed %d", seed).isLessThan(level(last));
                assertThat(next.pod().getStatus().getConditions())
                        .as("seed %d", seed)
                        .anyMatch(it -> it.getType().equals("ContainersReady")
                                && it.getStatus().equals("True"));
                assertThat(next.hasOutdatedRevision() && plannedHandover.cause() != HandoverCause.CORDON)
                        .as("seed %d", seed)
                        .isFalse();
                last = next;
            }
            Succession end = lock.plan();
            RankedPod holder = last;
            assertThat(end.nextHandoverDueTime()).as("seed %d", seed).isEmpty();
            assertThat(end.rankedPods())
                    .as("seed %d", seed)
                    .filteredOn(pod -> pod.whyCannotTakeOver(end.pods()).isEmpty() && !pod.isCordoned())
                    .noneMatch(pod -> holder.isCordoned()
                            || (!pod.hasOutdatedRevision() && pod.preferenceRank() < holder.preferenceRank()));
            moves += lock.requestedHandovers.size();
        }
        assertThat(moves).isGreaterThan(250);
    }

    @Test
    void podsThatNeverAcquireCauseFewAttemptsInADay() {
        int moves = 0;
        for (int seed = 0; seed < 300; seed++) {
            ContestedLock lock = random(new Random(seed), true).run(ofDays(1));
            // Nine pauses are more than a day, and a rollout names each pod once.
            assertThat(lock.requestedHandovers)
                    .as("seed %d", seed)
                    .hasSizeLessThanOrEqualTo(10 * lock.podsThatNeverAcquire.size() + 5);
            moves += lock.requestedHandovers.size();
        }
        assertThat(moves).isGreaterThan(1000);
    }

    /** The order, written once more. */
    private static int level(RankedPod pod) {
        return (pod.isCordoned() ? 100 : 0) + (pod.hasOutdatedRevision() ? 10 : 0) + pod.preferenceRank();
    }

    private static ContestedLock random(Random random, boolean mayBreak) {
        ContestedLock lock = new ContestedLock(random.nextBoolean() ? ZONES : ZONES + ", " + GATED);
        for (int i = 0; i < 6; i++) {
            String pod = "p" + i;
            lock.add(pod, "" + "abc".charAt(random.nextInt(3)), 1 + random.nextInt(2));
            lock.ready(pod, i == 0 || random.nextInt(5) > 0).advanceClock(ofSeconds(random.nextInt(200)));
            if (random.nextInt(3) == 0) {
                lock.cordoned.add(pod);
            }
            if (mayBreak && i > 0 && random.nextBoolean()) {
                lock.podsThatNeverAcquire.add(pod);
            }
        }
        return lock.acquire("p0");
    }
}

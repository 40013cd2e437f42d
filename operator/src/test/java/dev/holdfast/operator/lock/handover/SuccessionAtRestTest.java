package dev.holdfast.operator.lock.handover;

import static java.time.Duration.ofDays;
import static java.time.Duration.ofHours;
import static java.time.Duration.ofMinutes;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.contract.ConditionMessage.Flag;
import dev.holdfast.contract.PodContract;
import dev.holdfast.operator.lock.handover.ProbedPods.Probe;
import java.util.Random;
import java.util.SplittableRandom;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;

/** No probe keeps a lock moving. Each plan reads only the pods and the history, as that of a restarted operator does. */
class SuccessionAtRestTest {

    private static final Probe HEALTHY = (_, _) -> true;

    private static void forEachSeed(Consumer<Random> test) {
        for (int seed = 0; seed < 40; seed++) {
            try {
                test.accept(Random.from(new SplittableRandom(seed)));
            } catch (AssertionError e) {
                throw new AssertionError("seed " + seed, e);
            }
        }
    }

    private static Probe overloaded(Random random) {
        int failsAfter = random.nextInt(5, 900);
        int recoversAfter = random.nextInt(5, 60);
        return (holds, seconds) -> holds ? seconds < failsAfter : seconds > recoversAfter;
    }

    private static void assertReadinessMovesNothing(ProbedPods pods) {
        pods.run(ofHours(1));
        assertThat(pods.lock.moves()).noneMatch(move -> move.endsWith("UNREADY"));
        assertThat(pods.run(ofHours(1))).isZero();
        assertThat(pods.areHoldersReady()).isTrue();
    }

    @Test
    void aProgramThatStartsWithItsTermMayTakeAnyTime() {
        forEachSeed(random -> {
            int start = random.nextInt(700, 3000);
            ProbedPods pods = new ProbedPods(random, false, (holds, seconds) -> !holds || seconds > start);
            boolean isSupervised = random.nextBoolean();
            for (String pod : pods.probes.keySet()) {
                if (isSupervised) {
                    pods.lock.reportFlags(pod, Flag.SUPERVISED);
                } else {
                    pods.lock.annotate(pod, PodContract.START_ANNOTATION, "WhenHeld");
                    pods.lock.annotate(pod, PodContract.ON_LOST_ANNOTATION, PodContract.STOP_ON_LOSS);
                }
            }
            assertReadinessMovesNothing(pods);
        });
    }

    @Test
    void eachHolderMayWarmUp() {
        forEachSeed(random -> {
            int from = random.nextInt(55);
            int until = from + random.nextInt(30, 590);
            assertReadinessMovesNothing(
                    new ProbedPods(random, true, (holds, seconds) -> !holds || seconds < from || seconds > until));
        });
    }

    @Test
    void aProbeThatPassesOnlyInTheHolderDoesNotBringTheLockBack() {
        forEachSeed(random -> {
            int passesAfter = random.nextInt(20, 400);
            int failsAfter = random.nextInt(20, 290);
            ProbedPods pods = new ProbedPods(
                    random, false, (holds, seconds) -> holds ? seconds > passesAfter : seconds < failsAfter);
            pods.run(ofMinutes(10));

            pods.lock.acquire("p" + pods.slots);

            assertReadinessMovesNothing(pods);
        });
    }

    @Test
    void podsThatStartTogetherLeaveTheLockWhereItIs() {
        forEachSeed(random -> {
            ProbedPods pods = new ProbedPods(random, true, (_, _) -> false);
            pods.run(ofSeconds(random.nextInt(5, 300)));
            pods.probes.replaceAll((_, probe) -> random.nextBoolean() ? HEALTHY : probe);
            pods.run(ofSeconds(10));
            pods.probes.replaceAll((_, _) -> HEALTHY);
            assertReadinessMovesNothing(pods);
        });
    }

    @Test
    void aLoadThatFailsEachHolderMovesTheLockLessAndLess() {
        forEachSeed(random -> {
            ProbedPods pods = new ProbedPods(random, true, overloaded(random));
            // Nine pauses are more than a day. After each, a cordon, a rollout or a rank may add a move.
            assertThat(pods.run(ofDays(1))).isBetween(2, 2 * 10 * pods.probes.size());
            assertThat(pods.run(ofDays(1))).isLessThanOrEqualTo(2 * 2 * pods.probes.size());
        });
    }

    @Test
    void noOtherCauseKeepsReturningTheLockToPodsThatFailWithIt() {
        forEachSeed(random -> {
            ProbedPods pods = new ProbedPods(random, true, overloaded(random));
            pods.probes.keySet().stream().limit(pods.slots).toList().forEach(pod -> pods.probes.put(pod, HEALTHY));
            int failing = pods.probes.size() - pods.slots;

            assertThat(pods.run(ofDays(1))).isLessThanOrEqualTo(3 * 10 * failing);
            assertThat(pods.run(ofDays(1))).isLessThanOrEqualTo(3 * 2 * failing);
        });
    }

    @Test
    void aDrainFinishesAtOnceAlthoughAllPodsHaveFailedBefore() {
        forEachSeed(random -> {
            ProbedPods pods = new ProbedPods(random, false, overloaded(random));
            pods.run(ofHours(6));
            pods.probes.replaceAll((_, _) -> HEALTHY);
            for (String pod : pods.probes.keySet()) {
                pods.lock.cordon(pod, true);
                pods.run(ofSeconds(10));
                assertThat(pods.holders()).doesNotContain(pod);
                pods.lock.cordon(pod, false);
            }
        });
    }

    @Test
    void aRolloutFinishesAlthoughItsPodsFailAtFirst() {
        forEachSeed(random -> {
            ProbedPods pods = new ProbedPods(random, false, HEALTHY);
            for (int i = 0; i < pods.slots; i++) {
                pods.lock.add("new" + i, "a", 2);
                pods.probes.put("new" + i, overloaded(random));
            }
            pods.run(ofHours(1));
            assertThat(pods.lock.moves()).anyMatch(move -> move.endsWith("UNREADY"));

            pods.probes.replaceAll((_, _) -> HEALTHY);
            pods.run(ofHours(1));

            assertThat(pods.holders()).allMatch(pod -> pod.startsWith("new"));
        });
    }
}

package dev.holdfast.redlock.election;

import static dev.holdfast.redlock.election.Plan.NOBODY;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.redlock.SampleSize;
import dev.holdfast.redlock.election.Plan.Sharer;
import java.util.ArrayList;
import java.util.Collections;
import java.util.IntSummaryStatistics;
import java.util.List;
import java.util.Random;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Properties of the plan, for random pods and owners. */
class PlanTest {

    private static final int SEEDS = SampleSize.of(300, 20_000);

    private record Case(Random random, List<Sharer> members, List<String> owners) {
        Plan plan() {
            return new Plan(members, owners);
        }

        IntStream shards() {
            return IntStream.range(0, owners.size());
        }

        boolean isMember(String pod) {
            return members.stream().anyMatch(member -> member.pod().equals(pod));
        }

        Sharer member(String pod) {
            return members.stream()
                    .filter(member -> member.pod().equals(pod))
                    .findAny()
                    .orElseThrow();
        }
    }

    /** Few pods own most shards, and some owners have left. */
    private static void forAll(boolean allTake, Consumer<Case> property) {
        for (int seed = 0; seed < SEEDS; seed++) {
            Random random = new Random(seed * 7919L);
            List<Sharer> members = IntStream.range(0, random.nextInt(1, random.nextInt(4) == 0 ? 70 : 9))
                    .mapToObj(pod -> new Sharer(
                            "p" + pod, "m" + random.nextInt(3), random.nextInt(5), allTake || random.nextInt(3) > 0))
                    .toList();
            int owning = random.nextInt(1, members.size() + 3);
            List<String> owners = IntStream.range(0, random.nextInt(2, Shards.MOST + 1))
                    .mapToObj(_ -> random.nextInt(8) == 0 ? NOBODY : "p" + random.nextInt(owning))
                    .toList();
            try {
                property.accept(new Case(random, members, owners));
            } catch (AssertionError e) {
                throw new AssertionError("seed " + seed + ": " + members + " own " + owners, e);
            }
        }
    }

    @Test
    void levelledPlanGivesEachShardAnOwnerAndIsEvenToWithinOne() {
        forAll(true, any -> {
            List<String> planned = any.plan().levelled();
            IntSummaryStatistics loads = any.members.stream()
                    .mapToInt(member -> Collections.frequency(planned, member.pod()))
                    .summaryStatistics();

            assertThat(loads.getSum()).isEqualTo(any.owners.size());
            assertThat(loads.getMax() - loads.getMin()).isLessThanOrEqualTo(1);
        });
    }

    @Test
    void levellingMovesNoMoreShardsThanItMust() {
        forAll(true, any -> {
            int least = any.owners.size() / any.members.size();
            List<Integer> loads = any.members.stream()
                    .map(member -> Collections.frequency(any.owners, member.pod()))
                    .toList();
            long canStay =
                    loads.stream().mapToInt(load -> Math.min(load, least)).sum()
                            + Math.min(
                                    any.owners.size() % any.members.size(),
                                    loads.stream().filter(load -> load > least).count());
            List<String> planned = any.plan().levelled();

            assertThat(any.shards()
                            .filter(shard -> planned.get(shard).equals(any.owners.get(shard)))
                            .count())
                    .isEqualTo(canStay);
        });
    }

    @Test
    void fillingMovesNoShardThatHasAnOwner() {
        forAll(false, any -> {
            List<String> planned = any.plan().filled();
            boolean isTaken = any.members.stream().anyMatch(Sharer::takes);

            any.shards().forEach(shard -> {
                if (any.isMember(any.owners.get(shard))) {
                    assertThat(planned.get(shard)).isEqualTo(any.owners.get(shard));
                } else {
                    assertThat(any.isMember(planned.get(shard))).isEqualTo(isTaken);
                }
            });
        });
    }

    /** Each shard that moves is still with its owner, or on its way, or has arrived. At last all have arrived. */
    @Test
    void planStaysTheSameWhileItIsCarriedOut() {
        for (Function<Plan, List<String>> rule : List.<Function<Plan, List<String>>>of(Plan::filled, Plan::levelled)) {
            forAll(false, any -> {
                List<String> planned = rule.apply(any.plan());
                List<String> halfWay = any.shards()
                        .mapToObj(shard -> planned.get(shard).equals(any.owners.get(shard))
                                ? planned.get(shard)
                                : List.of(any.owners.get(shard), NOBODY, planned.get(shard))
                                        .get(any.random.nextInt(3)))
                        .toList();

                assertThat(rule.apply(new Plan(any.members, halfWay))).isEqualTo(planned);
                assertThat(rule.apply(new Plan(any.members, planned))).isEqualTo(planned);
            });
        }
    }

    @Test
    void orderOfThePodsDoesNotMatter() {
        forAll(false, any -> {
            List<Sharer> shuffled = new ArrayList<>(any.members);
            Collections.shuffle(shuffled, any.random);

            assertThat(all(new Plan(shuffled, any.owners))).isEqualTo(all(any.plan()));
        });
    }

    private static List<List<String>> all(Plan plan) {
        return List.of(plan.filled(), plan.levelled(), plan.standbys(), plan.secondStandbys());
    }

    @Test
    void podThatWantsNoMoreGetsNone() {
        forAll(false, any -> {
            for (List<String> planned : all(any.plan())) {
                assertThat(any.shards()
                                .filter(shard -> !planned.get(shard).equals(any.owners.get(shard)))
                                .mapToObj(planned::get))
                        .allMatch(pod -> pod.equals(NOBODY) || any.member(pod).takes());
            }
        });
    }

    @Test
    void standbyIsThePodThatGetsTheShardWhenItsOwnerHasGone() {
        forAll(false, any -> {
            List<Sharer> rest = new ArrayList<>(any.members);
            String gone = rest.remove(any.random.nextInt(rest.size())).pod();
            List<String> after = new Plan(rest, any.owners).filled();
            List<String> standbys = any.plan().standbys();

            any.shards()
                    .filter(shard -> any.owners.get(shard).equals(gone))
                    .forEach(shard -> assertThat(standbys.get(shard)).isEqualTo(after.get(shard)));
        });
    }

    @Test
    void eachShardHasExactlyOneStandbyOnAnotherMachineIfThereIsOne() {
        forAll(true, any -> {
            List<String> first = any.plan().standbys();
            List<String> second = any.plan().secondStandbys();

            any.shards().filter(shard -> any.isMember(any.owners.get(shard))).forEach(shard -> {
                String machine = any.member(any.owners.get(shard)).machine();
                boolean hasOther = any.members.stream()
                        .anyMatch(member -> !member.machine().equals(machine));
                assertThat(List.of(first.get(shard), second.get(shard)))
                        .filteredOn(pod ->
                                any.isMember(pod) && !any.member(pod).machine().equals(machine))
                        .hasSize(hasOther ? 1 : 0);
            });
        });
    }

    @Test
    void youngestOfEqualPodsGetsTheOddShard() {
        List<Sharer> members = List.of(new Sharer("old", "m", 1, true), new Sharer("young", "m", 2, true));

        assertThat(new Plan(members, List.of("old", "young", NOBODY)).filled())
                .containsExactly("old", "young", "young");
    }
}

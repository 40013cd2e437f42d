package dev.holdfast.redlock.internal.shards;

import static dev.holdfast.redlock.internal.shards.ShardPlan.NO_POD;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.redlock.internal.SampleSize;
import dev.holdfast.redlock.internal.shards.ShardPlan.Member;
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
class ShardPlanTest {

    private static final int SEEDS = SampleSize.of(300, 20_000);

    private record Case(Random random, List<Member> members, List<String> owners) {
        ShardPlan plan() {
            return new ShardPlan(members, owners);
        }

        IntStream shards() {
            return IntStream.range(0, owners.size());
        }

        boolean isMember(String pod) {
            return members.stream().anyMatch(member -> member.pod().equals(pod));
        }

        Member member(String pod) {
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
            List<Member> members = IntStream.range(0, random.nextInt(1, random.nextInt(4) == 0 ? 70 : 9))
                    .mapToObj(pod -> new Member(
                            "p" + pod, "m" + random.nextInt(3), random.nextInt(5), allTake || random.nextInt(3) > 0))
                    .toList();
            int owning = random.nextInt(1, members.size() + 3);
            List<String> owners = IntStream.range(0, random.nextInt(2, Shards.MAX_SHARDS + 1))
                    .mapToObj(_ -> random.nextInt(8) == 0 ? NO_POD : "p" + random.nextInt(owning))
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
            List<String> planned = any.plan().rebalance();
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
            List<String> planned = any.plan().rebalance();

            assertThat(any.shards()
                            .filter(shard -> planned.get(shard).equals(any.owners.get(shard)))
                            .count())
                    .isEqualTo(canStay);
        });
    }

    @Test
    void fillingMovesNoShardThatHasAnOwner() {
        forAll(false, any -> {
            List<String> planned = any.plan().assignUnowned();
            boolean isTaken = any.members.stream().anyMatch(Member::acceptsShards);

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
        for (Function<ShardPlan, List<String>> rule :
                List.<Function<ShardPlan, List<String>>>of(ShardPlan::assignUnowned, ShardPlan::rebalance)) {
            forAll(false, any -> {
                List<String> planned = rule.apply(any.plan());
                List<String> halfWay = any.shards()
                        .mapToObj(shard -> planned.get(shard).equals(any.owners.get(shard))
                                ? planned.get(shard)
                                : List.of(any.owners.get(shard), NO_POD, planned.get(shard))
                                        .get(any.random.nextInt(3)))
                        .toList();

                assertThat(rule.apply(new ShardPlan(any.members, halfWay))).isEqualTo(planned);
                assertThat(rule.apply(new ShardPlan(any.members, planned))).isEqualTo(planned);
            });
        }
    }

    @Test
    void orderOfThePodsDoesNotMatter() {
        forAll(false, any -> {
            List<Member> shuffled = new ArrayList<>(any.members);
            Collections.shuffle(shuffled, any.random);

            assertThat(all(new ShardPlan(shuffled, any.owners))).isEqualTo(all(any.plan()));
        });
    }

    private static List<List<String>> all(ShardPlan plan) {
        return List.of(plan.assignUnowned(), plan.rebalance(), plan.standbys(), plan.secondStandbys());
    }

    @Test
    void podThatWantsNoMoreGetsNone() {
        forAll(false, any -> {
            for (List<String> planned : all(any.plan())) {
                assertThat(any.shards()
                                .filter(shard -> !planned.get(shard).equals(any.owners.get(shard)))
                                .mapToObj(planned::get))
                        .allMatch(pod -> pod.equals(NO_POD) || any.member(pod).acceptsShards());
            }
        });
    }

    @Test
    void standbyIsThePodThatGetsTheShardWhenItsOwnerHasGone() {
        forAll(false, any -> {
            List<Member> rest = new ArrayList<>(any.members);
            String gone = rest.remove(any.random.nextInt(rest.size())).pod();
            List<String> after = new ShardPlan(rest, any.owners).assignUnowned();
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
                String machine = any.member(any.owners.get(shard)).kubernetesNode();
                boolean hasOther = any.members.stream()
                        .anyMatch(member -> !member.kubernetesNode().equals(machine));
                assertThat(List.of(first.get(shard), second.get(shard)))
                        .filteredOn(pod -> any.isMember(pod)
                                && !any.member(pod).kubernetesNode().equals(machine))
                        .hasSize(hasOther ? 1 : 0);
            });
        });
    }

    @Test
    void youngestOfEqualPodsGetsTheOddShard() {
        List<Member> members = List.of(new Member("old", "m", 1, true), new Member("young", "m", 2, true));

        assertThat(new ShardPlan(members, List.of("old", "young", NO_POD)).assignUnowned())
                .containsExactly("old", "young", "young");
    }
}

package dev.holdfast.redlock.election;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.function.BiPredicate;
import java.util.function.IntPredicate;

/**
 * Computes which pod should own each shard of a lock, and which pods stand by for it.
 *
 * <p><b>Problem.</b> Shards must be spread evenly over a changing set of pods, without a coordinator. Each move
 * interrupts the work on a shard, so there should be few moves.
 *
 * <p><b>Model.</b> A plan is a pure function of one snapshot of the roster: its members, and the current owner of each
 * shard. Members are sorted by join time and name, so all pods compute the same plan from the same roster. Each pod
 * then carries out its own part in {@link ShardMoves}. Every result is a list of pod names, indexed by shard.
 *
 * <p><b>Steps.</b> {@link Deal} first decides how many shards each pod gets, and only then which ones.
 *
 * <ol>
 *   <li>Fill: each member's quota starts at the number of shards that it owns. Each unowned shard raises the smallest
 *       quota among the members that accept more shards.
 *   <li>Rebalance, if requested: quota moves from the most loaded member to the least loaded one that accepts shards,
 *       until the two differ by at most one. Ties favor the youngest member, because in a rollout it stays the longest.
 *       {@link #roundRobin} replaces these two steps, to balance the total of several locks.
 *   <li>Assign: owners keep their lowest-numbered shards, up to their quota. The other shards go, in ascending order,
 *       to the members with quota left, in one consecutive run per member.
 * </ol>
 *
 * <p>A shard's standby is the pod that would get it if the plan were filled without the shard's owner. If both are on
 * one Kubernetes node, a second standby is computed without all pods of that node.
 *
 * <p><b>Invariants.</b>
 *
 * <ul>
 *   <li>A plan is stable: it stays the same while pods carry it out, in any order. The quotas do not depend on which
 *       shards a pod has, and a shard that arrives uses up one unit of its own run, which leaves the other runs as they
 *       were. Otherwise a shard could arrive at a pod for which it is no longer planned, and would move again.
 *   <li>Filling takes no shard from a member, and a member that accepts no more shards gets none.
 * </ul>
 *
 * <p><b>Threading.</b> Instances are immutable. They read no clock and do no I/O.
 *
 * <p><b>Not guaranteed.</b> Pods may read different rosters for a while, and then compute different plans. A wrong plan
 * only costs time and never causes a second owner, because each shard is a lock. If no member accepts more shards, an
 * unowned shard is planned for {@link #NOBODY}.
 */
final class Plan {

    static final String NOBODY = "";

    private static final int NONE = -1;

    /**
     * The order in which equally loaded pods get shards. The youngest goes first, because in a rollout it is a new pod,
     * which will keep what it gets.
     */
    private static final Comparator<Sharer> YOUNGEST_FIRST =
            Comparator.comparingLong(Sharer::since).reversed().thenComparing(Sharer::pod);

    private final List<Sharer> members;

    /** For each shard, the index of its owner in {@link #members}, or {@link #NONE}. */
    private final int[] owners;

    /**
     * A pod that takes part in sharing the shards.
     *
     * @param since when the pod joined, in microseconds by its own wall clock
     * @param takes whether the pod accepts more shards
     * @param machine identifies the pod's Kubernetes node
     */
    record Sharer(String pod, String machine, long since, boolean takes) {}

    /**
     * Creates a plan for one snapshot of the roster.
     *
     * @param members the participating pods, in any order
     * @param owners the current owner of each shard. A shard is unowned if its entry is {@link #NOBODY} or names no
     *     member
     */
    Plan(List<Sharer> members, List<String> owners) {
        this.members = members.stream().sorted(YOUNGEST_FIRST).toList();
        List<String> pods = this.members.stream().map(Sharer::pod).toList();
        this.owners = owners.stream().mapToInt(pods::indexOf).toArray();
    }

    boolean isOwned(int shard) {
        return owners[shard] != NONE;
    }

    /**
     * Returns the planned owner of each shard without rebalancing: owners keep their shards, and unowned shards go to
     * the pods with the fewest.
     */
    List<String> filled() {
        return names(new Deal(_ -> true).shards());
    }

    /**
     * Returns the planned owner of each shard after rebalancing. It starts from {@link #filled}, and moves shards from
     * the most loaded pod to the least loaded one until the two differ by at most one.
     */
    List<String> levelled() {
        Deal deal = new Deal(_ -> true);
        deal.level();
        return names(deal.shards());
    }

    /**
     * Rebalances like {@link #levelled}, but chooses the pods that get one extra shard by a round robin over the pod
     * names, which continues across locks. Otherwise every lock would give its remainder to the same pods. Falls back
     * to {@link #levelled} if any pod accepts no more shards.
     *
     * @param offset the number of shards of other locks that the round robin has already assigned
     */
    List<String> roundRobin(int offset) {
        if (!members.stream().allMatch(Sharer::takes)) {
            return levelled();
        }
        Deal deal = new Deal(_ -> false);
        List<Sharer> byName =
                members.stream().sorted(Comparator.comparing(Sharer::pod)).toList();
        for (long shard = 0; shard < owners.length; shard++) {
            deal.shares[members.indexOf(byName.get(Math.floorMod(offset + shard, byName.size())))]++;
        }
        return names(deal.shards());
    }

    /**
     * Returns the standby of each shard: the pod that gets it if its owner leaves. One owner's shards are spread over
     * the other pods.
     */
    List<String> standbys() {
        return names(firstStandbys());
    }

    /**
     * Returns the second standby of each shard whose owner and first standby share a Kubernetes node: the pod that gets
     * the shard if that node fails. {@link #NOBODY} for all other shards.
     */
    List<String> secondStandbys() {
        int[] first = firstStandbys();
        return names(standbysAmong(
                shard -> first[shard] != NONE && shareMachine(first[shard], owners[shard]),
                (owner, other) -> !shareMachine(owner, other)));
    }

    private int[] firstStandbys() {
        return standbysAmong(this::isOwned, (owner, other) -> !other.equals(owner));
    }

    private boolean shareMachine(int one, int other) {
        return members.get(one).machine.equals(members.get(other).machine);
    }

    private int[] standbysAmong(IntPredicate needsStandby, BiPredicate<Integer, Integer> survives) {
        int[][] without = new int[members.size()][];
        int[] standbys = new int[owners.length];
        Arrays.fill(standbys, NONE);
        for (int shard = 0; shard < owners.length; shard++) {
            int owner = owners[shard];
            if (needsStandby.test(shard)) {
                if (without[owner] == null) {
                    without[owner] = new Deal(other -> survives.test(owner, other)).shards();
                }
                standbys[shard] = without[owner][shard];
            }
        }
        return standbys;
    }

    private List<String> names(int[] dealt) {
        List<String> names = new ArrayList<>(Collections.nCopies(dealt.length, NOBODY));
        for (int shard = 0; shard < dealt.length; shard++) {
            if (dealt[shard] != NONE) {
                names.set(shard, members.get(dealt[shard]).pod);
            }
        }
        return names;
    }

    /**
     * Allocates shards to a subset of the members, by first computing a quota for each. Initially, a member's quota is
     * the number of shards that it owns, plus its part of the shards that have no owner within the subset.
     */
    private final class Deal {
        private final int[] shares = new int[members.size()];
        private final boolean[] takes = new boolean[members.size()];

        Deal(IntPredicate takesPart) {
            for (int member = 0; member < takes.length; member++) {
                takes[member] = takesPart.test(member) && members.get(member).takes;
            }
            int free = 0;
            for (int owner : owners) {
                if (owner != NONE && takesPart.test(owner)) {
                    shares[owner]++;
                } else {
                    free++;
                }
            }
            for (int taker = emptiest(); free > 0 && taker != NONE; taker = emptiest()) {
                shares[taker]++;
                free--;
            }
        }

        void level() {
            for (int taker = emptiest(); taker != NONE && shares[fullest()] - shares[taker] > 1; taker = emptiest()) {
                shares[fullest()]--;
                shares[taker]++;
            }
        }

        /**
         * Turns the quotas into an assignment, and returns the member index for each shard. Owners keep their
         * lowest-numbered shards. The other shards go in one consecutive run to each member with quota left, so that
         * the arrival of one shard does not change where the others are planned.
         */
        int[] shards() {
            int[] room = shares.clone();
            int[] dealt = new int[owners.length];
            for (int shard = 0; shard < dealt.length; shard++) {
                int owner = owners[shard];
                dealt[shard] = owner != NONE && room[owner] > 0 ? owner : NONE;
                if (dealt[shard] != NONE) {
                    room[owner]--;
                }
            }
            int taker = 0;
            for (int shard = 0; shard < dealt.length; shard++) {
                while (taker < room.length && room[taker] == 0) {
                    taker++;
                }
                if (dealt[shard] == NONE && taker < room.length) {
                    dealt[shard] = taker;
                    room[taker]--;
                }
            }
            return dealt;
        }

        private int emptiest() {
            int emptiest = NONE;
            for (int member = 0; member < shares.length; member++) {
                if (takes[member] && (emptiest == NONE || shares[member] < shares[emptiest])) {
                    emptiest = member;
                }
            }
            return emptiest;
        }

        /** The index of the member with the largest quota. A tie goes to the oldest member. */
        private int fullest() {
            int fullest = 0;
            for (int member = 0; member < shares.length; member++) {
                fullest = shares[member] >= shares[fullest] ? member : fullest;
            }
            return fullest;
        }
    }
}

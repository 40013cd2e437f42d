package dev.holdfast.redlock.internal.shards;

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
 * then carries out its own part in {@link ShardPlanExecutor}. Every result is a list of pod names, indexed by shard.
 *
 * <p><b>Steps.</b> {@link Allocation} first decides how many shards each pod gets, and only then which ones.
 *
 * <ol>
 *   <li>Fill: each member's quota starts at the number of shards that it owns. Each unowned shard raises the smallest
 *       quota among the members that accept more shards.
 *   <li>Rebalance, if requested: quota moves from the most loaded member to the least loaded one that accepts shards,
 *       until the two differ by at most one. Ties favor the youngest member, because in a rollout it stays the longest.
 *       {@link #rebalanceRoundRobin} replaces these two steps, to balance the total of several locks.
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
 * unowned shard is planned for {@link #NO_POD}.
 */
final class ShardPlan {

    static final String NO_POD = "";

    private static final int NO_MEMBER = -1;

    /**
     * The order in which equally loaded pods get shards. The pod that joined last goes first, because a rollout is not
     * about to replace it, so its shards need not move again.
     */
    private static final Comparator<Member> YOUNGEST_FIRST =
            Comparator.comparingLong(Member::joinedAtMicros).reversed().thenComparing(Member::pod);

    private final List<Member> members;

    /** For each shard, the index of its owner in {@link #members}, or {@link #NO_MEMBER}. */
    private final int[] ownerIndexByShard;

    /**
     * A pod that takes part in sharing the shards.
     *
     * @param joinedAtMicros when the pod joined, in microseconds by its own wall clock
     * @param acceptsShards whether the pod accepts more shards
     * @param kubernetesNode identifies the pod's Kubernetes node
     */
    record Member(String pod, String kubernetesNode, long joinedAtMicros, boolean acceptsShards) {}

    /**
     * Creates a plan for one snapshot of the roster.
     *
     * @param members the participating pods, in any order
     * @param owners the current owner of each shard. A shard is unowned if its entry is {@link #NO_POD} or names no
     *     member
     */
    ShardPlan(List<Member> members, List<String> owners) {
        this.members = members.stream().sorted(YOUNGEST_FIRST).toList();
        List<String> pods = this.members.stream().map(Member::pod).toList();
        this.ownerIndexByShard = owners.stream().mapToInt(pods::indexOf).toArray();
    }

    boolean isOwned(int shard) {
        return ownerIndexByShard[shard] != NO_MEMBER;
    }

    /**
     * Returns the planned owner of each shard without rebalancing: owners keep their shards, and unowned shards go to
     * the pods with the fewest.
     */
    List<String> assignUnowned() {
        return toPodNames(new Allocation(_ -> true).assignShards());
    }

    /**
     * Returns the planned owner of each shard after rebalancing. It starts from {@link #assignUnowned}, and moves shards from
     * the most loaded pod to the least loaded one until the two differ by at most one.
     */
    List<String> rebalance() {
        Allocation allocation = new Allocation(_ -> true);
        allocation.balanceQuotas();
        return toPodNames(allocation.assignShards());
    }

    /**
     * Rebalances like {@link #rebalance}, but deals the shard quotas out round robin, in the order of the pod names.
     * The round robin continues where the previous lock's ended. Otherwise, when shards do not divide evenly, the same
     * pods would get the extra shard of every lock. Falls back to {@link #rebalance} if any pod accepts no more shards.
     *
     * @param offset the number of shards of other locks that the round robin has already assigned
     */
    List<String> rebalanceRoundRobin(int offset) {
        if (!members.stream().allMatch(Member::acceptsShards)) {
            return rebalance();
        }
        Allocation allocation = new Allocation(_ -> false);
        List<Member> byName =
                members.stream().sorted(Comparator.comparing(Member::pod)).toList();
        for (long shard = 0; shard < ownerIndexByShard.length; shard++) {
            allocation.shardQuotaByMember[members.indexOf(byName.get(Math.floorMod(offset + shard, byName.size())))]++;
        }
        return toPodNames(allocation.assignShards());
    }

    /**
     * Returns the standby of each shard: the pod that gets it if its owner leaves. One owner's shards are spread over
     * the other pods.
     */
    List<String> standbys() {
        return toPodNames(firstStandbys());
    }

    /**
     * Returns the second standby of each shard whose owner and first standby share a Kubernetes node: the pod that gets
     * the shard if that node fails. {@link #NO_POD} for all other shards.
     */
    List<String> secondStandbys() {
        int[] first = firstStandbys();
        return toPodNames(computeStandbys(
                shard -> first[shard] != NO_MEMBER && areOnSameKubernetesNode(first[shard], ownerIndexByShard[shard]),
                (owner, other) -> !areOnSameKubernetesNode(owner, other)));
    }

    private int[] firstStandbys() {
        return computeStandbys(this::isOwned, (owner, other) -> !other.equals(owner));
    }

    private boolean areOnSameKubernetesNode(int one, int other) {
        return members.get(one).kubernetesNode.equals(members.get(other).kubernetesNode);
    }

    private int[] computeStandbys(IntPredicate needsStandby, BiPredicate<Integer, Integer> survives) {
        int[][] assignmentWithoutOwner = new int[members.size()][];
        int[] standbys = new int[ownerIndexByShard.length];
        Arrays.fill(standbys, NO_MEMBER);
        for (int shard = 0; shard < ownerIndexByShard.length; shard++) {
            int owner = ownerIndexByShard[shard];
            if (needsStandby.test(shard)) {
                if (assignmentWithoutOwner[owner] == null) {
                    assignmentWithoutOwner[owner] = new Allocation(other -> survives.test(owner, other)).assignShards();
                }
                standbys[shard] = assignmentWithoutOwner[owner][shard];
            }
        }
        return standbys;
    }

    private List<String> toPodNames(int[] assignment) {
        List<String> names = new ArrayList<>(Collections.nCopies(assignment.length, NO_POD));
        for (int shard = 0; shard < assignment.length; shard++) {
            if (assignment[shard] != NO_MEMBER) {
                names.set(shard, members.get(assignment[shard]).pod);
            }
        }
        return names;
    }

    /**
     * Allocates shards to a subset of the members. It first computes each member's quota, which is the number of shards
     * that it should get. A quota starts at the number of shards that the member owns. Shards without an owner in the
     * subset then raise the smallest quotas.
     */
    private final class Allocation {
        private final int[] shardQuotaByMember = new int[members.size()];
        private final boolean[] acceptsShardsByMember = new boolean[members.size()];

        Allocation(IntPredicate isIncluded) {
            for (int member = 0; member < acceptsShardsByMember.length; member++) {
                acceptsShardsByMember[member] = isIncluded.test(member) && members.get(member).acceptsShards;
            }
            int free = 0;
            for (int owner : ownerIndexByShard) {
                if (owner != NO_MEMBER && isIncluded.test(owner)) {
                    shardQuotaByMember[owner]++;
                } else {
                    free++;
                }
            }
            for (int recipient = leastLoadedAcceptingMember();
                    free > 0 && recipient != NO_MEMBER;
                    recipient = leastLoadedAcceptingMember()) {
                shardQuotaByMember[recipient]++;
                free--;
            }
        }

        void balanceQuotas() {
            for (int recipient = leastLoadedAcceptingMember();
                    recipient != NO_MEMBER
                            && shardQuotaByMember[mostLoadedMember()] - shardQuotaByMember[recipient] > 1;
                    recipient = leastLoadedAcceptingMember()) {
                shardQuotaByMember[mostLoadedMember()]--;
                shardQuotaByMember[recipient]++;
            }
        }

        /**
         * Turns the quotas into an assignment, and returns the member index for each shard. Owners keep their
         * lowest-numbered shards. The other shards go in one consecutive run to each member with quota left, so that
         * the arrival of one shard does not change where the others are planned.
         */
        int[] assignShards() {
            int[] remainingQuotas = shardQuotaByMember.clone();
            int[] assignment = new int[ownerIndexByShard.length];
            for (int shard = 0; shard < assignment.length; shard++) {
                int owner = ownerIndexByShard[shard];
                assignment[shard] = owner != NO_MEMBER && remainingQuotas[owner] > 0 ? owner : NO_MEMBER;
                if (assignment[shard] != NO_MEMBER) {
                    remainingQuotas[owner]--;
                }
            }
            int recipient = 0;
            for (int shard = 0; shard < assignment.length; shard++) {
                while (recipient < remainingQuotas.length && remainingQuotas[recipient] == 0) {
                    recipient++;
                }
                if (assignment[shard] == NO_MEMBER && recipient < remainingQuotas.length) {
                    assignment[shard] = recipient;
                    remainingQuotas[recipient]--;
                }
            }
            return assignment;
        }

        private int leastLoadedAcceptingMember() {
            int emptiest = NO_MEMBER;
            for (int member = 0; member < shardQuotaByMember.length; member++) {
                if (acceptsShardsByMember[member]
                        && (emptiest == NO_MEMBER || shardQuotaByMember[member] < shardQuotaByMember[emptiest])) {
                    emptiest = member;
                }
            }
            return emptiest;
        }

        /** The index of the member with the largest quota. A tie goes to the oldest member. */
        private int mostLoadedMember() {
            int fullest = 0;
            for (int member = 0; member < shardQuotaByMember.length; member++) {
                fullest = shardQuotaByMember[member] >= shardQuotaByMember[fullest] ? member : fullest;
            }
            return fullest;
        }
    }
}

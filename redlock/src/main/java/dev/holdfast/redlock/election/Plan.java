package dev.holdfast.redlock.election;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.function.BiPredicate;
import java.util.function.IntPredicate;

/**
 * Who should own which shard. Each pod computes the same plan from the same roster. A wrong plan only costs time, because
 * each shard is a lock.
 *
 * <p>A plan stays the same while pods carry it out, in whatever order. Otherwise a shard would arrive at a pod for which it
 * is not planned any more, and move again. So a deal first decides how many shards each pod gets, and then which.
 */
final class Plan {

    static final String NOBODY = "";

    private static final int NONE = -1;

    /** Of equal pods the youngest gets a shard first. In a rollout it is a new one, which keeps what it gets. */
    private static final Comparator<Sharer> YOUNGEST_FIRST =
            Comparator.comparingLong(Sharer::since).reversed().thenComparing(Sharer::pod);

    private final List<Sharer> members;

    /** For each shard, the index of its owner in the members. */
    private final int[] owners;

    /**
     * A pod that takes part.
     *
     * @param since when it joined, by its own clock
     * @param takes whether it may get more shards
     */
    record Sharer(String pod, String machine, long since, boolean takes) {}

    /**
     * A plan for one state of the roster.
     *
     * @param members in any order
     * @param owners the pod of each shard. {@link #NOBODY}, or a pod that is no member, stands for none
     */
    Plan(List<Sharer> members, List<String> owners) {
        this.members = members.stream().sorted(YOUNGEST_FIRST).toList();
        List<String> pods = this.members.stream().map(Sharer::pod).toList();
        this.owners = owners.stream().mapToInt(pods::indexOf).toArray();
    }

    boolean isOwned(int shard) {
        return owners[shard] != NONE;
    }

    /** Owners keep their shards, and the other shards go to the pods with the fewest. */
    List<String> filled() {
        return names(new Deal(_ -> true).shards());
    }

    /** As {@link #filled}. Then shards move from the fullest pod to the emptiest, until the two differ by one at most. */
    List<String> levelled() {
        Deal deal = new Deal(_ -> true);
        deal.level();
        return names(deal.shards());
    }

    /**
     * As {@link #levelled}, but the pods that get one shard more are those of a round robin by name. Otherwise each lock would
     * give its remainder to the same pods.
     *
     * @param offset how many shards of other locks the round robin has dealt before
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

    /** Who gets each shard if its owner goes. The shards of one owner spread over the other pods. */
    List<String> standbys() {
        return names(firstStandbys());
    }

    /** Who gets each shard if its owner's machine goes with the standby on it. {@link #NOBODY} for all other shards. */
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

    /** How many shards each of some members gets. At first it keeps its own, and gets its part of those without an owner. */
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

        /** Owners keep their first shards. The others go in one run to each pod that has room, so each arrival leaves the rest. */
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

        /** Of equal pods the oldest. */
        private int fullest() {
            int fullest = 0;
            for (int member = 0; member < shares.length; member++) {
                fullest = shares[member] >= shares[fullest] ? member : fullest;
            }
            return fullest;
        }
    }
}

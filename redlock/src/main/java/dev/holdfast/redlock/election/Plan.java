package dev.holdfast.redlock.election;

import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.function.BiPredicate;

/**
 * Who should own which shard. Each pod computes the same plan from the same roster. A wrong plan only costs time, because
 * each shard is a lock.
 *
 * @param members in any order
 * @param owners the pod of each shard. {@link #NOBODY}, or a pod that is no member, stands for none
 */
record Plan(List<Sharer> members, List<String> owners) {

    static final String NOBODY = "";

    /**
     * A pod that takes part.
     *
     * @param since when it joined, by its own clock
     * @param takes whether it may get more shards
     */
    record Sharer(String pod, String machine, long since, boolean takes) {}

    /** Owners keep their shards, and each other shard goes to the pod with the fewest. */
    List<String> filled() {
        return new Deal(members).fill();
    }

    /** As {@link #filled}. Then shards move from the fullest pod to the emptiest, until the two differ by one at most. */
    List<String> levelled() {
        Deal deal = new Deal(members);
        deal.fill();
        return deal.level();
    }

    /** Who gets each shard if its owner goes. The shards of one owner spread over the other pods. */
    List<String> heirs() {
        return heirsAmong((owner, other) -> !other.equals(owner));
    }

    /** Who gets each shard if its owner's machine goes with the heir on it. {@link #NOBODY} for all other shards. */
    List<String> secondHeirs() {
        Map<String, String> machines = new HashMap<>();
        members.forEach(member -> machines.put(member.pod, member.machine));
        List<String> first = heirs();
        List<String> second = heirsAmong((owner, other) -> !other.machine.equals(owner.machine));
        for (int shard = 0; shard < owners.size(); shard++) {
            if (!Objects.equals(machines.get(first.get(shard)), machines.get(owners.get(shard)))) {
                second.set(shard, NOBODY);
            }
        }
        return second;
    }

    private List<String> heirsAmong(BiPredicate<Sharer, Sharer> survives) {
        List<String> heirs = new ArrayList<>(Collections.nCopies(owners.size(), NOBODY));
        for (Sharer owner : members) {
            if (owners.contains(owner.pod)) {
                List<String> after = new Deal(members.stream()
                                .filter(other -> survives.test(owner, other))
                                .toList())
                        .fill();
                for (int shard = 0; shard < owners.size(); shard++) {
                    if (owners.get(shard).equals(owner.pod)) {
                        heirs.set(shard, after.get(shard));
                    }
                }
            }
        }
        return heirs;
    }

    /** The shards, while they are dealt among some of the members. */
    private final class Deal {
        private final List<Sharer> among;
        private final List<String> dealt = new ArrayList<>(owners);
        private final Map<String, Integer> loads = new HashMap<>();

        /** Of equal pods the youngest comes first. In a rollout it is a new one, which keeps what it gets. */
        private final Comparator<Sharer> emptiestFirst = Comparator.comparingInt(this::load)
                .thenComparing(Sharer::since, Comparator.reverseOrder())
                .thenComparing(Sharer::pod);

        Deal(List<Sharer> among) {
            this.among = among;
            among.forEach(member -> loads.put(member.pod, 0));
            dealt.replaceAll(owner -> loads.containsKey(owner) ? owner : NOBODY);
            dealt.forEach(owner -> loads.merge(owner, 1, Integer::sum));
        }

        List<String> fill() {
            for (int shard = 0; shard < dealt.size(); shard++) {
                int free = shard;
                if (dealt.get(free).equals(NOBODY)) {
                    emptiest().ifPresent(taker -> give(free, taker));
                }
            }
            return dealt;
        }

        List<String> level() {
            for (Optional<Sharer> taker = emptiest(); taker.isPresent(); taker = emptiest()) {
                Sharer fullest = Collections.max(among, emptiestFirst);
                if (load(fullest) - load(taker.get()) < 2) {
                    break;
                }
                give(dealt.lastIndexOf(fullest.pod), taker.get());
            }
            return dealt;
        }

        private Optional<Sharer> emptiest() {
            return among.stream().filter(Sharer::takes).min(emptiestFirst);
        }

        private void give(int shard, Sharer taker) {
            loads.merge(dealt.set(shard, taker.pod), -1, Integer::sum);
            loads.merge(taker.pod, 1, Integer::sum);
        }

        private int load(Sharer member) {
            return loads.getOrDefault(member.pod, 0);
        }
    }
}

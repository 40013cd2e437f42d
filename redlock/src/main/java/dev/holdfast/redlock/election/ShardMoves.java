package dev.holdfast.redlock.election;

import static dev.holdfast.redlock.election.Plan.NOBODY;

import dev.holdfast.redlock.Lease;
import dev.holdfast.redlock.Tick;
import dev.holdfast.redlock.election.ElectionEvent.Reason;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.function.IntPredicate;
import org.jspecify.annotations.Nullable;

/**
 * Carries out this pod's part of the {@link Plan}: decides which shards the pod contends for, and which shards it hands
 * over to which pod. Not thread-safe.
 */
final class ShardMoves {

    private final List<Election> locks;
    private final boolean[] wanted;

    /**
     * The leases that {@link ShardKeeper#mayBegin} has accepted. They are tracked here because an election exposes its
     * lease only a moment later.
     */
    private final List<Lease> admitted = new ArrayList<>();

    /**
     * For each shard, the pod to which this pod is handing it over. An element is cleared when the roster shows an
     * owner.
     */
    private final String[] successors;

    /** For each shard, when the plan last made this pod its owner or a standby. */
    private final @Nullable Tick[] calledAt;

    /** Adopts the shards that this pod already holds, and keeps the elections of all other shards idle. */
    ShardMoves(List<Election> locks) {
        this.locks = locks;
        this.wanted = new boolean[locks.size()];
        this.successors = new String[locks.size()];
        this.calledAt = new Tick[locks.size()];
        Arrays.fill(successors, NOBODY);
        for (int shard = 0; shard < wanted.length; shard++) {
            wanted[shard] = keeps(shard);
            if (!wanted[shard]) {
                locks.get(shard).giveUp(Reason.HANDED_OVER, NOBODY);
            }
        }
    }

    /** A bit mask of the shards that this pod holds and is not handing over. */
    long owns() {
        return bits(shard -> wanted[shard] && keeps(shard));
    }

    /** A bit mask of the shards that this pod is contending for and does not hold yet. */
    long awaits() {
        return bits(shard -> wanted[shard] && !holds(shard));
    }

    /**
     * Whether this pod holds any shard. A shard that is being released counts, because the application may not have
     * been notified yet.
     */
    boolean holdsAny() {
        return admitted.stream().anyMatch(Lease::isHeld) || locks.stream().anyMatch(Election::isLeadingOrReleasing);
    }

    void onBeginning(Lease lease) {
        admitted.removeIf(earlier -> !earlier.isHeld());
        admitted.add(lease);
    }

    /** The duration of the longest lease that this pod holds, in milliseconds; 0 if it holds none. */
    long longestLeaseMillis() {
        return locks.stream()
                .flatMap(lock -> lock.lease().stream())
                .mapToLong(lease -> lease.leaseDuration().toMillis())
                .max()
                .orElse(0);
    }

    private boolean holds(int shard) {
        return locks.get(shard).lease().isPresent();
    }

    /** Whether this pod holds the shard, and does not hand it over. */
    private boolean keeps(int shard) {
        return locks.get(shard).lease().filter(Lease::isPromising).isPresent();
    }

    private long bits(IntPredicate isSet) {
        long bits = 0;
        for (int shard = 0; shard < wanted.length; shard++) {
            bits |= isSet.test(shard) ? 1L << shard : 0;
        }
        return bits;
    }

    /**
     * Computes the plan for the given roster, and starts or stops contending for each shard accordingly. Call it only
     * while this pod is a member.
     *
     * @param levels whether to rebalance, by moving shards from more loaded pods to less loaded ones
     * @param lingers how long a former standby keeps contending, in nanoseconds. It is the time that a dead owner takes
     *     to show in the roster. A new standby would have to watch that owner for a whole lease again
     */
    void follow(RosterEntry own, List<RosterEntry> others, boolean levels, Tick now, long lingers) {
        List<RosterEntry> members = new ArrayList<>(others);
        members.add(own);
        List<String> owners = owners(members);
        Plan plan = new Plan(sharers(members), owners);
        List<String> levelled = levelled(plan, members);
        List<String> planned = levels ? levelled : plan.filled();
        // Choose standbys for the rebalanced state, so that they are already waiting if a pod stops right after the
        // last move.
        Plan next = levels ? new Plan(sharers(members), planned) : plan;
        List<String> standbys = next.standbys();
        List<String> secondStandbys = next.secondStandbys();
        for (int shard = 0; shard < wanted.length; shard++) {
            locks.get(shard).setStandby(standbys.get(shard).equals(own.pod()) ? NOBODY : standbys.get(shard));
            boolean isStandby = standbys.get(shard).equals(own.pod())
                    || secondStandbys.get(shard).equals(own.pod());
            if (planned.get(shard).equals(own.pod())
                    || (isStandby && owners.get(shard).equals(planned.get(shard)))) {
                calledAt[shard] = now;
            }
            if (plan.isOwned(shard)) {
                successors[shard] = NOBODY;
            }
            Tick called = calledAt[shard];
            boolean isCalled = called != null && now.leastSince(called) < lingers;
            // Keep contending for a shard that may be on its way here. Its owner may start rebalancing before this pod
            // does, and hand the shard over before the roster shows that this pod has stopped waiting.
            boolean mayArrive = !plan.isOwned(shard) || levelled.get(shard).equals(own.pod());
            if (holds(shard)) {
                handToWaiting(shard, planned.get(shard), others);
            } else if (own.sharer().takes() && (isCalled || (wanted[shard] && mayArrive))) {
                want(shard);
            } else {
                giveUp(shard, Reason.HANDED_OVER, NOBODY);
            }
        }
    }

    /**
     * Returns the rebalanced owners. All pods must compute the same plan, so the round-robin offset is used only if
     * every member has one. Older versions have none.
     */
    private static List<String> levelled(Plan plan, List<RosterEntry> members) {
        int offset = members.stream().mapToInt(RosterEntry::offset).min().orElseThrow();
        return offset < 0 ? plan.levelled() : plan.roundRobin(offset);
    }

    /**
     * Hands a shard over to its planned owner, but only if that pod is already waiting for it. Otherwise a standby
     * would take the shard, and would have to pass it on.
     */
    private void handToWaiting(int shard, String planned, List<RosterEntry> others) {
        if (others.stream().anyMatch(other -> other.pod().equals(planned) && other.awaits(shard))) {
            giveUp(shard, Reason.HANDED_OVER, planned);
        }
    }

    /** Stops contending for all shards that this pod does not hold, and keeps the others. */
    void takeNoMore() {
        for (int shard = 0; shard < wanted.length; shard++) {
            if (!holds(shard)) {
                giveUp(shard, Reason.HANDED_OVER, NOBODY);
            }
        }
    }

    /**
     * Hands all shards over, each to the successor that the plan names without this pod. Without named successors, the
     * pod that has waited longest would get most of them.
     */
    void leave(List<RosterEntry> others, Reason reason) {
        List<String> owners = owners(others);
        for (int shard = 0; shard < wanted.length; shard++) {
            // Count a shard that this pod has just released for its successor, because the roster does not show the new
            // owner yet.
            if (owners.get(shard).equals(NOBODY) && !holds(shard)) {
                owners.set(shard, successors[shard]);
            }
        }
        List<String> planned = new Plan(sharers(others), owners).filled();
        for (int shard = 0; shard < wanted.length; shard++) {
            giveUp(shard, reason, holds(shard) ? planned.get(shard) : NOBODY);
        }
    }

    private static List<Plan.Sharer> sharers(List<RosterEntry> members) {
        return members.stream().map(RosterEntry::sharer).toList();
    }

    /**
     * Returns the owner of each shard according to the roster. A shard that is being handed over has none, so that the
     * plan counts it for its next owner. If two members claim a shard, the later one in the list wins.
     */
    private List<String> owners(List<RosterEntry> members) {
        List<String> owners = new ArrayList<>(Collections.nCopies(wanted.length, NOBODY));
        for (RosterEntry member : members) {
            for (int shard = 0; shard < wanted.length; shard++) {
                if (member.owns(shard)) {
                    owners.set(shard, member.pod());
                }
            }
        }
        return owners;
    }

    private void want(int shard) {
        if (!wanted[shard]) {
            wanted[shard] = true;
            locks.get(shard).want();
        }
    }

    private void giveUp(int shard, Reason reason, String successor) {
        if (wanted[shard] || !(successor.equals(NOBODY) || successor.equals(successors[shard]))) {
            wanted[shard] = false;
            successors[shard] = successor.equals(NOBODY) ? successors[shard] : successor;
            locks.get(shard).giveUp(reason, successor);
        }
    }
}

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
 * Carries out this pod's part of the {@link Plan}: which shards it contends for, and which it hands to whom. Not
 * thread-safe.
 */
final class ShardMoves {

    private final List<Election> locks;
    private final boolean[] wanted;

    /** An election shows a lease only a moment after the keeper has admitted it. */
    private final List<Lease> admitted = new ArrayList<>();

    /** To whom this pod hands each shard, until the roster shows an owner. */
    private final String[] successors;

    /** When the plan last gave each shard to this pod, or made it a standby. */
    private final @Nullable Tick[] calledAt;

    /** Takes over the shards that are held already, and leaves all others alone. */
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

    /** See {@link RosterEntry#owns}. */
    long owns() {
        return bits(shard -> wanted[shard] && keeps(shard));
    }

    /** See {@link RosterEntry#awaits}. */
    long awaits() {
        return bits(shard -> wanted[shard] && !holds(shard));
    }

    /** Includes a shard that is being released, because its application may not have learned of the end yet. */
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
     * Follows the plan, as a member.
     *
     * @param levels whether shards move from fuller pods to emptier ones
     * @param lingers in nanoseconds, how long it takes until a dead owner shows in the roster. A former standby waits on for
     *     that long, because a new standby would have to watch the owner for a whole lease again
     */
    void follow(RosterEntry own, List<RosterEntry> others, boolean levels, Tick now, long lingers) {
        List<RosterEntry> members = new ArrayList<>(others);
        members.add(own);
        List<String> owners = owners(members);
        Plan plan = new Plan(sharers(members), owners);
        List<String> levelled = levelled(plan, members);
        List<String> planned = levels ? levelled : plan.filled();
        // The standbys of the levelled state wait in time for a pod that stops right after the last move.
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
            // The owner may begin to level before this pod does, and hand the shard over before the roster would show
            // that this pod has stopped waiting.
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

    /** All pods must compute the same plan, so the offset counts only if each has one. Older versions have none. */
    private static List<String> levelled(Plan plan, List<RosterEntry> members) {
        int offset = members.stream().mapToInt(RosterEntry::offset).min().orElseThrow();
        return offset < 0 ? plan.levelled() : plan.roundRobin(offset);
    }

    /** A shard leaves only for a pod that waits for it already. Otherwise a standby would take it, and pass it on. */
    private void handToWaiting(int shard, String planned, List<RosterEntry> others) {
        if (others.stream().anyMatch(other -> other.pod().equals(planned) && other.awaits(shard))) {
            giveUp(shard, Reason.HANDED_OVER, planned);
        }
    }

    /** Contends for nothing, and keeps what it holds. */
    void takeNoMore() {
        for (int shard = 0; shard < wanted.length; shard++) {
            if (!holds(shard)) {
                giveUp(shard, Reason.HANDED_OVER, NOBODY);
            }
        }
    }

    /** Hands all shards to their standbys. Without a name, the pod that has waited longest would get most of them. */
    void leave(List<RosterEntry> others, Reason reason) {
        List<String> owners = owners(others);
        for (int shard = 0; shard < wanted.length; shard++) {
            // The roster does not show yet where a shard is that this pod has just released.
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

    /** A shard that is leaving has no owner, so that it counts for its next one. Of two claims, the later one counts. */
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

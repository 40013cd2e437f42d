package dev.holdfast.redlock.internal.shards;

import static dev.holdfast.redlock.internal.shards.ShardPlan.NO_POD;

import dev.holdfast.redlock.Tick;
import dev.holdfast.redlock.election.ElectionEvent.Reason;
import dev.holdfast.redlock.internal.election.InternalElection;
import dev.holdfast.redlock.internal.lease.InternalLease;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.function.IntPredicate;
import org.jspecify.annotations.Nullable;

/**
 * Carries out this pod's part of the {@link ShardPlan}: decides which shards the pod contends for, and which shards it hands
 * over to which pod. Not thread-safe.
 */
final class ShardPlanExecutor {

    private final List<InternalElection> elections;
    private final boolean[] isShardWanted;

    /**
     * The leases that {@link ShardMembership#tryAcceptAcquiredShard} has accepted. They are tracked here because an election exposes its
     * lease only a moment later.
     */
    private final List<InternalLease> acceptedShardLeases = new ArrayList<>();

    /**
     * For each shard, the pod to which this pod is handing it over. An element is cleared when the roster shows an
     * owner.
     */
    private final String[] successorPodByShard;

    /**
     * For each shard, the last time at which the plan named this pod as the shard's owner or standby; null if it never
     * did. The pod keeps contending for the shard for a while after that time. Being the standby counts only while the
     * plan leaves the shard with its current owner.
     */
    private final @Nullable Tick[] lastPlannedAsOwnerOrStandbyAt;

    /** Adopts the shards that this pod already holds, and keeps the elections of all other shards idle. */
    ShardPlanExecutor(List<InternalElection> elections) {
        this.elections = elections;
        this.isShardWanted = new boolean[elections.size()];
        this.successorPodByShard = new String[elections.size()];
        this.lastPlannedAsOwnerOrStandbyAt = new Tick[elections.size()];
        Arrays.fill(successorPodByShard, NO_POD);
        for (int shard = 0; shard < isShardWanted.length; shard++) {
            isShardWanted[shard] = holdsWithoutHandOver(shard);
            if (!isShardWanted[shard]) {
                elections.get(shard).handOverAndGoIdle(Reason.HANDED_OVER, NO_POD);
            }
        }
    }

    /** A bit mask of the shards that this pod holds and is not handing over. */
    long ownedShardMask() {
        return shardMask(shard -> isShardWanted[shard] && holdsWithoutHandOver(shard));
    }

    /** A bit mask of the shards that this pod is contending for and does not hold yet. */
    long awaitedShardMask() {
        return shardMask(shard -> isShardWanted[shard] && !holds(shard));
    }

    /**
     * Whether this pod holds any shard. A shard that is being released counts, because the application may not have
     * been notified yet.
     */
    boolean holdsAnyShard() {
        return acceptedShardLeases.stream().anyMatch(InternalLease::isHeld)
                || elections.stream().anyMatch(InternalElection::isLeadingOrReleasing);
    }

    void onLeaseAccepted(InternalLease lease) {
        acceptedShardLeases.removeIf(earlier -> !earlier.isHeld());
        acceptedShardLeases.add(lease);
    }

    /** The duration of the longest lease that this pod holds, in milliseconds; 0 if it holds none. */
    long maxHeldLeaseMillis() {
        return elections.stream()
                .flatMap(lock -> lock.heldLease().stream())
                .mapToLong(lease -> lease.leaseDuration().toMillis())
                .max()
                .orElse(0);
    }

    private boolean holds(int shard) {
        return elections.get(shard).heldLease().isPresent();
    }

    /** Whether this pod holds the shard, and does not hand it over. */
    private boolean holdsWithoutHandOver(int shard) {
        return elections
                .get(shard)
                .heldLease()
                .filter(InternalLease::isPromising)
                .isPresent();
    }

    private long shardMask(IntPredicate isSet) {
        long bits = 0;
        for (int shard = 0; shard < isShardWanted.length; shard++) {
            bits |= isSet.test(shard) ? 1L << shard : 0;
        }
        return bits;
    }

    /**
     * Computes the plan for the given roster, and starts or stops contending for each shard accordingly. Call it only
     * while this pod is a member.
     *
     * @param shouldRebalance whether to rebalance, by moving shards from more loaded pods to less loaded ones
     * @param lingerNanos how long this pod keeps contending for a shard after the plan has stopped naming it as the
     *     shard's owner or standby, in nanoseconds. It should cover the time until the roster shows that an owner has
     *     crashed. A former standby can replace that owner sooner than a new standby, which must first watch the owner
     *     for a whole lease
     */
    void applyPlan(RosterEntry own, List<RosterEntry> others, boolean shouldRebalance, Tick now, long lingerNanos) {
        List<RosterEntry> members = new ArrayList<>(others);
        members.add(own);
        List<String> owners = ownerPodByShard(members);
        ShardPlan plan = new ShardPlan(toPlanMembers(members), owners);
        List<String> rebalanced = rebalancedOwners(plan, members);
        List<String> planned = shouldRebalance ? rebalanced : plan.assignUnowned();
        // Choose the standbys for the owners after rebalancing, not for the current owners. They are then already
        // waiting if a pod stops right after rebalancing.
        ShardPlan next = shouldRebalance ? new ShardPlan(toPlanMembers(members), planned) : plan;
        List<String> standbys = next.standbys();
        List<String> secondStandbys = next.secondStandbys();
        for (int shard = 0; shard < isShardWanted.length; shard++) {
            elections
                    .get(shard)
                    .setStandbyPodForShard(standbys.get(shard).equals(own.pod()) ? NO_POD : standbys.get(shard));
            boolean isStandby = standbys.get(shard).equals(own.pod())
                    || secondStandbys.get(shard).equals(own.pod());
            if (planned.get(shard).equals(own.pod())
                    || (isStandby && owners.get(shard).equals(planned.get(shard)))) {
                lastPlannedAsOwnerOrStandbyAt[shard] = now;
            }
            if (plan.isOwned(shard)) {
                successorPodByShard[shard] = NO_POD;
            }
            Tick plannedAt = lastPlannedAsOwnerOrStandbyAt[shard];
            boolean isRecentlyPlanned = plannedAt != null && now.leastSince(plannedAt) < lingerNanos;
            // Keep contending for a shard that is unowned, or that rebalancing would give to this pod. Its owner may
            // start rebalancing earlier than this pod, and hand the shard over because the roster still shows this pod
            // as waiting for it.
            boolean mayArrive = !plan.isOwned(shard) || rebalanced.get(shard).equals(own.pod());
            if (holds(shard)) {
                handOverIfSuccessorIsInQueue(shard, planned.get(shard), others);
            } else if (own.toPlanMember().acceptsShards()
                    && (isRecentlyPlanned || (isShardWanted[shard] && mayArrive))) {
                contendFor(shard);
            } else {
                giveUp(shard, Reason.HANDED_OVER, NO_POD);
            }
        }
    }

    /**
     * Returns the planned owner of each shard after rebalancing. All pods must compute the same plan, so
     * {@link ShardPlan#rebalanceRoundRobin} is used only if every pod's roster entry has a round-robin offset. A pod
     * that has only this lock publishes no offset.
     */
    private static List<String> rebalancedOwners(ShardPlan plan, List<RosterEntry> members) {
        int offset =
                members.stream().mapToInt(RosterEntry::roundRobinOffset).min().orElseThrow();
        return offset < 0 ? plan.rebalance() : plan.rebalanceRoundRobin(offset);
    }

    /**
     * Hands a shard over to its planned owner, but only if that pod is already waiting for it. Otherwise a standby
     * would acquire the shard, and it would have to move a second time.
     */
    private void handOverIfSuccessorIsInQueue(int shard, String planned, List<RosterEntry> others) {
        if (others.stream().anyMatch(other -> other.pod().equals(planned) && other.isWaitingForShard(shard))) {
            giveUp(shard, Reason.HANDED_OVER, planned);
        }
    }

    /** Stops contending for the shards that this pod does not hold. It keeps the shards that it holds. */
    void stopContendingForUnheldShards() {
        for (int shard = 0; shard < isShardWanted.length; shard++) {
            if (!holds(shard)) {
                giveUp(shard, Reason.HANDED_OVER, NO_POD);
            }
        }
    }

    /**
     * Hands all shards over, each to the successor that the plan names without this pod. Without named successors, the
     * pod that has waited longest would get most of them.
     */
    void handOverAll(List<RosterEntry> others, Reason reason) {
        List<String> owners = ownerPodByShard(others);
        for (int shard = 0; shard < isShardWanted.length; shard++) {
            // If this pod has just released a shard, treat its successor as the owner, because the roster does not show
            // the new owner yet.
            if (owners.get(shard).equals(NO_POD) && !holds(shard)) {
                owners.set(shard, successorPodByShard[shard]);
            }
        }
        List<String> planned = new ShardPlan(toPlanMembers(others), owners).assignUnowned();
        for (int shard = 0; shard < isShardWanted.length; shard++) {
            giveUp(shard, reason, holds(shard) ? planned.get(shard) : NO_POD);
        }
    }

    private static List<ShardPlan.Member> toPlanMembers(List<RosterEntry> members) {
        return members.stream().map(RosterEntry::toPlanMember).toList();
    }

    /**
     * Returns the owner of each shard according to the roster. A shard that is being handed over counts as unowned, so
     * that the plan adds it to the load of its next owner. If two members both report that they own a shard, the later
     * one in the list wins.
     */
    private List<String> ownerPodByShard(List<RosterEntry> members) {
        List<String> owners = new ArrayList<>(Collections.nCopies(isShardWanted.length, NO_POD));
        for (RosterEntry member : members) {
            for (int shard = 0; shard < isShardWanted.length; shard++) {
                if (member.ownsShard(shard)) {
                    owners.set(shard, member.pod());
                }
            }
        }
        return owners;
    }

    private void contendFor(int shard) {
        if (!isShardWanted[shard]) {
            isShardWanted[shard] = true;
            elections.get(shard).resumeCampaigning();
        }
    }

    private void giveUp(int shard, Reason reason, String successor) {
        if (isShardWanted[shard] || !(successor.equals(NO_POD) || successor.equals(successorPodByShard[shard]))) {
            isShardWanted[shard] = false;
            successorPodByShard[shard] = successor.equals(NO_POD) ? successorPodByShard[shard] : successor;
            elections.get(shard).handOverAndGoIdle(reason, successor);
        }
    }
}

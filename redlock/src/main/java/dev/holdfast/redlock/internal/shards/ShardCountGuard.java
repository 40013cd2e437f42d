package dev.holdfast.redlock.internal.shards;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

import dev.holdfast.redlock.Environment;
import dev.holdfast.redlock.Tick;
import dev.holdfast.redlock.internal.shards.RosterEntry.MemberState;
import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Makes a resize safe, by tracking how long this pod's roster entry keeps pods with a different shard count from
 * joining. The entry must outlast all validity that this pod grants. Guarded by the monitor of {@link ShardMembership}.
 */
final class ShardCountGuard {

    private final Environment environment;

    /**
     * When this process last saw a roster entry that its predecessor in this pod wrote before a restart; null if it
     * never did. For a while after that time, the application may still be working on shards, under a validity that the
     * predecessor granted.
     */
    private @Nullable Tick entryFromBeforeRestartSeenAt;

    private long previousProcessLeaseMillis;

    /**
     * The longest shard lease that this pod may accept, derived from the TTL of its roster entry in Redis, which must
     * outlast the lease. The limit drops as soon as an entry with a shorter TTL is sent, but rises only once a quorum
     * has stored an entry with a longer TTL.
     */
    private long maxLeaseMillis;

    /**
     * The send time of the last write that renewed this pod's membership on a quorum of Redis nodes; null if the pod
     * has not joined, or has left.
     */
    private @Nullable Tick membershipRenewedAt;

    /**
     * When this pod sent the last successful write of its roster entry, including writes that mark it as leaving. Until
     * that entry expires, pods with a different shard count cannot join.
     */
    private @Nullable Tick entryWrittenAt;

    ShardCountGuard(Environment environment) {
        this.environment = environment;
    }

    boolean hasJoined() {
        return membershipRenewedAt != null;
    }

    boolean isMembershipValid(Tick now) {
        return membershipRenewedAt != null && now.mostSince(membershipRenewedAt) < MILLISECONDS.toNanos(maxLeaseMillis);
    }

    boolean coversNewLease(Duration lease) {
        return lease.toMillis() <= maxLeaseMillis;
    }

    boolean coversExtension(Duration lease) {
        return entryWrittenAt != null && environment.now().mostSince(entryWrittenAt) < lease.toNanos();
    }

    void onEntrySent(RosterEntry entry) {
        maxLeaseMillis = Math.min(maxLeaseMillis, entry.maxSafeLeaseMillis());
    }

    void onEntryWritten(Tick sent) {
        entryWrittenAt = sent;
    }

    void renewMembership(RosterEntry entry, Tick sent) {
        membershipRenewedAt = sent;
        maxLeaseMillis = entry.maxSafeLeaseMillis();
    }

    void endMembership() {
        membershipRenewedAt = null;
    }

    /**
     * Handles a write of this pod's roster entry that reached a quorum only by counting quarantined Redis nodes, which
     * may have lost data. Such a write cannot make this pod a member, because those nodes may have lost the entry of a
     * pod with a different shard count. It does renew a membership that is still valid, because this pod's entry has
     * kept such pods from joining so far.
     */
    void onQuarantinedWrite(MemberState writtenState, Tick sent) {
        if ((writtenState == MemberState.TAKES || writtenState == MemberState.FULL)
                && isMembershipValid(environment.now())) {
            membershipRenewedAt = sent;
            entryWrittenAt = sent;
        }
    }

    void detectPreviousProcess(List<RosterEntry> entries, RosterEntry ownEntry, Tick now) {
        for (RosterEntry entry : entries) {
            if (ownEntry.joinedAtMicros() == 0 && entry.pod().equals(ownEntry.pod()) && entry.mayBeWorkingOnShard()) {
                entryFromBeforeRestartSeenAt = now;
                previousProcessLeaseMillis = entry.maxSafeLeaseMillis();
            }
        }
    }

    /** Returns the grace period with which an entry outlasts such a lease, and those of the previous process. */
    long gracePeriodMillis(long leaseMillis) {
        return 2 * Math.max(leaseMillis, mayPreviousProcessStillHoldShards() ? previousProcessLeaseMillis : 0);
    }

    private boolean mayPreviousProcessStillHoldShards() {
        return entryFromBeforeRestartSeenAt != null
                && environment.now().leastSince(entryFromBeforeRestartSeenAt)
                        < MILLISECONDS.toNanos(previousProcessLeaseMillis);
    }
}

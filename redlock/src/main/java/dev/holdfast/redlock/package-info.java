/*
 * A reading guide to this package, which depends only on java.* and JSpecify.
 *
 * Start with Attempt, which is one acquisition, and SafetyRules, which has one method for each rule that safety needs.
 * The files have no dependency cycles, and can be read in this order:
 *
 * 1. The value types Tick, LeaseTiming, Lock, Request and Reply, and LockNode, the interface to one Redis node.
 * 2. RequestBatcher batches renewals and polls. Engine runs tasks and timers, and sends requests to the nodes.
 *    Quarantine decides which nodes may vote, and Membership decides which servers make up a set of external nodes.
 * 3. SavedLeases stores each SavedLease in a LeaseFile for the next process. EngineLeaseStore is one engine's view of it.
 * 4. RecordWatch times another holder's record. Claim is one attempt's identity on the nodes, and ClaimRegistry tracks
 *    the claims that are not released yet.
 * 5. LeaseState has the validity that a lease has granted, and saves it. LeaseRenewer renews the lease.
 * 6. Lease, Acquisition and RedlockObserver are what callers receive. Only these three depend on each other.
 * 7. SlotContender makes one Attempt after another, at the times that its QueuedWaiter and its WaitPolicy allow. The
 *    waiters of one process first queue in a LocalWaitQueue. A SlotSearch finds any slot of a lock with several
 *    holders. Contender has one of those two, or else a LeaseResumption, which resumes a saved lease.
 * 8. Roster lists the processes that share a lock's shards. No lease depends on it.
 * 9. Redlock is the public facade.
 */

/**
 * Distributed locks on Redis, using Redlock with fencing tokens and with lease expiry that contenders time on their own
 * clocks. Open a {@link dev.holdfast.redlock.redis.NodeSet}, and use the resulting {@link dev.holdfast.redlock.Redlock}
 * to acquire a {@link dev.holdfast.redlock.Lease}.
 *
 * <p><b>Guarantee.</b> A lock has a slot for each holder that it allows, usually one. At most one lease of a slot is
 * held while clocks run at about the same rate and a majority of nodes keeps what it acknowledged. Under these
 * conditions, every acquisition of a slot also has a larger fencing token than all earlier ones.
 *
 * <p><b>Non-guarantee.</b> An application that was paused may still write after its lease has ended. Only a resource
 * that checks fencing tokens is safe from that.
 *
 * <p><b>Internal names.</b> Public types and methods that this documentation does not show are for Holdfast's sidecar and
 * operator. Do not use them in new code.
 */
@NullMarked
package dev.holdfast.redlock;

import org.jspecify.annotations.NullMarked;

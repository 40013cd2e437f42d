/*
 * Where to read. The package depends only on java.* and JSpecify.
 *
 * Attempt is one acquisition, and SafetyRules contains every rule that safety
 * needs, one function each. Each file knows only those before it in this order:
 *
 * 1. Values: Tick, LeaseTiming, Lock, Request, Reply, and the port
 *    LockNode.
 * 2. SharedRounds puts renewals and polls into one task. Engine runs tasks and timers, and asks the
 *    nodes. Quarantine decides which nodes may vote, and Membership which servers make up a set of
 *    external nodes.
 * 3. SavedLeases keeps each SavedLease in a LeaseFile, for the next process. EngineLeases
 *    is the part of one engine.
 * 4. A RecordWatch watches another holder's record. A Claim is one attempt's identity on the nodes, and
 *    Claims knows which of them are not released yet.
 * 5. LeaseState has the promises of a lease, and saves them. LeaseRenewal has its timer and its rounds.
 * 6. Lease, Acquisition and RedlockObserver are what callers receive. Only these three know
 *    each other.
 * 7. A SlotContender makes one Attempt after the other, when its WaitQueue gives it a turn.
 *    The waiters of a process stand in a Line for that. A Contender has one SlotContender
 *    for each slot, or else a Resumption, which goes on with a saved lease.
 * 8. A Roster lists the processes that share a lock's shards. No lease depends on it.
 * 9. Redlock has the public calls.
 *
 * Each new public name of this module needs the Javadoc tag @hidden; see docs/compatibility.md. A nested type or a constant
 * needs its own tag, even in a hidden type.
 */

/**
 * Redlock with witnessed expiry and fencing tokens. Open a {@link dev.holdfast.redlock.redis.NodeSet}, and ask the resulting
 * {@link dev.holdfast.redlock.Redlock} for a {@link dev.holdfast.redlock.Lease}.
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

/**
 * Redlock with witnessed expiry and fencing tokens. The package depends only on {@code java.*} and JSpecify.
 *
 * <p><b>Guarantee.</b> A lock has a slot for each holder that it allows, usually one. At most one lease of a slot is
 * held while clocks run at about the same rate and a majority of nodes keeps what it acknowledged. Under these
 * conditions, every acquisition of a slot also has a larger fencing token than all earlier ones.
 *
 * <p><b>Non-guarantee.</b> An application that was paused may still write after its lease has ended. Only a resource
 * that checks fencing tokens is safe from that.
 *
 * <p><b>Where to read.</b> {@code Attempt} is one acquisition, and {@code SafetyRules} contains every rule that safety
 * needs, one function each. Each file knows only those before it in this order:
 *
 * <ol>
 *   <li>Values: {@code Tick}, {@code LeaseTiming}, {@code Lock}, {@code Request}, {@code Reply}, and the port
 *       {@code LockNode}.
 *   <li>{@code SharedRounds} puts renewals and polls into one task. {@code Engine} runs tasks and timers, and asks the
 *       nodes. {@code Quarantine} decides which nodes may vote, and {@code Membership} which servers make up a set of
 *       external nodes.
 *   <li>{@code SavedLeases} keeps each {@code SavedLease} in a {@code LeaseFile}, for the next process. {@code EngineLeases}
 *       is the part of one engine.
 *   <li>A {@code RecordWatch} watches another holder's record. A {@code Claim} is one attempt's identity on the nodes, and
 *       {@code Claims} knows which of them are not released yet.
 *   <li>{@code LeaseState} has the promises of a lease, and saves them. {@code LeaseRenewal} has its timer and its rounds.
 *   <li>{@code Lease}, {@code Acquisition} and {@code RedlockObserver} are what callers receive. Only these three know
 *       each other.
 *   <li>A {@code SlotContender} makes one {@code Attempt} after the other, when its {@code WaitQueue} gives it a turn.
 *       The waiters of a process stand in a {@code Line} for that. A {@code Contender} has one {@code SlotContender}
 *       for each slot, or else a {@code Resumption}, which goes on with a saved lease.
 *   <li>A {@code Roster} lists the processes that share a lock's shards. No lease depends on it.
 *   <li>{@code Redlock} has the public calls.
 * </ol>
 */
@NullMarked
package dev.holdfast.redlock;

import org.jspecify.annotations.NullMarked;

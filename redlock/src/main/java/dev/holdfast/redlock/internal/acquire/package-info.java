/**
 * Acquires leases.
 *
 * <p>{@code SlotContender} makes one {@code Attempt} after another, at the times that its {@code QueuedWaiter} and its
 * {@code WaitPolicy} allow. The waiters of one process first queue in a {@code LocalWaitQueue}. A {@code SlotSearch}
 * finds any slot of a lock with several holders. A contender has one of those two, or else a {@code LeaseResumption},
 * which resumes a saved lease.
 */
@NullMarked
package dev.holdfast.redlock.internal.acquire;

import org.jspecify.annotations.NullMarked;

/**
 * Leader election on one lock: campaign, lead, resign, observe. {@code Election} has the public calls, and passes
 * them as inputs to {@code ElectionState}, which goes from one {@code ElectionPhase} to the next. An {@code ElectionThread}
 * runs the inputs. The engine renews the lease even while that thread is busy.
 *
 * <p>{@code Shards} has one election for each shard. Read its parts in this order:
 *
 * <ol>
 *   <li>{@code Plan} says who should own which shard, and {@code RosterEntry} is what a pod says about itself.
 *   <li>{@code ShardMoves} carries out this pod's part of the plan, on those elections.
 *   <li>{@code ShardKeeper} reads and writes the roster while the application's {@code Presence} lasts.
 * </ol>
 */
@NullMarked
package dev.holdfast.redlock.election;

import org.jspecify.annotations.NullMarked;

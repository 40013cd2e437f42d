/*
 * Where to read. Election has the public calls, and passes
 * them as inputs to ElectionState, which goes from one ElectionPhase to the next. An ElectionThread
 * runs the inputs. The engine renews the lease even while that thread is busy.
 *
 * Shards has one election for each shard. Read its parts in this order:
 *
 * 1. Plan says who should own which shard, and RosterEntry is what a pod says about itself.
 * 2. ShardMoves carries out this pod's part of the plan, on those elections.
 * 3. ShardKeeper reads and writes the roster while the application's Presence lasts.
 */

/**
 * Leader election on one lock: campaign, lead, resign, observe. Begin with {@link dev.holdfast.redlock.election.Election}.
 */
@NullMarked
package dev.holdfast.redlock.election;

import org.jspecify.annotations.NullMarked;

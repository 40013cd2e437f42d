/*
 * Reading guide. Election is the public API. It submits each call as an input to the state machine, ElectionState,
 * which moves from one ElectionPhase to the next. ElectionThread runs those inputs. The engine renews the lease even
 * while that thread is busy.
 *
 * Shards has one election for each shard. Read its parts in this order:
 *
 * 1. ShardPlan computes who should own each shard, from the RosterEntry that each pod publishes.
 * 2. ShardPlanExecutor carries out this pod's part of the plan on those elections.
 * 3. ShardMembership reads and writes the roster while ShardDemand says that the application wants shards.
 */

/**
 * Leader election on one lock: campaign, lead, resign, observe. Begin with {@link dev.holdfast.redlock.election.Election}.
 */
@NullMarked
package dev.holdfast.redlock.election;

import org.jspecify.annotations.NullMarked;

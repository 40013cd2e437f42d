/**
 * Spreads the shards of a lock over pods. {@code Shards} has one election for each shard. Read its parts in this order:
 *
 * <ol>
 *   <li>{@code ShardPlan} computes who should own each shard, from the {@code RosterEntry} that each pod publishes.
 *   <li>{@code ShardPlanExecutor} carries out this pod's part of the plan on those elections.
 *   <li>{@code ShardMembership} reads and writes the roster while {@code ShardDemand} says that the application wants
 *       shards. Its {@code ShardCountGuard} tracks how long the pod's entry keeps other shard counts out.
 * </ol>
 */
@NullMarked
package dev.holdfast.redlock.internal.shards;

import org.jspecify.annotations.NullMarked;

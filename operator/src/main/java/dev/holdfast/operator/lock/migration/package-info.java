/** Chooses a lock's node set, and delays a change of node set or shard count until all old leases have expired. */
@NullMarked
package dev.holdfast.operator.lock.migration;

import org.jspecify.annotations.NullMarked;

/**
 * A held lease. {@code Claim} is its identity on the nodes, {@code LeaseState} has the validity that it has granted,
 * and {@code LeaseRenewer} renews it.
 */
@NullMarked
package dev.holdfast.redlock.internal.lease;

import org.jspecify.annotations.NullMarked;

/**
 * Access control for the Redis nodes of a node set: their ACL users, the passwords of sidecars, and password rotation.
 * It also manages each namespace's share of the cluster's Redis: its key space (logical node set) and the upper limit
 * on its leases (lease bound). The Redis nodes themselves are managed in {@code nodeset}, which sees this package only
 * through {@code Tenants}.
 */
@NullMarked
package dev.holdfast.operator.access;

import org.jspecify.annotations.NullMarked;

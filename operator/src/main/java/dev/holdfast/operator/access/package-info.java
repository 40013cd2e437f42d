/**
 * Access control for the Redis nodes of a node set: their ACL users, the passwords of sidecars, and password rotation.
 * It also manages each namespace's logical set and lease bound on the cluster's Redis. The Redis nodes themselves are
 * managed in {@code nodeset}, which sees this package only through {@code Tenants}.
 */
@NullMarked
package dev.holdfast.operator.access;

import org.jspecify.annotations.NullMarked;

/**
 * Who may use the Redis nodes of a set: their users, the passwords of sidecars, and the rotation of those. The nodes
 * themselves are in {@code nodeset}, which knows this package only as {@code Tenants}.
 */
@NullMarked
package dev.holdfast.operator.access;

import org.jspecify.annotations.NullMarked;

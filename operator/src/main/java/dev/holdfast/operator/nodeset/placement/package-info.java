/**
 * Keeps the Redis nodes of a set on different machines. {@code SpreadRule} is what their pods ask of the scheduler. {@code
 * NodeSpread} evicts a pod that shares its machine, if {@code Machines} finds another one for it.
 */
@NullMarked
package dev.holdfast.operator.nodeset.placement;

import org.jspecify.annotations.NullMarked;

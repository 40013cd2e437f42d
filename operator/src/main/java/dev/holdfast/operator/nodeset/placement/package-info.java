/**
 * Keeps the Redis nodes of a set on different Kubernetes nodes. {@code SpreadRule} is the scheduling constraint of
 * their pods. {@code NodeSpreader} evicts a co-located pod if {@code MoveTargetFinder} finds another Kubernetes node for it.
 */
@NullMarked
package dev.holdfast.operator.nodeset.placement;

import org.jspecify.annotations.NullMarked;

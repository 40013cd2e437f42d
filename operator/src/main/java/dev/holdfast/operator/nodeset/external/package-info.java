/**
 * Support for external Redis nodes, which the operator does not run but only logs in to. The lock engine decides which
 * of them count toward the quorum.
 */
@NullMarked
package dev.holdfast.operator.nodeset.external;

import org.jspecify.annotations.NullMarked;

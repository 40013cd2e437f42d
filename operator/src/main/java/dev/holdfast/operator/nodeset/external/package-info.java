/** The Redis nodes that somebody else runs. The operator only logs in to them. The engine decides which of them vote. */
@NullMarked
package dev.holdfast.operator.nodeset.external;

import org.jspecify.annotations.NullMarked;

/** The operator's client for managed and external Redis nodes, and the files that a Redis node loads at startup. */
@NullMarked
package dev.holdfast.operator.nodeset.redis;

import org.jspecify.annotations.NullMarked;

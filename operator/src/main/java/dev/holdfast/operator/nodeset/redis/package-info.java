/** Access to the Redis nodes of any node set, and the files that a node reads when it starts. */
@NullMarked
package dev.holdfast.operator.nodeset.redis;

import org.jspecify.annotations.NullMarked;

/** Describes, opens and inspects sets of Redis or Valkey nodes. Begin with {@link dev.holdfast.redlock.redis.NodeSet}. */
@NullMarked
package dev.holdfast.redlock.redis;

import org.jspecify.annotations.NullMarked;

// The scripts on the nodes are in src/main/resources/dev/holdfast/redlock/redis/lua.

/** Lock nodes on Redis and Valkey, with Jedis. Begin with {@link dev.holdfast.redlock.redis.NodeSet}. */
@NullMarked
package dev.holdfast.redlock.redis;

import org.jspecify.annotations.NullMarked;

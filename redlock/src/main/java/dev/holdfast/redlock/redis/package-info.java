// The Lua scripts that run on the Redis nodes are in src/main/resources/dev/holdfast/redlock/redis/lua.

/**
 * Implements the lock nodes on Redis and Valkey, using Jedis. Start with {@link dev.holdfast.redlock.redis.NodeSet}.
 */
@NullMarked
package dev.holdfast.redlock.redis;

import org.jspecify.annotations.NullMarked;

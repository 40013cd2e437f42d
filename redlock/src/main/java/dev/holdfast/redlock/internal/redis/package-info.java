/** Implements the lock nodes on Redis and Valkey, using Jedis. The Lua scripts are in the resource folder {@code lua}. */
@NullMarked
package dev.holdfast.redlock.internal.redis;

import org.jspecify.annotations.NullMarked;

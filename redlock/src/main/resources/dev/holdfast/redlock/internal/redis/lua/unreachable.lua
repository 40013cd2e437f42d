-- Adds a lock to the roster of a pod that Kubernetes cannot reach, or removes it. JOIN_ROSTER in lock.lua reads that roster.
-- KEYS: the roster, its channel    ARGV: the lock, the milliseconds for which it stays or 0 to remove it
local roster, channel = KEYS[1], KEYS[2]
local lock, millis = ARGV[1], ARGV[2]
if millis == '0' then return redis.call('ZREM', roster, lock) end
redis.call('ZADD', roster, redis.call('TIME')[1] * 1000 + millis, lock)
redis.call('PEXPIRE', roster, millis)
-- Each call publishes, because the pod may have failed to read the roster after the last one.
return redis.call('PUBLISH', channel, '')

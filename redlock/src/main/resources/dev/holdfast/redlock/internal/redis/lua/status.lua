-- KEYS: node, max, watch    ARGV: id, a fresh nonce
local run=string.match(redis.call('INFO','server'),'run_id:(%x+)')
local marker=redis.call('GET',KEYS[1])
local id,boot,generation,durable
if marker then id,boot,generation,durable=string.match(marker,'^(%S+) (%x+) (%S+) %d+ %d+ (%d)$') end
if id and id~=ARGV[1] then return {'REFUSED','it has the data of '..id..', not of '..ARGV[1]} end
local max=redis.call('GET',KEYS[2]) or '0'
if boot==run then
  -- Changes nothing, because the marker exists. But it fails if the node is full or its disk fails.
  local write=redis.pcall('SET',KEYS[1],marker,'NX')
  if type(write)=='table' and write.err then return {'REFUSED','it refuses to write: '..write.err} end
  return {'ADMITTED',run,generation,max,marker}
end
-- The time makes the nonces of two losses differ, even if the node carries out one request twice.
local now=redis.call('TIME')
redis.call('SET',KEYS[3],ARGV[2]..'.'..now[1]..'.'..now[2],'NX')
return {'FORGOTTEN',run,redis.call('GET',KEYS[3]),generation or '',max,durable or '0'}

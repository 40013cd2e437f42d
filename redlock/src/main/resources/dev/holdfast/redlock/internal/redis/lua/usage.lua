#!lua flags=no-writes
-- One step of a scan that adds up the memory of each node set. Keys can be too long for a response, so it returns none.
-- ARGV: cursor    Answers the next cursor, the number of keys, and then each set's uid and bytes.
local step=redis.call('SCAN',ARGV[1],'COUNT',500)
local bytes,answer={},{step[1],#step[2]}
for _,key in ipairs(step[2]) do
  local uid=string.match(string.sub(key,1,80),'^holdfast:{([^{}]+)}:')
  if uid then bytes[uid]=(bytes[uid] or 0)+(redis.call('MEMORY','USAGE',key) or 0) end
end
for uid,sum in pairs(bytes) do answer[#answer+1]=uid answer[#answer+1]=sum end
return answer

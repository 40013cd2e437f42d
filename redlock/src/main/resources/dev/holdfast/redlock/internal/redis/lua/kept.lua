-- Copies the entries of keys that were released with keepFor. Also works on a node that does not vote yet.
-- Without KEYS, one step of a scan. ARGV: cursor, pattern. Answers the next cursor, and for each entry its key, record and ms left.
-- With KEYS, writes them where the lock is free. ARGV: for each key its record and ms left.
local call,match=redis.call,string.match
if #KEYS==0 then
  local step=call('SCAN',ARGV[1],'MATCH',ARGV[2],'COUNT',300)
  local answer={step[1]}
  for _,key in ipairs(step[2]) do
    local entry=#key<=1000 and call('MGET',key)[1]
    local record=entry and #entry<=100 and match(entry,'^%d+ (! %d+ %d+) 0 %-$')
    -- A bar has no expiry.
    local left=record and call('PTTL',key) or 0
    if left>0 then answer[#answer+1]={key,record,left} end
  end
  return answer
end
for i,key in ipairs(KEYS) do
  -- The lock keeps the number that it has on this node.
  local found=call('MGET',key,match(key,'^[^}]*}:')..'max')
  local number,dirty=match(found[1] or (found[2] or '0000000000000000')..' - 0 0 0 -','^(%d+) %- 0 0 (%d) ')
  if number and #number==16 then call('SET',key,number..' '..ARGV[2*i-1]..' '..dirty..' -','PX',ARGV[2*i]) end
end
return 1

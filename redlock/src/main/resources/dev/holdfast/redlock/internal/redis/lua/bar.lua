-- Bars the slots of a lock, or lifts their bars. Also works on a node that does not vote yet.
-- KEYS: node, max, then for each slot its lock and its waiters, then the clusters that pause the lock
-- ARGV: the start of the marker if the node votes, a successor's name or '', then a step for each slot, then the clusters
-- that share the nodes, beginning with the caller's, or ''
-- Steps: bar; spare, which leaves a missing entry; lift; an attempt to displace; a displaced record that has expired
-- Answers 1 if the node votes, the greatest number, and for each slot that is not simply barred its state, record and number.
-- A bar is a kept entry that must be watched for ten years. It has the displaced record, or -, in the place of the owner.
local call,match=redis.call,string.match
local BAR=' ! 4102444800000 315360000000 '
local found=call('MGET',unpack(KEYS))
local max=match(found[2] or '','^%d+$') or '0000000000000000'
local votes=string.sub(found[1] or '',1,#ARGV[1])==ARGV[1]
local greatest=votes and match(found[1],' (%d+) %d+ %d$') or '0'
local slots={}

-- Each cluster enters and removes only its own name. The bars stay until no cluster of the list pauses the lock.
local clusters=table.remove(ARGV)
if clusters~='' then
  local own,pausing=match(clusters,'^[^,]+'),{}
  if ARGV[3]~='lift' then pausing[1]=own end
  for name in string.gmatch(found[#KEYS] or '','[^,]+') do
    if name~=own and string.find(clusters..',',','..name..',',1,true) then pausing[#pausing+1]=name end
  end
  if #pausing==0 then call('DEL',KEYS[#KEYS]) else call('SET',KEYS[#KEYS],table.concat(pausing,',')) end
  if ARGV[3]=='lift' and #pausing>0 then return {votes and 1 or 0,greatest,slots} end
end

for slot=0,#ARGV-3 do
  local step,lock,waiters,entry=ARGV[slot+3],KEYS[2*slot+3],KEYS[2*slot+4],found[2*slot+3]
  local number,att,seq,ttl,dirty,owner=match(entry and #entry<=1000 and entry or '','^(%d+) (%S+) (%d+) (%d+) (%d) (%S+)$')
  if not number then number,att,seq,ttl,dirty,owner=max,'-','0','0','0','-' end
  local barred=' '..att..' '..seq..' '..ttl..' '==BAR
  local record,text=att..','..seq..','..ttl,nil
  if #number>#greatest or number>greatest then greatest=number end

  if step=='lift' then
    -- A displaced lease may still run, so it comes back as it was.
    if barred then text=number..' '..(owner=='-' and '- 0 0' or string.gsub(owner,',(%d+),(%d+)$',' %1 %2'))..' '..dirty..' -' end
  elseif barred then
    if owner==step then
      text=number..BAR..'1 -'
      call('SET',(string.gsub(lock,'}:lock:','}:vanished:',1)),number)
    elseif owner~='-' then slots[#slots+1]={slot,'DISPLACED',owner,number} end
  elseif not entry and step=='spare' then
    slots[#slots+1]={slot,'SPARED',record,number}
  elseif att=='-' or att=='!' or string.sub(att,1,1)=='~' then
    text=number..BAR..dirty..' -'
  elseif att==step then
    text=number..BAR..dirty..' '..record
    slots[#slots+1]={slot,'DISPLACED',record,number}
  else
    slots[#slots+1]={slot,'HELD',record,number}
    if ARGV[2]~='' then
      -- The successor takes the first 64 places for three seconds. Other waiters then try 128 ms after a release.
      local stays=string.format('%.0f',call('TIME')[1]*1000+3000)
      for place=0,63 do call('ZADD',waiters,stays,string.format('%016d@',place)..ARGV[2]) end
      call('PEXPIRE',waiters,600000)
    end
  end

  if text then
    -- A clean free lock needs no entry, because its number is at most max.
    if text==number..' - 0 0 0 -' then call('DEL',lock) else call('SET',lock,text) end
    for _,waiter in ipairs(step=='lift' and call('ZRANGE',waiters,0,-1) or {}) do
      if string.sub(waiter,1,14)=='00000000000000' then call('ZREM',waiters,waiter) end
    end
    call('PUBLISH',lock,text)
  end
end
return {votes and 1 or 0,greatest,slots}

-- All steps on an external node. The scripts lock, status, readmit and admit come before this text, as local functions.
-- KEYS: as for those scripts    ARGV: as for those scripts, then what a step adds, then the step's name
local call,match,sub=redis.call,string.match,string.sub
local step=table.remove(ARGV)
local prefix=sub(KEYS[1],1,-5)
local marker,history,recorded=unpack(call('MGET',KEYS[1],prefix..'history',prefix..'members'))
local boot,generation=match(marker or '','^%S+ (%x+) (%S+) ')
recorded=recorded or ''

-- A master that has failed over and back has lost writes, but has the same run_id. Its replication id has changed.
-- That id also changes when the first replica attaches.
local replication=call('INFO','replication')
local replid=match(replication,'master_replid:(%x+)')
local refusal=not string.find(replication,'role:master',1,true) and 'it is a replica; use an independent master'
  or not string.find(replication,'connected_slaves:0',1,true) and 'it has replicas; remove them'
  or not replid and 'its INFO does not report master_replid, so Holdfast cannot use it; some managed services hide this'
-- The caller of lock has checked the run_id in the marker that it sends.
local votes=boot and (step=='lock' and marker==ARGV[1] or step~='lock' and boot==match(call('INFO','server'),'run_id:(%x+)'))
if votes and not (history and sub(history,1,#boot)==boot) then
  if not refusal then redis.pcall('SET',prefix..'history',boot..' '..replid) end
elseif votes and history~=boot..' '..(replid or '') then
  redis.pcall('DEL',KEYS[1],prefix..'history')
  votes=false
end

if step=='lock' then
  return {recorded,refusal and {'MARKER',''} or lock(KEYS,ARGV)}
elseif refusal then
  return step=='look' and {{'REFUSED',refusal}} or {'REFUSED',refusal}
end

-- A copy of this server has the same nonce, so a nonce counts only with the replication id under which it was made.
local tag=sub(replid,1,8)
local watch=call('GET',KEYS[3])
if watch and sub(watch,1,8)~=tag then call('DEL',KEYS[3]) end

local function split(text)
  local words={}
  for word in string.gmatch(text,'[^,]+') do words[#words+1]=word end
  return words
end
local function turn(member) return tonumber(match(member,'^%d+')) end
local function server(member) return match(member,'%.(.*)$') end
local members,own=split(recorded),tonumber(match(ARGV[1],'%d+$'))+1
local function store() call('SET',prefix..'members',table.concat(members,',')) end
local function isInUse(place) return call('GET',prefix..'used:'..place-1)==server(members[place]) end

if step=='status' then
  return status(KEYS,{ARGV[1],tag..ARGV[2]})

elseif step=='look' then
  -- ARGV: id, nonce, the generation that the caller reaches in each place, ms for which it is in use, signature, clusters
  local reached,clusters,inUse,signed=split(ARGV[3]),split(ARGV[6]),{},{}
  -- A list of a wrong length may have reached an empty server first. When no process uses that list, the server begins again.
  if not marker and #members>0 and #members~=#reached then
    local isUsed=false
    for place=1,#members do isUsed=isUsed or isInUse(place) end
    if not isUsed then
      call('DEL',KEYS[3],prefix..'members')
      members={}
    end
  end
  local answer=status(KEYS,{ARGV[1],tag..ARGV[2]})
  if answer[1]=='REFUSED' then return {answer} end
  if #members==0 then
    for place=1,#reached do members[place]='0.-' end
    store()
  end
  for place,member in ipairs(members) do
    if #reached==#members and reached[place]==server(member) and ARGV[4]~='0' then
      call('SET',prefix..'used:'..place-1,reached[place],'PX',ARGV[4])
    end
    if isInUse(place) then inUse[#inUse+1]=place-1 end
  end
  if ARGV[5]~='' then
    for i,cluster in ipairs(clusters) do
      local key=prefix..'signed:'..cluster
      if i==1 and call('GET',key)~=ARGV[5] then call('SET',key,ARGV[5]) end
      if call('GET',key)==ARGV[5] then signed[#signed+1]=cluster end
    end
  end
  return {answer,table.concat(members,','),table.concat(inUse,','),table.concat(signed,',')}

elseif step=='enter' then
  -- ARGV: id, place, the member that it must have now, the new member
  local place,old,new=ARGV[2]+1,ARGV[3],ARGV[4]
  if members[place]~=old or turn(new)<=turn(old) or (votes and place==own) then return 0 end
  if server(new)~=server(old) and isInUse(place) then return 0 end
  members[place]=new
  store()
  return 1

elseif step=='expel' then
  -- ARGV: id, generation
  if not votes or generation~=ARGV[2] then return 0 end
  if members[own] and isInUse(own) then return 2 end
  call('DEL',KEYS[1],prefix..'history')
  return 1
end

-- readmit, or admit. Unless the caller creates the set, admit adds the members that it expects, and those to inherit.
local inherited=step=='admit' and ARGV[7] and split(ARGV[8])
if inherited and ARGV[7]~=recorded then return {'REFUSED','it records other members now'} end
local answer=(step=='admit' and admit or readmit)(KEYS,ARGV)
if answer==1 then
  call('SET',prefix..'history',match(call('GET',KEYS[1]),'^%S+ (%x+)')..' '..replid)
  if inherited then
    for place,member in ipairs(inherited) do
      if place~=own and turn(member)>turn(members[place]) then members[place]=member end
    end
    store()
  end
end
return answer

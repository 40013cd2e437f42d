-- Carries out any number of requests on locks, one after another. Reads what they share once.
-- KEYS: node, max, then for each request its lock, followed by the lock's waiters if the kind needs them
-- ARGV: marker, floor, then for each request its kind and the kind's arguments
-- Answers with one element for each request: 1 if the node did exactly what it says, otherwise a list.
-- Numbers always have 16 digits, so comparing them as text is correct. Parsing an entry is the expensive part, so acquiring a
-- clean free lock and releasing a lease in order work without it. There are no functions, because creating them is as expensive.
local call,sub,match,find=redis.call,string.sub,string.match,string.find
local found=call('MGET',unpack(KEYS))
if found[1]~=ARGV[1] then return {'MARKER',found[1] or ''} end
local max,floor=found[2] or '0000000000000000',ARGV[2]
local known=max
local latest={}   -- entries that an earlier request of this very call has written
local millis      -- the wall time, once a poll has needed it
local answers,n={},0
local k,a=3,3     -- the next key, the next argument
while ARGV[a] do
  local kind,lock,me=ARGV[a],KEYS[k],ARGV[a+1]
  local entry=latest[lock] or found[k] or max..' - 0 0 0 -'
  local number=sub(entry,1,16)
  if number<floor then number=floor end
  local answer,text,keep=1,nil,nil   -- text is set if the entry must be written
  k,a=k+1,a+2

  if kind=='A' and sub(entry,17,26)==' - 0 0 0 -' and sub(me,1,16)>number and me<'4503599627370496' then
    -- ACQUIRE, as below, of a clean free lock. The caller has written the entry.
    text,keep,a=me,ARGV[a],a+1
    number=sub(me,1,16)
  elseif kind=='X' and sub(entry,18,17+#me)==me and not find(entry,' 1 ',18+#me,true) then
    -- RELEASE, as below, of a clean lock
    text,keep,a=number..' - 0 0 0 -',ARGV[a],a+2
  else
    local att,seq,ttl,dirty,owner=match(entry,'^%d+ (%S+) (%d+) (%d+) (%d) (%S+)$')
    if number~=sub(entry,1,16) then owner='-' end
    local write=false
    local vanished,orderly   -- the token of a holder that has vanished, or that releases in order

    if kind=='A' or kind=='B' then
      -- ACQUIRE. A: entry to write (its number is a hint), keep ms
      -- B, by a waiter or a witness, with waiters: ... and witnessed attempt, operation, ms, waiter
      local hint,operation,lease
      hint,me,operation,lease=match(me,'^(%d+) (%S+) (%d+) (%d+)')
      keep,a=ARGV[a],a+1
      local waiter=kind=='B' and ARGV[a+3] or ''
      local mine=kind=='B' and att~='-' and att==ARGV[a] and seq==ARGV[a+1] and tonumber(ARGV[a+2])>=tonumber(ttl)
      if hint>='4503599627370496' then
        answer={'REFUSED','a number from a clock beyond the year 2112'}
      elseif att==me then answer={'STALE'}
      elseif att~='-' and not mine and not (waiter~='' and att=='~'..waiter) then answer={'HELD',att,seq,ttl,number}
      else
        if mine and sub(att,1,1)~='~' and att~='!' then dirty,vanished='1',number end
        if waiter~='' then call('ZREM',KEYS[k],waiter) end
        if hint>number then number=hint else number=string.format('%016.0f',tonumber(number)+1) end
        owner,att,seq,ttl,write=me,me,operation,lease,true
        if number~=hint or dirty~='0' then answer={'GRANTED',number,dirty} end
      end
      if kind=='B' then k,a=k+1,a+4 end

    elseif kind=='X' or kind=='Y' or kind=='Z' then
      -- RELEASE. X, in order: attempt and a space, keep ms, token. Y: attempt, keep ms, token, dirty 0 or 1, or - to leave it
      -- Z, in favour of a successor, with waiters: like Y, and operation, the successor's name, reserve ms
      local token,mark=ARGV[a+1],kind=='X' and '0' or ARGV[a+2]
      if att~=(kind=='X' and sub(me,1,-2) or me) then answer={'GONE'}
      else
        if mark=='0' then orderly=token
        elseif mark=='1' then dirty,vanished='1',token=='0000000000000000' and number or token end
        att,seq,ttl,owner,keep,write='-','0','0','-',ARGV[a],true
        if kind=='Z' then
          -- The queue may still have an old place of a holder, so its newest one counts. A holder without a place is no successor.
          -- A name that begins with a dot is a cluster, and its first waiter counts. A watcher's id has no @, and may end like a cluster.
          local cluster=sub(ARGV[a+4],1,1)=='.'
          local name,heir=(cluster and '' or '@')..ARGV[a+4],''
          for _,waiter in ipairs(call('ZRANGE',KEYS[k],0,-1)) do
            if sub(waiter,-#name)==name and match(waiter,'@') and (heir=='' or (waiter<heir)==cluster) then heir=waiter end
          end
          if heir~='' then att,seq,ttl='~'..heir,ARGV[a+3],ARGV[a+5] end
        end
      end
      if kind=='Z' then k,a=k+1,a+6 else a=a+(kind=='X' and 2 or 3) end

    elseif kind=='K' then
      -- KEEP. attempt, until when, ms for which no client may acquire it, token
      if att~=me then answer={'GONE'}
      else att,seq,ttl,owner,keep,write,orderly='!',ARGV[a],ARGV[a+1],'-',ARGV[a+1],true,ARGV[a+2] end
      a=a+3

    elseif kind=='R' then
      -- RENEW. attempt, operation, lease ms, keep ms, token, witnessed attempt, operation, ms
      if att==me and tonumber(ARGV[a])<=tonumber(seq) then answer={'STALE'}
      elseif att~=me and att~='-' and not (att==ARGV[a+4] and seq==ARGV[a+5] and tonumber(ARGV[a+6])>=tonumber(ttl)) then
        answer={'HELD',att,seq,ttl,number}
      else
        if att~=me and att~='-' and sub(att,1,1)~='~' and att~='!' then dirty,vanished='1',number end
        -- A larger number belongs to an attempt that failed. Later tokens exceed ours anyway, so keep the lease.
        if ARGV[a+3]>number then number,owner=ARGV[a+3],me end
        att,seq,ttl,keep,write=me,ARGV[a],ARGV[a+1],ARGV[a+2],true
      end
      a=a+7

    elseif kind=='C' then
      -- COMMIT. attempt, operation, lease ms, keep ms, token
      local v=ARGV[a+3]
      if att~=me then answer={'GONE'}
      elseif tonumber(ARGV[a])<=tonumber(seq) then answer={'STALE'}
      elseif not (v>number or (v==number and owner==me)) then answer={'OVERTAKEN',number}
      else number,owner,seq,ttl,keep,write=v,me,ARGV[a],ARGV[a+1],ARGV[a+2],true end
      a=a+4

    elseif kind=='O' then
      -- OBSERVE. '-'
      answer={'OBSERVED',att,seq,ttl,number,0}

    elseif kind=='P' then
      -- OBSERVE by a waiter, with waiters. waiter, ms for which it stays in the queue without another request
      local waiters,rank=KEYS[k],0
      if not millis then
        local t=call('TIME')
        millis=t[1]*1000+math.floor(t[2]/1000)
      end
      call('ZADD',waiters,millis+ARGV[a],me)
      call('PEXPIRE',waiters,'600000')
      local all=call('ZRANGE',waiters,'0','-1')
      -- Expired places come first, and this one is not among them.
      local expired=all[1]==me and 0 or call('ZREMRANGEBYSCORE',waiters,'-inf',millis-1)
      for i=expired+1,#all do if all[i]<me then rank=rank+1 end end
      answer={'OBSERVED',att,seq,ttl,number,rank}
      k,a=k+1,a+1

    elseif kind=='M' then
      -- ENLIST, with waiters, which are a roster here. entry or '', ms for which it stays. It replaces entries with the same first word.
      local roster,t,name=KEYS[k],call('TIME'),match(me,'^%S+ ')
      local now=t[1]*1000+math.floor(t[2]/1000)
      call('ZREMRANGEBYSCORE',roster,'-inf','('..string.format('%.0f',now))
      if name then
        if call('ZADD',roster,now+ARGV[a],me)==1 then call('PUBLISH',lock,'') end
        call('PEXPIRE',roster,1800000)
      end
      local all=call('ZRANGE',roster,0,-1,'WITHSCORES')
      answer={'LISTED'}
      for i=1,#all,2 do
        if name and all[i]~=me and sub(all[i],1,#name)==name then call('ZREM',roster,all[i])
        else answer[#answer+1]=all[i] answer[#answer+1]=all[i+1]-now end
      end
      k,a=k+1,a+1

    else
      -- W, WITHDRAW, with waiters. waiter
      call('ZREM',KEYS[k],me)
      k=k+1
    end
    -- Late requests of an earlier holder can renew and release a lock after a later holder has vanished. They must leave its mark.
    if vanished or (orderly and dirty=='1') then
      local key=string.gsub(lock,'}:lock:','}:vanished:',1)
      local last=call('GET',key) or ''
      if orderly then
        if orderly>=last then dirty='0' call('DEL',key) end
      elseif vanished>last and not KEYS.full then
        if keep=='0' then call('SET',key,vanished) else call('SET',key,vanished,'PX',keep) end
      end
    end
    if write then text=number..' '..att..' '..seq..' '..ttl..' '..dirty..' '..owner end
  end

  if text then
    if number>max then max=number end
    latest[lock]=text
    if keep=='0' then call('SET',lock,text) else call('SET',lock,text,'PX',keep) end
    call('PUBLISH',lock,text)
  end
  n=n+1
  answers[n]=answer
end
if max~=known then call('SET',KEYS[2],max) end
return answers

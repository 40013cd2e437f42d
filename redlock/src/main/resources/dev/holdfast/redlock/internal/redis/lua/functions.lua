-- Registers the scripts lock, status, readmit and admit. They come before this text, as local functions with these names.
-- With the flag allow-oom, a function also runs on a full node, and Redis checks no memory. So these functions limit what they write.

-- The kinds of requests that a full node carries out, by their names in lock.lua, and how many numbers to store follow the attempt.
local READ,RENEW,COMMIT,RELEASE_IN_ORDER,RELEASE,RELEASE_AND_REFUSE='O','R','C','X','Y','K'
local numbers={[READ]=0,[RENEW]=4,[COMMIT]=4,[RELEASE_IN_ORDER]=2,[RELEASE]=3,[RELEASE_AND_REFUSE]=3}

-- Like lock, but writes only over short entries of the request's own attempt, and no long text or new key.
local function full(KEYS,ARGV)
  local found=redis.call('MGET',unpack(KEYS))
  if not found[2] then return {'MARKER',''} end
  local keys,args,places,answers={KEYS[1],KEYS[2],full=true},{ARGV[1],ARGV[2]},{},{}
  local k,a=3,3
  while ARGV[a] do
    local kind,me=ARGV[a],ARGV[a+1]
    local last=a+1+numbers[kind]
    if kind==RELEASE_IN_ORDER then me=string.sub(me,1,-2) end
    local entry=found[k] or ''
    local may=kind==READ or (#entry<=1000 and string.match(entry,'^%d+ (%S+) ')==me)
    for i=a+2,last do may=may and #ARGV[i]<=16 end
    -- A new number would also write its owner, and nearly double an entry that has none.
    if numbers[kind]==4 then may=may and (#entry>2*#me or ARGV[a+5]<=string.sub(entry,1,16)) end
    if kind==RENEW then last=last+3 end   -- What the holder witnessed is only read.
    if may then
      keys[#keys+1]=KEYS[k]
      places[#places+1]=k-2
      for i=a,last do args[#args+1]=ARGV[i] end
    else
      answers[k-2]=kind==RENEW and {'REFUSED','it is out of memory, and the lease is not on it'} or {'GONE'}
    end
    k,a=k+1,last+1
  end
  local done=lock(keys,args)
  if done[1]=='MARKER' then return done end
  for i,place in ipairs(places) do answers[place]=done[i] end
  return answers
end

-- Like lock, with a tenth more memory than maxmemory. The operator marks the sets that have filled the node, and they get none of it.
local function reserve(KEYS,ARGV)
  local memory=redis.call('INFO','memory')
  local used,limit=string.match(memory,'used_memory:(%d+)'),string.match(memory,'\nmaxmemory:(%d+)')
  if used/limit>=1.1 or #table.concat(KEYS)+#table.concat(ARGV)>131072
    or redis.call('MGET',string.sub(KEYS[1],1,-5)..'over-quota')[1] then
    return redis.error_reply('OOM the reserve is not available')
  end
  return lock(KEYS,ARGV)
end

-- The other scripts may write only the three keys of the node, and only short texts.
local function bounded(step)
  return function(KEYS,ARGV)
    for i,name in ipairs({'node','max','watch'}) do
      if not string.match(KEYS[i] or '','^holdfast:{[^{}]+}:'..name..'$') then
        return redis.error_reply('ERR these are not the keys of a node set')
      end
    end
    local length=#table.concat(ARGV)
    for _,value in ipairs(redis.call('MGET',unpack(KEYS))) do length=length+#(value or '') end
    if length>2000 then return redis.error_reply('ERR the texts are too long') end
    return step(KEYS,ARGV)
  end
end

redis.register_function('holdfast_lock_VERSION',lock)
redis.register_function{function_name='holdfast_reserve_VERSION',callback=reserve,flags={'allow-oom'}}
redis.register_function{function_name='holdfast_full_VERSION',callback=full,flags={'allow-oom'}}
redis.register_function{function_name='holdfast_status_VERSION',callback=bounded(status),flags={'allow-oom'}}
redis.register_function{function_name='holdfast_readmit_VERSION',callback=bounded(readmit),flags={'allow-oom'}}
redis.register_function{function_name='holdfast_admit_VERSION',callback=bounded(admit),flags={'allow-oom'}}

-- The part of Redlock that runs on one Redis node. A call carries out any number of requests on locks, one after another, so that
-- they share its cost. A client holds a lock when a majority of the nodes has granted it; this script knows nothing of the others.
--
-- THE ENTRY of a lock is one string of six words:
--
--     number            holder             sequence  lease  dirty  owner
--     0001767225600123  7f3a.1@payments-0  12        10000  0      7f3a.1@payments-0
--
--   number    The greatest fencing token that this node has given or seen for the lock. It always has 16 digits, so numbers are
--             compared as text.
--   holder    The id of the attempt that has the lock. '-' means free, '~<waiter>' reserved for that waiter, and '!' refused to all.
--   sequence  The holder's count of its requests. It orders them, and it changes the entry with each renewal.
--             With the holder '!', it is the wall time in milliseconds at which the refusal ends.
--   lease     The lease duration in milliseconds.
--   dirty     1 if a holder has vanished instead of releasing in order. The next holder then waits for its lockDelay.
--   owner     The attempt to which this node gave the number, or '-'. No other attempt may commit the same number.
--
-- The node does not time a lease. A client that has seen the same holder and sequence for the whole lease, by its own clock, sends
-- what it has seen, and may then replace the holder. The key's own expiry only removes entries that nobody uses any more.
--
-- KEYS  the node's marker, the node's greatest number, and then for each request its lock and, if it uses one, the lock's queue
-- ARGV  the marker that the client expects, the floor of all numbers, and then for each request its kind and its arguments
--
-- The response has one element for each request: 1 if the node did exactly what was asked, and otherwise a list that begins with
-- a word such as 'HELD'. README.md lists all keys.
--
-- The script defines no functions, because Redis would create them again in each call, which costs as much as a request.

-- The kinds of requests. Each branch below lists its arguments. An expiry is in milliseconds, and '0' means never.
local ACQUIRE, ACQUIRE_AFTER_WAIT = 'A', 'B'
local RENEW, COMMIT = 'R', 'C'
local RELEASE_IN_ORDER, RELEASE, RELEASE_TO_SUCCESSOR, RELEASE_AND_REFUSE = 'X', 'Y', 'Z', 'K'
local READ, READ_AND_QUEUE, LEAVE_QUEUE = 'O', 'P', 'W'
local JOIN_ROSTER = 'M'

local ZERO = '0000000000000000'
local TOO_LARGE = '4503599627370496' -- 2^52. Lua counts in doubles, and must be able to add 1.
local FREE_AND_CLEAN = ' - 0 0 0 -' -- All words of an entry but its number.

local call, sub, match = redis.call, string.sub, string.match
local keys, args = KEYS, ARGV

-- A node that was wiped or has restarted may have forgotten leases. Its marker differs then, and it must not vote.
local stored = call('MGET', unpack(keys))
if stored[1] ~= args[1] then return {'MARKER', stored[1] or ''} end

local floor = args[2]
local storedMax = stored[2] or ZERO
local max = storedMax
local written = {} -- The entries that earlier requests of this call have written, by key.
local nowMillis -- The wall time, once a waiter has needed it.
local responses, count = {}, 0
local nextKey, nextArg = 3, 3

while args[nextArg] do
  -- Each request has a kind and a first argument, which is mostly the id of the attempt or the waiter that sends it.
  local kind, sender, lock = args[nextArg], args[nextArg + 1], keys[nextKey]
  local entry = written[lock] or stored[nextKey] or max .. FREE_AND_CLEAN
  nextKey, nextArg = nextKey + 1, nextArg + 2

  -- After a loss of memory, the floor stands for the numbers that the node has forgotten.
  local storedNumber = sub(entry, 1, 16)
  local number = storedNumber < floor and floor or storedNumber
  local response = 1
  local newEntry, expiry

  -- Parsing an entry is expensive, so the two most frequent requests have a shortcut. Each equals its branch below.
  if kind == ACQUIRE and sub(entry, 17, 26) == FREE_AND_CLEAN and sub(sender, 1, 16) > number and sender < TOO_LARGE then
    -- The lock is free and clean, and the proposed number is large enough. So the entry that the client has sent is right.
    newEntry, number, expiry = sender, sub(sender, 1, 16), args[nextArg]
    nextArg = nextArg + 1
  elseif kind == RELEASE_IN_ORDER and sub(entry, 18, 17 + #sender) == sender and not string.find(entry, ' 1 ', 18 + #sender, true) then
    -- The sender is the holder, and the entry is not dirty.
    newEntry, expiry = number .. FREE_AND_CLEAN, args[nextArg]
    nextArg = nextArg + 2
  else
    local holder, sequence, lease, dirty, owner = match(entry, '^%d+ (%S+) (%d+) (%d+) (%d) (%S+)$')
    if number ~= storedNumber then owner = '-' end
    local changed = false
    local vanishedToken -- Set if this request shows that a holder has vanished.
    local releasedToken -- Set if this request is a release in order.

    if kind == RENEW then
      -- Arguments: attempt, sequence, lease, expiry, token, and the holder, the sequence and the milliseconds that the client has seen.
      -- A node that does not have the lease yet grants it, by the rules of an acquisition.
      local newSequence, newLease, newExpiry, token, seenHolder, seenSequence, seenMillis = unpack(args, nextArg, nextArg + 6)
      nextArg = nextArg + 7
      local heldByOther = holder ~= sender and holder ~= '-'
      if holder == sender and tonumber(newSequence) <= tonumber(sequence) then
        response = {'STALE'}
      elseif heldByOther and not (holder == seenHolder and sequence == seenSequence and tonumber(seenMillis) >= tonumber(lease)) then
        response = {'HELD', holder, sequence, lease, number}
      else
        if heldByOther and sub(holder, 1, 1) ~= '~' and holder ~= '!' then dirty, vanishedToken = '1', number end
        -- A larger number belongs to an attempt that failed. Later tokens exceed ours anyway, so the lease goes on.
        if token > number then number, owner = token, sender end
        holder, sequence, lease, expiry, changed = sender, newSequence, newLease, newExpiry, true
      end

    elseif kind == ACQUIRE or kind == ACQUIRE_AFTER_WAIT then
      -- Arguments: the entry that the client proposes, expiry.
      -- ACQUIRE_AFTER_WAIT uses the queue, and adds: the holder, the sequence and the milliseconds that the client has seen, waiter or ''.
      local proposed, attempt, newSequence, newLease = match(sender, '^(%d+) (%S+) (%d+) (%d+)')
      local newExpiry = args[nextArg]
      nextArg = nextArg + 1
      local queue, waiter, expired = nil, '', false
      if kind == ACQUIRE_AFTER_WAIT then
        local seenHolder, seenSequence, seenMillis = args[nextArg], args[nextArg + 1], args[nextArg + 2]
        queue, waiter = keys[nextKey], args[nextArg + 3]
        nextKey, nextArg = nextKey + 1, nextArg + 4
        expired = holder ~= '-' and holder == seenHolder and sequence == seenSequence and tonumber(seenMillis) >= tonumber(lease)
      end
      if proposed >= TOO_LARGE then
        response = {'REFUSED', 'a number from a clock beyond the year 2112'}
      elseif holder == attempt then
        response = {'STALE'}
      elseif holder == '-' or expired or (waiter ~= '' and holder == '~' .. waiter) then
        -- A reservation or a refusal that has expired had no holder that could vanish.
        if expired and sub(holder, 1, 1) ~= '~' and holder ~= '!' then dirty, vanishedToken = '1', number end
        if waiter ~= '' then call('ZREM', queue, waiter) end
        number = proposed > number and proposed or string.format('%016.0f', tonumber(number) + 1)
        holder, sequence, lease, owner, expiry, changed = attempt, newSequence, newLease, attempt, newExpiry, true
        if number ~= proposed or dirty ~= '0' then response = {'GRANTED', number, dirty} end
      else
        response = {'HELD', holder, sequence, lease, number}
      end

    elseif kind == RELEASE_IN_ORDER or kind == RELEASE or kind == RELEASE_TO_SUCCESSOR then
      -- Arguments: attempt, expiry, token or ZERO. For its shortcut, RELEASE_IN_ORDER has a space after the attempt.
      -- The other two add the departure: '0' in order, '1' the holder has vanished, '-' unknown.
      -- RELEASE_TO_SUCCESSOR uses the queue, and adds: sequence, the successor's name, the milliseconds of the reservation.
      local attempt, newExpiry, token, departure = sender, args[nextArg], args[nextArg + 1], '0'
      local queue, newSequence, successor, reservation
      if kind == RELEASE_IN_ORDER then
        attempt, nextArg = sub(sender, 1, -2), nextArg + 2
      else
        departure, nextArg = args[nextArg + 2], nextArg + 3
      end
      if kind == RELEASE_TO_SUCCESSOR then
        queue, newSequence, successor, reservation = keys[nextKey], unpack(args, nextArg, nextArg + 2)
        nextKey, nextArg = nextKey + 1, nextArg + 3
      end
      if holder ~= attempt then
        response = {'GONE'}
      else
        if departure == '0' then
          releasedToken = token
        elseif departure == '1' then
          dirty, vanishedToken = '1', token == ZERO and number or token
        end
        holder, sequence, lease, owner, expiry, changed = '-', '0', '0', '-', newExpiry, true
        if successor then
          -- A waiter's id sorts by its arrival, and ends with '@<name>'. The queue may still have an old place of the successor, so its
          -- newest one counts. A name that begins with a dot is a cluster, and its oldest waiter counts. An id without '@' only watches.
          local isCluster = sub(successor, 1, 1) == '.'
          local suffix, chosen = isCluster and successor or '@' .. successor, nil
          for _, waiter in ipairs(call('ZRANGE', queue, 0, -1)) do
            if sub(waiter, -#suffix) == suffix and match(waiter, '@') and (not chosen or (waiter < chosen) == isCluster) then
              chosen = waiter
            end
          end
          if chosen then holder, sequence, lease = '~' .. chosen, newSequence, reservation end
        end
      end

    elseif kind == READ_AND_QUEUE then
      -- Arguments: waiter, the milliseconds for which it keeps its place without another request. Uses the queue.
      -- The queue is a sorted set of waiters, whose scores are the times at which their places expire.
      local queue, placeMillis = keys[nextKey], args[nextArg]
      nextKey, nextArg = nextKey + 1, nextArg + 1
      if not nowMillis then
        local time = call('TIME')
        nowMillis = time[1] * 1000 + math.floor(time[2] / 1000)
      end
      call('ZADD', queue, nowMillis + placeMillis, sender)
      call('PEXPIRE', queue, '600000')
      local waiters = call('ZRANGE', queue, '0', '-1')
      -- Expired places come first, and the sender's is not among them.
      local removed = waiters[1] == sender and 0 or call('ZREMRANGEBYSCORE', queue, '-inf', nowMillis - 1)
      local ahead = 0
      for i = removed + 1, #waiters do
        if waiters[i] < sender then ahead = ahead + 1 end
      end
      response = {'OBSERVED', holder, sequence, lease, number, ahead}

    elseif kind == READ then
      -- Arguments: '-'.
      response = {'OBSERVED', holder, sequence, lease, number, 0}

    elseif kind == COMMIT then
      -- Arguments: attempt, sequence, lease, expiry, token.
      -- If the nodes have given an attempt different numbers, it stores the greatest on a majority before it uses that as its token.
      local newSequence, newLease, newExpiry, token = unpack(args, nextArg, nextArg + 3)
      nextArg = nextArg + 4
      if holder ~= sender then
        response = {'GONE'}
      elseif tonumber(newSequence) <= tonumber(sequence) then
        response = {'STALE'}
      elseif token > number or (token == number and owner == sender) then
        number, owner, sequence, lease, expiry, changed = token, sender, newSequence, newLease, newExpiry, true
      else
        response = {'OVERTAKEN', number}
      end

    elseif kind == RELEASE_AND_REFUSE then
      -- Arguments: attempt, the wall time at which the refusal ends, its length in milliseconds, token. This implements keepFor.
      local untilMillis, refusalMillis, token = unpack(args, nextArg, nextArg + 2)
      nextArg = nextArg + 3
      if holder ~= sender then
        response = {'GONE'}
      else
        holder, sequence, lease, owner, expiry, changed = '!', untilMillis, refusalMillis, '-', refusalMillis, true
        releasedToken = token
      end

    elseif kind == JOIN_ROSTER then
      -- Arguments: a pod's line or '' to read only, the milliseconds for which the line stays. The roster takes the place of the queue.
      -- It lists the pods that share a lock's shards. A line replaces all others that begin with the same word, which is the pod's name.
      local roster, line, lineMillis = keys[nextKey], sender, args[nextArg]
      nextKey, nextArg = nextKey + 1, nextArg + 1
      local time, pod = call('TIME'), match(line, '^%S+ ')
      local now = time[1] * 1000 + math.floor(time[2] / 1000)
      call('ZREMRANGEBYSCORE', roster, '-inf', '(' .. string.format('%.0f', now))
      if pod then
        if call('ZADD', roster, now + lineMillis, line) == 1 then call('PUBLISH', lock, '') end
        call('PEXPIRE', roster, 1800000)
      end
      local linesAndScores = call('ZRANGE', roster, 0, -1, 'WITHSCORES')
      response = {'LISTED'}
      for i = 1, #linesAndScores, 2 do
        local other = linesAndScores[i]
        if pod and other ~= line and sub(other, 1, #pod) == pod then
          call('ZREM', roster, other)
        else
          response[#response + 1] = other
          response[#response + 1] = linesAndScores[i + 1] - now
        end
      end

    elseif kind == LEAVE_QUEUE then
      -- Arguments: waiter. Uses the queue.
      call('ZREM', keys[nextKey], sender)
      nextKey = nextKey + 1

    else
      return redis.error_reply('ERR unknown kind of request')
    end

    -- Late requests of an earlier holder can renew and release a lock after a later holder has vanished. They must not make the entry
    -- clean. So another key has the token of the last holder that vanished, and only a release with at least that token counts.
    if vanishedToken or (releasedToken and dirty == '1') then
      local vanishedKey = string.gsub(lock, '}:lock:', '}:vanished:', 1)
      local lastVanished = call('GET', vanishedKey) or ''
      if releasedToken then
        if releasedToken >= lastVanished then
          dirty = '0'
          call('DEL', vanishedKey)
        end
      elseif vanishedToken > lastVanished and not keys.full then -- functions.lua sets 'full' on a node that may create no key.
        if expiry == '0' then call('SET', vanishedKey, vanishedToken) else call('SET', vanishedKey, vanishedToken, 'PX', expiry) end
      end
    end
    if changed then newEntry = number .. ' ' .. holder .. ' ' .. sequence .. ' ' .. lease .. ' ' .. dirty .. ' ' .. owner end
  end

  if newEntry then
    if number > max then max = number end
    written[lock] = newEntry
    if expiry == '0' then call('SET', lock, newEntry) else call('SET', lock, newEntry, 'PX', expiry) end
    -- Waiters subscribe to the lock's name. They learn of a release at once, and of renewals without a poll.
    call('PUBLISH', lock, newEntry)
  end
  count = count + 1
  responses[count] = response
end

-- A lock without an entry starts at this number, so tokens also grow after an entry has expired.
if max ~= storedMax then call('SET', keys[2], max) end
return responses

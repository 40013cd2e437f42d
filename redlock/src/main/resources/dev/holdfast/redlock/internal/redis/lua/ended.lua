-- Releases the leases of a holder that has ended. A later holder of the same name has a greater token.
-- KEYS: the slots    ARGV: @ and the holder's name, dirty 0 or 1, then the token of each slot, with 16 digits
for i,key in ipairs(KEYS) do
  local number,attempt=string.match(redis.call('MGET',key)[1] or '','^(%d+) ([^~ ]%S*) ')
  if number==ARGV[i+2] and string.sub(attempt,-#ARGV[1])==ARGV[1] then
    local text=number..' - 0 0 '..ARGV[2]..' -'
    redis.call('SET',key,text)
    if ARGV[2]=='1' then redis.call('SET',(string.gsub(key,'}:lock:','}:vanished:',1)),number) end
    redis.call('PUBLISH',key,text)
  end
end
return 1

--[[
write: runs commands only if the shard is still in the state that the copy expects.
KEYS     the header; the copy's mark; for each command its key
ARGV     the first bytes of the header, or empty if there must be none; the mark, or empty for any; for each command
         its name, the number of its arguments after the key, and these. The name OUTLAST is PEXPIREAT,
         but never lowers an expiry; Redis 6.2 has no option for that
Returns  1, or 0 if the shard is in another state
Writes   what the commands write; nothing if it returns 0
]]
local call, KEYS, ARGV = redis.call, KEYS, ARGV
local header = call('GET', KEYS[1]) or ''
if (ARGV[1] == '' and header ~= '') or string.sub(header, 1, #ARGV[1]) ~= ARGV[1] then return 0 end
if ARGV[2] ~= '' and call('GET', KEYS[2]) ~= ARGV[2] then return 0 end
local at, time = 3, call('TIME')
for n = 3, #KEYS do
  local last = at + 1 + ARGV[at + 1]
  if ARGV[at] ~= 'OUTLAST' then
    call(ARGV[at], KEYS[n], unpack(ARGV, at + 2, last))
  elseif time[1] * 1000 + time[2] / 1000 + call('PTTL', KEYS[n]) < tonumber(ARGV[last]) then
    call('PEXPIREAT', KEYS[n], ARGV[last])
  end
  at = last + 1
end
return 1

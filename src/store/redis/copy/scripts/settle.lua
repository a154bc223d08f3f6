--[[
settle: removes copied keys from the set of changed keys, unless they have changed again.
KEYS     the copy's mark; the set
ARGV     the mark; for each key its name and the score that was read before its value
Returns  1, or 0 if the shard has another mark
Writes   the set; nothing if it returns 0
]]
local call, ARGV = redis.call, ARGV
if call('GET', KEYS[1]) ~= ARGV[1] then return 0 end
for at = 2, #ARGV, 2 do
  if call('ZSCORE', KEYS[2], ARGV[at]) == ARGV[at + 1] then call('ZREM', KEYS[2], ARGV[at]) end
end
return 1

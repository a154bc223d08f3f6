--[[
read: reads values at one instant, and stops early so that the reply stays small.
KEYS     the header, so that a cluster rejects the script while the lane is moving; then groups of keys
ARGV     the number of keys in a group; the number of bytes after which no other group is read
Returns  the values of at least one group; nil for a missing key
Writes   nothing
]]
local call, KEYS = redis.call, KEYS
local size, room, values = tonumber(ARGV[1]), tonumber(ARGV[2]), {}
for n = 1, #KEYS - 1 do
  local value = call('GET', KEYS[n + 1])
  values[n] = value
  if value then room = room - #value end
  if room <= 0 and n % size == 0 then break end
end
return values

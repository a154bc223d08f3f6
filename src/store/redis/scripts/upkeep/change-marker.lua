--[[
change-marker: replaces a shard's marker, unless it has changed since the caller read it.
KEYS[1]  marker of the generation
ARGV[1]  the marker that the caller read
ARGV[2]  the marker to set
Returns  nothing that matters
Writes   the marker, if it is unchanged
]]
if redis.call('GET', KEYS[1]) == ARGV[1] then redis.call('SET', KEYS[1], ARGV[2]) end

--[[
counters: returns all token counters of a node, for another node that has lost its own.
KEYS[1]  marker of the node
KEYS[2]  token counters (the fence)
ARGV[1]  the marker with which the node votes
Returns  {"counters", bucket, counter, bucket, counter, and so on} | {"marker_changed"}
Writes   nothing
]]
-- @include lib/marker-changed.lua
return { 'counters', unpack(redis.call('HGETALL', KEYS[2])) }

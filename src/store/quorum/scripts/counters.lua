--[[
counters: returns all token counters of a node, for another node that has lost its own.
KEYS[1]  the node's marker, a value that shows whether the node has all its data (marker.ts)
KEYS[2]  hash of token counters, each shared by many resources
ARGV[1]  the expected marker; if the stored one differs, the script does nothing
Returns  {"counters", bucket, counter, bucket, counter, and so on} | {"marker_changed"}
Writes   nothing
]]
-- @include lib/marker-changed.lua
return { 'counters', unpack(redis.call('HGETALL', KEYS[2])) }

--[[
read: returns what this node knows of one resource.
KEYS[1]  the node's marker, a value that shows whether the node has all its data (marker.ts)
KEYS[2]  lock of the resource
KEYS[3]  hash of token counters, each shared by many resources
KEYS[4]  the resource's last token
KEYS[5]  a copy of the counters from when the node last lost its data
ARGV[1]  the expected marker; if the stored one differs, the script does nothing
ARGV[2]  the field (bucket) of the resource's counter in that hash
Returns  {"read", counter, last_token, 1 when the node has lost nothing since it accepted that one, else 0,
         forgotten_to, id or "", owner or "", token or "", acquired_at_ms or "", left_ms} | {"marker_changed"}
Writes   nothing
]]
-- @include lib/marker-changed.lua
-- @include lib/read-lock.lua
-- @include lib/generation.lua
local counter = redis.call('HGET', KEYS[3], ARGV[2]) or '0'
local last, accepted_in = string.match(redis.call('GET', KEYS[4]) or '0', '^(%d+):?(.*)$')
local forgotten = redis.call('HGET', KEYS[5], ARGV[2]) or '0'
return { 'read', counter, last, accepted_in == generation and 1 or 0, forgotten, id or '', owner or '', token or '',
  acquired_at or '', redis.call('PTTL', KEYS[2]) }

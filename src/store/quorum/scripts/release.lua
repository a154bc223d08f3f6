--[[
release: releases a lease if this id has the lock with this token, or with none yet.
KEYS[1]  the node's marker, a value that shows whether the node has all its data (marker.ts)
KEYS[2]  lock of the resource
KEYS[3]  the namespace's locks by name
KEYS[4]  the same locks by expiry time
ARGV[1]  the expected marker; if the stored one differs, the script does nothing
ARGV[2]  id of the lease
ARGV[3]  its token, decimal string
ARGV[4]  resource
Returns  {"released"} | {"missing"} | {"other"} | {"marker_changed"}
Writes   lock and indexes, on "released"; nothing otherwise
]]
-- @include lib/marker-changed.lua
-- @include lib/read-lock.lua
if not id then return { 'missing' } end
if id ~= ARGV[2] or (token ~= ARGV[3] and token ~= '') then return { 'other' } end
local lock_key, index_key, ends_key, resource = KEYS[2], KEYS[3], KEYS[4], ARGV[4]
-- @include lib/remove-lock.lua
return { 'released' }

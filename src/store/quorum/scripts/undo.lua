--[[
undo: removes the lock that one try to acquire has set here, and no other.
KEYS[1]  the node's marker, a value that shows whether the node has all its data (marker.ts)
KEYS[2]  lock of the resource
KEYS[3]  the namespace's locks by name
KEYS[4]  the same locks by expiry time
ARGV[1]  the expected marker; if the stored one differs, the script does nothing
ARGV[2]  id of the lease
ARGV[3]  unique id of the try
ARGV[4]  resource
Returns  {"undone"} | {"kept"} | {"marker_changed"}
Writes   lock and indexes, on "undone"; nothing otherwise
]]
-- @include lib/marker-changed.lua
-- @include lib/read-lock.lua
if id ~= ARGV[2] or try ~= ARGV[3] then return { 'kept' } end
local lock_key, index_key, ends_key, resource = KEYS[2], KEYS[3], KEYS[4], ARGV[4]
-- @include lib/remove-lock.lua
return { 'undone' }

--[[
extend: extends a lease if this id has the lock with this token. It never becomes shorter.
KEYS[1]  the node's marker, a value that shows whether the node has all its data (marker.ts)
KEYS[2]  lock of the resource
KEYS[3]  the resource's last token
ARGV[1]  the expected marker; if the stored one differs, the script does nothing
ARGV[2]  id of the lease
ARGV[3]  its token, decimal string
ARGV[4]  lease length, ms
ARGV[5]  how long the resource's last token is remembered, ms
Returns  {"extended", left_ms, owner, acquired_at_ms} | {"unset"}: this id, but not this token
         | {"missing"} | {"other"} | {"marker_changed"}
Writes   the ends of lock and last token, on "extended"; nothing otherwise
]]
-- @include lib/marker-changed.lua
-- @include lib/read-lock.lua
if not id then return { 'missing' } end
if id ~= ARGV[2] then return { 'other' } end
if token ~= ARGV[3] then
  return { (token == '' or tonumber(token) < tonumber(ARGV[3])) and 'unset' or 'other' }
end
local left, ttl_ms = redis.call('PTTL', KEYS[2]), tonumber(ARGV[4])
if left < ttl_ms then
  redis.call('PEXPIRE', KEYS[2], ttl_ms)
  left = ttl_ms
end
redis.call('PEXPIRE', KEYS[3], ARGV[5])
return { 'extended', left, owner, acquired_at }

--[[
vote: grants a lock that is free, or that has this id already.
KEYS[1]  the node's marker, a value that shows whether the node has all its data (marker.ts)
KEYS[2]  lock of the resource
KEYS[3]  hash of token counters, each shared by many resources
KEYS[4]  the namespace's locks by name
KEYS[5]  the same locks by expiry time
ARGV[1]  the expected marker; if the stored one differs, the script does nothing
ARGV[2]  id of the lease
ARGV[3]  unique id of this try to acquire, with which undo.lua can remove the lock
ARGV[4]  lease length, ms
ARGV[5]  the field (bucket) of the resource's counter in that hash
ARGV[6]  owner
ARGV[7]  namespace
ARGV[8]  resource
Returns  {"granted", counter, now_us, token or "", left_ms} | {"held", counter, now_us, id, owner, left_ms}
         | {"marker_changed"}
Writes   lock and indexes, on "granted"; nothing if the lock has this id and a token: such a lease is not extended
]]
-- @include lib/marker-changed.lua
-- @include lib/clock.lua
-- @include lib/read-lock.lua
local counter = redis.call('HGET', KEYS[3], ARGV[5]) or '0'
local now = string.format('%.0f', now_us)
if id and id ~= ARGV[2] then return { 'held', counter, now, id, owner, redis.call('PTTL', KEYS[2]) } end
if id and token ~= '' then return { 'granted', counter, now, token, redis.call('PTTL', KEYS[2]) } end
local lock_key, index_key, ends_key, resource, ttl_ms = KEYS[2], KEYS[4], KEYS[5], ARGV[8], tonumber(ARGV[4])
redis.call('HSET', lock_key, 'id', ARGV[2], 'owner', ARGV[6], 'token', '', 'try', ARGV[3], 'namespace', ARGV[7],
  'resource', resource, 'acquired_at', string.format('%.0f', math.floor(now_us / 1000)))
redis.call('PEXPIRE', lock_key, ttl_ms)
-- @include lib/add-to-index.lua
return { 'granted', counter, now, '', ttl_ms }

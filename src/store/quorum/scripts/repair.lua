--[[
repair: stores a lease that a majority has on a node that lacks it, unless a later lease is or was there.
KEYS[1]  the node's marker, a value that shows whether the node has all its data (marker.ts)
KEYS[2]  lock of the resource
KEYS[3]  hash of token counters, each shared by many resources
KEYS[4]  the namespace's locks by name
KEYS[5]  the same locks by expiry time
KEYS[6]  the resource's last token
ARGV[1]  the expected marker; if the stored one differs, the script does nothing
ARGV[2]  id of the lease
ARGV[3]  its token, decimal string
ARGV[4]  its remaining time, ms
ARGV[5]  the field (bucket) of the resource's counter in that hash
ARGV[6]  owner
ARGV[7]  namespace
ARGV[8]  resource
ARGV[9]  when it was acquired, ms since 1970
ARGV[10]  how long the resource's last token is remembered, ms
Returns  {"repaired"} | {"refused"} | {"marker_changed"}
Writes   lock, indexes and last token, and the counter where it is lower, on "repaired"; nothing otherwise
]]
-- @include lib/marker-changed.lua
-- @include lib/clock.lua
-- @include lib/read-lock.lua
-- @include lib/generation.lua
local caller_token = tonumber(ARGV[3])
if id and (id ~= ARGV[2] or (tonumber(token) or 0) > caller_token) then return { 'refused' } end
local last = string.match(redis.call('GET', KEYS[6]) or '0', '^%d+')
if tonumber(last) > caller_token then return { 'refused' } end
local lock_key, index_key, ends_key, resource, ttl_ms = KEYS[2], KEYS[4], KEYS[5], ARGV[8], tonumber(ARGV[4])
redis.call('HSET', lock_key, 'id', ARGV[2], 'owner', ARGV[6], 'token', ARGV[3], 'try', '', 'namespace', ARGV[7],
  'resource', resource, 'acquired_at', ARGV[9])
if redis.call('PTTL', lock_key) < ttl_ms then redis.call('PEXPIRE', lock_key, ttl_ms) end
-- @include lib/add-to-index.lua
if tonumber(redis.call('HGET', KEYS[3], ARGV[5]) or '0') < caller_token then
  redis.call('HSET', KEYS[3], ARGV[5], ARGV[3])
end
redis.call('SET', KEYS[6], ARGV[3] .. ':' .. generation, 'PX', ARGV[10])
return { 'repaired' }

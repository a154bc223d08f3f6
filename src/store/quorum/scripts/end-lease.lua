--[[
end-lease: ends one lease and raises the token counter above its token, in one step. Any other lease stays.
KEYS[1]  the node's marker, a value that shows whether the node has all its data (marker.ts)
KEYS[2]  lock of the resource
KEYS[3]  hash of token counters, each shared by many resources
KEYS[4]  the namespace's locks by name
KEYS[5]  the same locks by expiry time
KEYS[6]  the resource's last token
ARGV[1]  the expected marker; if the stored one differs, the script does nothing
ARGV[2]  the field (bucket) of the resource's counter in that hash
ARGV[3]  id of the lease; empty if no node knows a lease with that token
ARGV[4]  its token, decimal string
ARGV[5]  the next number, to which the counter is raised: no later lease has a lower token, at most 2^53
ARGV[6]  resource
ARGV[7]  how long the resource's last token is remembered, ms
Returns  {"ended"} | {"missing"} | {"other"} | {"marker_changed"}
Writes   lock, indexes, counter and last token, on "ended" and "missing"; nothing otherwise
]]
-- @include lib/marker-changed.lua
-- @include lib/read-lock.lua
-- @include lib/generation.lua
if id and (id ~= ARGV[3] or (token ~= ARGV[4] and token ~= '')) then return { 'other' } end
local lock_key, index_key, ends_key, resource, above = KEYS[2], KEYS[4], KEYS[5], ARGV[6], tonumber(ARGV[5])
-- @include lib/remove-lock.lua
if tonumber(redis.call('HGET', KEYS[3], ARGV[2]) or '0') < above then redis.call('HSET', KEYS[3], ARGV[2], ARGV[5]) end
if tonumber(string.match(redis.call('GET', KEYS[6]) or '', '^%d+') or '0') < above then
  redis.call('SET', KEYS[6], ARGV[5] .. ':' .. generation, 'PX', ARGV[7])
end
return { id and 'ended' or 'missing' }

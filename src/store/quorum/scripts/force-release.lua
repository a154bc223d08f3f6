--[[
force-release: ends the current lease, if any, and raises the token counter above that lease's token, in one step.
KEYS[1]  the node's marker, a value that shows whether the node has all its data (marker.ts)
KEYS[2]  lock of the resource
KEYS[3]  hash of token counters, each shared by many resources
KEYS[4]  the namespace's locks by name
KEYS[5]  the same locks by expiry time
KEYS[6]  the resource's last token
ARGV[1]  the expected marker; if the stored one differs, the script does nothing
ARGV[2]  the field (bucket) of the resource's counter in that hash
ARGV[3]  the counter's new value, as a decimal string of at most 2^53; if it is not higher, the reply is "behind"
ARGV[4]  resource
ARGV[5]  how long the resource's last token is remembered, ms
Returns  {"accepted", 1 when a lease was there, else 0} | {"behind", counter} | {"marker_changed"}
Writes   lock, indexes, counter and last token, on "accepted"; nothing otherwise
]]
-- @include lib/marker-changed.lua
-- @include lib/generation.lua
local counter = redis.call('HGET', KEYS[3], ARGV[2]) or '0'
if tonumber(counter) >= tonumber(ARGV[3]) then return { 'behind', counter } end
local held = redis.call('EXISTS', KEYS[2])
local lock_key, index_key, ends_key, resource = KEYS[2], KEYS[4], KEYS[5], ARGV[4]
-- @include lib/remove-lock.lua
redis.call('HSET', KEYS[3], ARGV[2], ARGV[3])
redis.call('SET', KEYS[6], ARGV[3] .. ':' .. generation, 'PX', ARGV[5])
return { 'accepted', held }

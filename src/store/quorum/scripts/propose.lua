--[[
propose: accepts a token for the lease that has the lock here, if the counter has not reached it yet. A node accepts a
number once, and none below one it accepted before.
KEYS[1]  the node's marker, a value that shows whether the node has all its data (marker.ts)
KEYS[2]  lock of the resource
KEYS[3]  hash of token counters, each shared by many resources
KEYS[4]  the resource's last token
ARGV[1]  the expected marker; if the stored one differs, the script does nothing
ARGV[2]  id of the lease
ARGV[3]  unique id of this try to acquire
ARGV[4]  lease length, ms
ARGV[5]  the field (bucket) of the resource's counter in that hash
ARGV[6]  token proposed, decimal string, at most 2^53
ARGV[7]  token that the lock had at this try's vote, or empty; if another try has set a new one, the reply is "taken"
ARGV[8]  how long the resource's last token is remembered, ms
Returns  {"accepted"} | {"behind", counter} | {"taken"} | {"lost", id or "", owner or "", left_ms} | {"marker_changed"}
Writes   counter, lock and last token, on "accepted"; removes this try's older token, on "behind"
]]
-- @include lib/marker-changed.lua
-- @include lib/read-lock.lua
-- @include lib/generation.lua
if id ~= ARGV[2] then return { 'lost', id or '', owner or '', redis.call('PTTL', KEYS[2]) } end
if token ~= '' and try ~= ARGV[3] and token ~= ARGV[7] then return { 'taken' } end
local counter = redis.call('HGET', KEYS[3], ARGV[5]) or '0'
if tonumber(counter) >= tonumber(ARGV[6]) then
  if try == ARGV[3] then redis.call('HSET', KEYS[2], 'token', '') end
  return { 'behind', counter }
end
redis.call('HSET', KEYS[3], ARGV[5], ARGV[6])
redis.call('HSET', KEYS[2], 'token', ARGV[6], 'try', ARGV[3])
if redis.call('PTTL', KEYS[2]) < tonumber(ARGV[4]) then redis.call('PEXPIRE', KEYS[2], ARGV[4]) end
redis.call('SET', KEYS[4], ARGV[6] .. ':' .. generation, 'PX', ARGV[8])
return { 'accepted' }

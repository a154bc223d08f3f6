--[[
list: returns a page of the locks of a namespace on this node, by name.
KEYS[1]  the node's marker, a value that shows whether the node has all its data (marker.ts)
KEYS[2]  lock of a resource with an empty name: the prefix of all locks of the namespace
KEYS[3]  the namespace's locks by name
KEYS[4]  the same locks by expiry time
ARGV[1]  the expected marker; if the stored one differs, the script does nothing
ARGV[2]  name after which to begin, or empty
ARGV[3]  maximum number of names to read
Returns  {"list", last name read or "", 1 when there may be more, else 0,
         resource, id, owner, token, acquired_at_ms, left_ms, and so on} | {"marker_changed"}
Writes   removes from the indexes the locks that have ended
]]
-- @include lib/marker-changed.lua
local after = ARGV[2] == '' and '-' or '(' .. ARGV[2]
local names = redis.call('ZRANGEBYLEX', KEYS[3], after, '+', 'LIMIT', 0, ARGV[3])
local page = { 'list', names[#names] or '', #names == tonumber(ARGV[3]) and 1 or 0 }
for _, name in ipairs(names) do
  local key = KEYS[2] .. name
  local lock = redis.call('HMGET', key, 'id', 'owner', 'token', 'acquired_at')
  if lock[1] then
    page[#page + 1] = name
    for _, field in ipairs(lock) do page[#page + 1] = field end
    page[#page + 1] = redis.call('PTTL', key)
  else
    redis.call('ZREM', KEYS[3], name)
    redis.call('ZREM', KEYS[4], name)
  end
end
return page

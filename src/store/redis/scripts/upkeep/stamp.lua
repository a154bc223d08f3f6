--[[
stamp: makes a shard ours in one step: stamps its header if that is missing, names the data that begins here, and
records what was lost before it. Runs once in a shard's life, and again whenever it has lost data.
KEYS[1]  marker of the generation
KEYS[2]  an operator's word that a loss is accepted, removed with a new marker
KEYS[3]  header
KEYS[4]  the shard's list of losses
ARGV[1]  header to set if there is none: the stamp of the shard table, then a token below the next one
ARGV[2]  the marker that the caller read, or empty; another one means that another sidecar was faster
ARGV[3]  the marker to set
ARGV[4]  the losses that the caller read, as ARGV[2]
ARGV[5]  the losses to set
Returns  "stamped" | "changed"
Writes   marker, header and losses, on "stamped"; nothing otherwise
]]
local function changed(key, seen) return (redis.call('GET', key) or '') ~= seen end
if changed(KEYS[1], ARGV[2]) or changed(KEYS[4], ARGV[4]) then
  return 'changed'
end
local header = redis.call('GET', KEYS[3])
if header and string.sub(header, 1, $SHARD_TOKEN_OFFSET) ~= string.sub(ARGV[1], 1, $SHARD_TOKEN_OFFSET) then
  return 'changed'
end
if not header then redis.call('SET', KEYS[3], ARGV[1]) end
if ARGV[3] ~= ARGV[2] then
  redis.call('SET', KEYS[1], ARGV[3])
  redis.call('DEL', KEYS[2])
end
if ARGV[5] ~= ARGV[4] then redis.call('SET', KEYS[4], ARGV[5]) end
return 'stamped'

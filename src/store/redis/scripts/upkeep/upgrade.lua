--[[
upgrade: raises the format of a shard in one step. The last token stays, and no record changes.
KEYS[1]  header
KEYS[2]  marker of the generation
KEYS[3]  a key that never exists
ARGV[1]  the stamp of the old format
ARGV[2]  the stamp of the new format
ARGV[3]  the marker that the caller read, or empty; another one means that another sidecar was faster
ARGV[4]  the marker to set
Returns  "upgraded", also if the shard had the new format | "changed"
Writes   the header's stamp and the marker, on "upgraded"; nothing otherwise
]]
local stamp = redis.call('GETRANGE', KEYS[1], 0, $SHARD_TOKEN_OFFSET - 1)
if stamp ~= ARGV[1] and stamp ~= ARGV[2] then return 'changed' end
if (redis.call('GET', KEYS[2]) or '') ~= ARGV[3] then return 'changed' end
-- A full Redis allows every write of a script that has already deleted a key.
redis.call('DEL', KEYS[3])
if ARGV[4] ~= ARGV[3] then redis.call('SET', KEYS[2], ARGV[4]) end
redis.call('SETRANGE', KEYS[1], 0, ARGV[2])
return 'upgraded'

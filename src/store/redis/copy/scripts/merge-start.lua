-- Starts a script of a merge. Returns 0 if the shard belongs to another table or to an unfinished copy. A shard without
-- a header is accepted, so that it can be filled before a sidecar serves it. Returns -1 if the data needs format 3,
-- and the shard has lost that format.
-- Needs KEYS[1]  the header
--       KEYS[2]  the mark of a copy
--       KEYS[#KEYS]  the marker
--       ARGV[1]  the table's stamps in the formats 2 and 3, or only in format 3 if the data needs that
-- Sets  header
local KEYS, ARGV, spread = KEYS, ARGV, unpack
local call, sub, byte, format = redis.call, string.sub, string.byte, string.format
local pack, unpack = struct.pack, struct.unpack
local header = call('GET', KEYS[1])
if call('GET', KEYS[2]) then return 0 end
if #ARGV[1] == 16 and not string.find(call('GET', KEYS[#KEYS]) or '', '"format":3', 1, true) then return -1 end
if header and not string.find(ARGV[1], sub(header, 1, 16), 1, true) then return 0 end

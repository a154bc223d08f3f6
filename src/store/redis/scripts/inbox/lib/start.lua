-- Starts an inbox script. Like lib/batch.lua, it returns nil if the shard has no stamp, 0 if it has another one, and
-- -2 if it lacks this sidecar's last acknowledged write.
-- Needs KEYS[1]  the shard's header
--       KEYS[2]  the last writes of all sidecars
--       ARGV[1]  the stamp, the lowest number for this sidecar's next write, and the number of its last one
--       ARGV[2]  the offset of this sidecar's last write in KEYS[2]
-- KEYS ends with a key that never exists, and with the keys of copy/note-change.lua.
-- Sets  now_us, now_ms
--       finish(reply, wrote)  returns {the number of this write or 0, reply}. The sidecar detects lost writes by it.
--                             `wrote` is also true if the reply may acknowledge the write of a call that timed out
local KEYS, ARGV, spread = KEYS, ARGV, unpack
local call, sub, byte, format = redis.call, string.sub, string.byte, string.format
local pack, unpack = struct.pack, struct.unpack
local header = call('GET', KEYS[1])
if not header then return false end
-- @include record/store-format.lua
local last_writes_key = KEYS[2]
-- @include lib/check-last-write.lua
-- @include lib/clock.lua
local now_ms = (now_us - now_us % 1000) / 1000
local function finish(reply, wrote)
  if not wrote then return { 0, reply } end
  local number = math.max(now_us, header_token, stored_write + 1, sent_number)
  if type(redis.pcall('SETRANGE', last_writes_key, ARGV[2], pack('>I8', number))) == 'table' then number = 0 end
  return { number, reply }
end

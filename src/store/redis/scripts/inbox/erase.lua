--[[
erase: deletes the payload of an event that has no entries, and keeps its head: `erasedHead` in domain/inbox/event.ts.
KEYS     two for start.lua; the source's counts; the event's head, then its chunks
ARGV     two for start.lua; the upload id of those chunks; their number
Returns  erased; missing; open (it has entries, or was deleted and accepted again)
Writes   deletes the chunks, and updates the head and the counts, on "erased"; nothing otherwise
]]
-- @include inbox/lib/start.lua
-- @include inbox/lib/counts.lua
-- @include inbox/lib/head.lua
local counts_key, head_key = KEYS[3], KEYS[4]
local head = read_head(head_key)
if not head then return finish('missing', false) end
local open, size = head_numbers(head)
if open > 0 or sub(head, $EVENT_UPLOAD_ID_OFFSET + 1, $EVENT_BODY_BYTES_OFFSET) ~= ARGV[3] then
  return finish('open', false)
end
-- Deleting comes first, because a full Redis lets a script continue once it has written.
call('DEL', spread(KEYS, 5, 4 + ARGV[4]))
call('SET', head_key, sub(head, 1, $EVENT_PAYLOAD_BYTES_OFFSET) .. pack('>I4', 0)
  .. sub(head, $EVENT_ACCEPTED_AT_OFFSET + 1, $EVENT_BODY_BYTES_OFFSET) .. pack('>I4I4', 0, 0)
  .. sub(head, $EVENT_TAIL_CHECKSUM_OFFSET + 1))
local counts = read_counts(counts_key)
counts.kept_bytes = counts.kept_bytes - (size - EVENT_OVERHEAD_BYTES)
write_counts(counts_key, counts)
return finish('erased', true)

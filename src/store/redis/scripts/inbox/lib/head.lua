-- Heads and entries. format/event-head.ts and domain/inbox/entry.ts define their layout.
-- Sets  read_head(key, entry)  nil if the head is missing or corrupt, or if `entry` is given and has another position
--       head_numbers(head)     open entries, counted bytes, accept time in ms
--       position_in(head), set_open_entries(key, count)
--       stream_of(entry)       nil if the entry is unordered
--       untried_score(entry)   its arrival number
--       next_in_stream(key, stream, after)  the first member of a set that follows `after` within the stream
local EVENT_OVERHEAD_BYTES, NO_STREAM = 1024, string.rep('0', 32)
local function position_in(head) return sub(head, $EVENT_POSITION_OFFSET + 1, $EVENT_UPLOAD_ID_OFFSET) end
local function read_head(key, entry)
  local head = call('GET', key)
  if head and #head > $EVENT_DIGEST_OFFSET and byte(head) == 1
    and (not entry or position_in(head) == sub(entry, 1, $ENTRY_RUN_OFFSET)) then
    return head
  end
end
local function head_numbers(head)
  local open, payload_bytes, accepted_at = unpack('>I4I4I6', head, $EVENT_OPEN_ENTRIES_OFFSET + 1)
  return open, payload_bytes + EVENT_OVERHEAD_BYTES, accepted_at
end
local function set_open_entries(key, count) call('SETRANGE', key, '$EVENT_OPEN_ENTRIES_OFFSET', pack('>I4', count)) end
local function stream_of(entry)
  local stream = sub(entry, 1, $ENTRY_SEQUENCE_OFFSET)
  if stream ~= NO_STREAM then return stream end
end
local function untried_score(entry)
  return format('%d', tonumber(sub(entry, $ENTRY_ARRIVAL_OFFSET + 1, $ENTRY_EVENT_ID_OFFSET), 16))
end
local function next_in_stream(key, stream, after)
  return call('ZRANGE', key, '(' .. after, '(' .. stream .. '~', 'BYLEX', 'LIMIT', '0', '1')[1]
end

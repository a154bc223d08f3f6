--[[
trim: deletes the listed events of a source, oldest first, while they are delivered and exceed the retention.
KEYS     two for start.lua; the source's counts, events and kept; for each event its head, then its chunks
ARGV     two for start.lua; the latest accept time that has expired; keep_bytes; for each event its position and its
         number of chunks
Returns  the number of deleted events
Writes   deletes heads, chunks and index entries, and updates the counts
]]
-- @include inbox/lib/start.lua
-- @include inbox/lib/counts.lua
-- @include inbox/lib/head.lua
local counts_key, events_key, kept_key = KEYS[3], KEYS[4], KEYS[5]
local expired_at, keep_bytes = tonumber(ARGV[3]), tonumber(ARGV[4])
local counts, deleted, head_at = read_counts(counts_key), 0, 6
for at = 5, #ARGV, 2 do
  local position, last_chunk_at = ARGV[at], head_at + ARGV[at + 1]
  -- Nil if the event got a new entry, or another sidecar deleted it.
  local accepted_at = tonumber(call('ZSCORE', kept_key, position))
  if accepted_at then
    if accepted_at > expired_at and counts.kept_bytes <= keep_bytes then break end
    call('ZREM', kept_key, position)
    call('ZREM', events_key, position)
    local head = read_head(KEYS[head_at], position)
    if head then
      counts.kept_bytes = counts.kept_bytes - select(2, head_numbers(head))
      call('DEL', spread(KEYS, head_at, last_chunk_at))
    end
    deleted = deleted + 1
  end
  head_at = last_chunk_at + 1
end
if deleted > 0 then
  if #call('ZRANGE', kept_key, '0', '0') == 0 then counts.kept_bytes = 0 end
  write_counts(counts_key, counts)
end
return finish(deleted, deleted > 0)

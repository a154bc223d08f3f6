--[[
status: reads the counts of some sources and queues.
KEYS     two for start.lua; for each source its counts and kept; for each queue its line, dead, due and parked
ARGV     two for start.lua; the number of sources
Returns  {now in ms, sources, queues}. A source is {backlog bytes, backlog entries, kept bytes, keep ms, keep_bytes,
         the oldest kept event's accept time or -1}. A queue is {in line, dead, parked, lowest score, its entry}; the
         last two are absent if no entry is scheduled
Writes   nothing
]]
-- @include inbox/lib/start.lua
-- @include inbox/lib/counts.lua
local sources, queues, first_queue = {}, {}, 3 + 2 * ARGV[3]
for at = 3, first_queue - 1, 2 do
  local c = read_counts(KEYS[at])
  local oldest = tonumber(call('ZRANGE', KEYS[at + 1], '0', '0', 'WITHSCORES')[2]) or -1
  sources[#sources + 1] = { c.backlog_bytes, c.backlog_entries, c.kept_bytes, c.keep_ms, c.keep_bytes, oldest }
end
for at = first_queue, #KEYS - 3, 4 do
  local first = call('ZRANGE', KEYS[at + 2], '0', '0', 'WITHSCORES')
  local line, dead, parked = call('ZCARD', KEYS[at]), call('ZCARD', KEYS[at + 1]), call('ZCARD', KEYS[at + 3])
  queues[#queues + 1] = { line, dead, parked, tonumber(first[2]), first[1] }
end
return finish({ now_ms, sources, queues }, false)

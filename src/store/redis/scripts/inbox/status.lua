--[[
status: reads the counts of some sources and queues.
KEYS     two for start.lua; for each source its counts and kept; for each queue its line, dead, due, parked and
         pause
ARGV     two for start.lua; the number of sources
Returns  {now in ms, sources, queues}. A source is {backlog bytes, backlog entries, kept bytes, keep ms, keep_bytes,
         the oldest kept event's accept time or -1}. A queue is {in line, dead, parked, 1 if paused, the scheduled entry
         that arrived first, the first dead entry}; an entry is empty if there is none
Writes   nothing
]]
-- @include inbox/lib/start.lua
-- @include inbox/lib/counts.lua
-- @include inbox/lib/head.lua
local UNTRIED_SCORE_MAX, LAG_SCAN_MAX = '$UNTRIED_SCORE_MAX', '$LAG_SCAN_MAX'

-- Untried entries are scored by arrival, and unordered ones are in line by arrival. Only other retries need a scan.
local function oldest_scheduled(line, due)
  local oldest = call('ZRANGE', due, '0', '0')[1]
  if not oldest then return '' end
  local candidates = call('ZRANGE', due, '+inf', UNTRIED_SCORE_MAX, 'BYSCORE', 'REV', 'LIMIT', '0', LAG_SCAN_MAX)
  local unordered = next_in_stream(line, NO_STREAM, NO_STREAM)
  if unordered and call('ZSCORE', due, unordered) then candidates[#candidates + 1] = unordered end
  local lowest = tonumber(sub(oldest, $ENTRY_ARRIVAL_OFFSET + 1, $ENTRY_EVENT_ID_OFFSET), 16)
  for _, entry in ipairs(candidates) do
    local arrival = tonumber(sub(entry, $ENTRY_ARRIVAL_OFFSET + 1, $ENTRY_EVENT_ID_OFFSET), 16)
    if arrival < lowest then oldest, lowest = entry, arrival end
  end
  return oldest
end

local sources, queues, first_queue = {}, {}, 3 + 2 * ARGV[3]
for at = 3, first_queue - 1, 2 do
  local c = read_counts(KEYS[at])
  local oldest = tonumber(call('ZRANGE', KEYS[at + 1], '0', '0', 'WITHSCORES')[2]) or -1
  sources[#sources + 1] = { c.backlog_bytes, c.backlog_entries, c.kept_bytes, c.keep_ms, c.keep_bytes, oldest }
end
for at = first_queue, #KEYS - 4, 5 do
  local line, dead, parked = call('ZCARD', KEYS[at]), call('ZCARD', KEYS[at + 1]), call('ZCARD', KEYS[at + 3])
  local oldest, first_dead = oldest_scheduled(KEYS[at], KEYS[at + 2]), call('ZRANGE', KEYS[at + 1], '0', '0')[1]
  queues[#queues + 1] = { line, dead, parked, call('EXISTS', KEYS[at + 4]), oldest, first_dead or '' }
end
return finish({ now_ms, sources, queues }, false)

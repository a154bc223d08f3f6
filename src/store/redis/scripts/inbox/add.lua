--[[
add: stores new events of one source, and adds the entries that an event lacks. inbox/source.ts has the same
rules.
KEYS     two for start.lua; the namespace's queues; the source's counts, events and kept; for each target its line,
         dead, due and parked; for each event its head, then its uploaded chunks; a copy's mark and changed keys
ARGV     two for start.lua; the limits backlog_entries, backlog_bytes, body bytes, keep ms and keep_bytes; the run; the
         source's order; "1" to add no entries; the number of targets; for each target its name in the namespace's
         queues; for each event its head (empty for a replay), its number of uploaded chunks, and "1" if memory is short
Returns  for each event: accepted, duplicate, mismatch; the exceeded limit (backlog_entries, backlog_bytes, memory);
         upload (it is new and fits, but has no chunks yet); expired (a chunk is gone); for a replay added, present or
         missing
Writes   heads, entries and counts. The chunks of an accepted event lose their expiry, and all others are deleted
]]
-- @include inbox/lib/start.lua
-- @include inbox/lib/counts.lua
-- @include inbox/lib/head.lua
-- @include inbox/lib/hurry.lua
local GAP_ENTRIES = 1000
local LINE, DEAD, DUE, PARKED = 0, 1, 2, 3
local queues_key, counts_key, events_key, kept_key = KEYS[3], KEYS[4], KEYS[5], KEYS[6]
local entries_max, bytes_max, body_max = tonumber(ARGV[3]), tonumber(ARGV[4]), tonumber(ARGV[5])
local run, order, without_entries, target_count = ARGV[8], ARGV[9], ARGV[10] == '1', tonumber(ARGV[11])
-- Redis does not roll back a script, so a missing permission must fail it before it changes anything.
call('ZSCORE', kept_key, '')
call('PERSIST', counts_key)
local counts, wrote = read_counts(counts_key), false
-- A queue is the index of its first key.
local all_queues = {}
for n = 1, without_entries and 0 or target_count do all_queues[n] = 3 + 4 * n end

local function exceeded_limit(head, entry, queues, is_short)
  if without_entries then return is_short and 'memory' end
  local open, size = head_numbers(head)
  local function exceeded(more_entries, more_bytes)
    if counts.backlog_entries + #queues > entries_max + more_entries then return 'backlog_entries' end
    if open == 0 and counts.backlog_bytes + size > bytes_max + more_bytes then return 'backlog_bytes' end
  end
  local limit, stream = is_short and 'memory' or exceeded(0, 0), stream_of(entry)
  if not limit or not stream then return limit end
  for _, queue in ipairs(queues) do
    if next_in_stream(KEYS[queue + PARKED], stream, entry) then
      return exceeded(GAP_ENTRIES, body_max + size - unpack('>I4', head, $EVENT_BODY_BYTES_OFFSET + 1))
    end
  end
  return limit
end

local function add_entries(head, entry, queues)
  local open, size = head_numbers(head)
  if open == 0 then counts.backlog_bytes = counts.backlog_bytes + size end
  counts.backlog_entries = counts.backlog_entries + #queues
  local stream = stream_of(entry)
  for _, queue in ipairs(queues) do
    call('ZADD', KEYS[queue + LINE], '0', entry)
    local first = stream and next_in_stream(KEYS[queue + LINE], stream, stream) or entry
    if first == entry then
      call('ZADD', KEYS[queue + DUE], untried_score(entry), entry)
    elseif order == 'newer' and sub(first, $ENTRY_SEQUENCE_OFFSET + 1, $ENTRY_ARRIVAL_OFFSET)
      ~= sub(entry, $ENTRY_SEQUENCE_OFFSET + 1, $ENTRY_ARRIVAL_OFFSET) then
      hurry(KEYS[queue + DUE], first)
    end
  end
  wrote = true
end

local function reopen_event(head_key, head, is_short)
  local entry, queues = position_in(head) .. run, {}
  local open, size = head_numbers(head)
  if size == EVENT_OVERHEAD_BYTES then return 'missing' end -- it was erased
  for _, queue in ipairs(all_queues) do
    local has_entry = call('ZSCORE', KEYS[queue + LINE], entry) or call('ZSCORE', KEYS[queue + DEAD], entry)
    if not has_entry then queues[#queues + 1] = queue end
  end
  if #queues == 0 then return 'present' end
  local limit = exceeded_limit(head, entry, queues, is_short)
  if limit then return limit end
  if call('ZREM', kept_key, position_in(head)) == 1 then counts.kept_bytes = counts.kept_bytes - size end
  set_open_entries(head_key, open + #queues)
  add_entries(head, entry, queues)
  return 'added'
end

local function add_event(head_at, head, chunks, is_short)
  local entry = sub(head, $EVENT_POSITION_OFFSET + 1, $EVENT_POSITION_OFFSET + $ENTRY_ARRIVAL_OFFSET)
    .. format('%012x', counts.arrival + 1)
    .. sub(head, $EVENT_POSITION_OFFSET + $ENTRY_EVENT_ID_OFFSET + 1, $EVENT_UPLOAD_ID_OFFSET)
  local limit = exceeded_limit(head, entry, all_queues, is_short)
  if limit then return limit end
  if chunks == 0 then return 'upload' end
  for at = head_at + 1, head_at + chunks do
    if call('PERSIST', KEYS[at]) == 0 then return 'expired' end
  end
  counts.arrival = counts.arrival + 1
  local numbers = pack('>BI4c4I6', 1, #all_queues,
    sub(head, $EVENT_PAYLOAD_BYTES_OFFSET + 1, $EVENT_ACCEPTED_AT_OFFSET), now_ms)
  call('SET', KEYS[head_at], numbers .. entry .. sub(head, $EVENT_UPLOAD_ID_OFFSET + 1))
  call('ZADD', events_key, '0', entry)
  if without_entries then
    counts.kept_bytes, wrote = counts.kept_bytes + select(2, head_numbers(head)), true
    call('ZADD', kept_key, format('%d', now_ms), entry)
  else
    add_entries(head, entry, all_queues)
  end
  return 'accepted'
end

local function digest_in(head)
  return sub(head, $EVENT_DIGEST_OFFSET + 1, $EVENT_DIGEST_OFFSET + byte(head, $EVENT_DIGEST_LENGTH_OFFSET + 1))
end
local function upload_in(head) return sub(head, $EVENT_UPLOAD_ID_OFFSET + 1, $EVENT_BODY_BYTES_OFFSET) end

local function decide(head_at, head, chunks, is_short)
  local stored = read_head(KEYS[head_at])
  if head == '' then return stored and reopen_event(KEYS[head_at], stored, is_short) or 'missing' end
  if not stored then return add_event(head_at, head, chunks, is_short) end
  -- A proxy may have sent this command twice. The chunks must not be deleted then.
  if upload_in(stored) == upload_in(head) then return 'accepted' end
  local digest, stored_digest = digest_in(head), digest_in(stored)
  if digest ~= '' and stored_digest ~= '' and digest ~= stored_digest then return 'mismatch' end
  reopen_event(KEYS[head_at], stored, is_short)
  return 'duplicate'
end

local outcomes, head_at, acknowledges = {}, 7 + 4 * target_count, false
for at = 12 + target_count, #ARGV, 3 do
  local chunks = tonumber(ARGV[at + 1])
  local outcome = decide(head_at, ARGV[at], chunks, ARGV[at + 2] == '1')
  if outcome ~= 'accepted' then
    for chunk = 1, chunks do call('DEL', KEYS[head_at + chunk]) end
  end
  outcomes[#outcomes + 1] = outcome
  acknowledges = acknowledges or outcome == 'accepted' or outcome == 'duplicate' or outcome == 'present'
  head_at = head_at + 1 + chunks
end
if wrote then
  counts.keep_ms, counts.keep_bytes = tonumber(ARGV[6]), tonumber(ARGV[7])
  write_counts(counts_key, counts)
  for n = 1, target_count do call('ZADD', queues_key, '0', ARGV[11 + n]) end
  local key_prefix, changed_key = sub(KEYS[1], 1, -7), queues_key
  if call('GET', key_prefix .. 'copying') then
    -- @include copy/note-change.lua
  end
end
return finish(outcomes, wrote or acknowledges)

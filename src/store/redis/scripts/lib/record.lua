-- Reads a record: the layout of store/format/record.ts again. Sections are copied whole, never parsed.
-- `bytes` is the stored record, or false.
-- Reads    has_tombstones, now_ms, record_key, stream_key
-- Changes  bytes
-- Declares one local for each field of the header, nil without a record. n_… is a section's length. In a finished
--          record, lease_for is its checksum, which no script checks. Also:
--          at_…         where a section begins, counted from 1
--          now          the time for decisions, ms: never before its own last change
--          fences       there is a record, and it has not expired; a forgotten record still fences
--          present      it fences, and is not forgotten
--          damaged      there are bytes, but no record of this layout, or its sections do not fit its state
--          history, attempt_trace (nil = that of the first attempt): values of extensions
--          slot_entry, unknown, unknown_if_finished: whole extensions, to be written again; empty = none
local RUNNING, SUCCEEDED, FAILED, RETRYABLE, DEAD_LETTERED, FORGOTTEN = 1, 2, 3, 4, 5, 6
local BY_RETRYABLE, BY_RELEASED, BY_RESOLVED, BY_LAPSED = 1, 2, 3, 4
local MAYBE_EXECUTED, HOLD, WAITED, BODY_APART, RESULT = 1, 2, 4, 8, 16
local COMPACTION_PENDING, COMPACT = 1, 2 -- in ended_by of a succeeded record: store/format/compaction.ts
local HEADER, HEADER_BYTES = '>BBBBI4I8I6I6I6I6I6I4I6I4BBI2BI2BI2I4', 74

local version, state, flags, ended_by, attempts, token, deadline, updated_at, expires_at, created_at, mark, lease_for,
  retention_for, duplicates, n_fingerprint, n_trace, n_address, n_ordering, n_owner, n_attempt, n_error, n_checkpoint
local at_fingerprint, at_address, at_ordering, at_owner, at_attempt, at_error, at_checkpoint, at_result
local now, fences, present = now_ms, false, false
local history, attempt_trace, slot_entry, unknown, unknown_if_finished = '', nil, '', '', ''
local bucket, field
if has_tombstones then
  -- @include record/read-tombstone.lua
end
local damaged = bytes and #bytes < HEADER_BYTES
if bytes and not damaged then
  version, state, flags, ended_by, attempts, token, deadline, updated_at, expires_at, created_at, mark, lease_for,
    retention_for, duplicates, n_fingerprint, n_trace, n_address, n_ordering, n_owner, n_attempt, n_error, n_checkpoint
    = unpack(HEADER, bytes)
  at_fingerprint, damaged = HEADER_BYTES + 1, version ~= 1
  if version == 2 then
    -- @include record/read-extensions.lua
  end
  at_address = at_fingerprint + n_fingerprint + n_trace
  at_ordering = at_address + n_address
  at_owner = at_ordering + n_ordering
  at_attempt = at_owner + n_owner
  at_error = at_attempt + n_attempt
  at_checkpoint = at_error + n_error
  at_result = at_checkpoint + n_checkpoint
  -- Behind the checkpoint lies the result, if there is one.
  local rest = #bytes + 1 - at_result
  local finished = state == SUCCEEDED or state == FAILED
  local is_over = finished or state == FORGOTTEN
  damaged = damaged or rest < 0 or state < RUNNING or state > FORGOTTEN
    or (rest > 0) ~= (band(flags, RESULT) ~= 0)
    or is_over ~= (n_address == 0) or (is_over and n_ordering + n_checkpoint > 0) or (rest > 0 and not finished)
    or (n_attempt > 0 and state ~= RUNNING) or (lease_for > 0 and state == FORGOTTEN)
    or (state == RETRYABLE and (ended_by < BY_RETRYABLE or ended_by >= BY_LAPSED))
    or (state == DEAD_LETTERED and (ended_by < BY_RETRYABLE or ended_by > BY_LAPSED))
    or (deadline == 0 and (state == RUNNING or state == RETRYABLE))
  if not damaged then
    if now < updated_at then now = updated_at end
    fences = now < expires_at
    present = fences and state ~= FORGOTTEN
  end
end
if stream_key then
  -- @include record/slot.lua
  slot_entry = pack('>BI2I2', 3, 2, slot)
end

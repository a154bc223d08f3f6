-- Whether a record may start now, by its sequence in the stream: the twin of `checkOrder` in domain/stream.ts.
-- `count_duplicate` is true if a Begin that starts nothing is counted. If the record may not start, it returns {why,
-- lease_left_ms, expected, epoch}, after it has written a raised epoch.
-- Reads    bytes, count_duplicate, duplicates, epoch_h/l, initial_h/l, live, mode, present, record_id, record_key,
--          s_now, seq_h/l, stream_key, tie_h/l
-- Changes  advanced_by, held_h/l, held_tie_h/l, held_token, held_until, holder, last_h/l, reserved, revoked,
--          s_epoch_h/l, s_tie_h/l, wrote
local below = epoch_h < s_epoch_h or (epoch_h == s_epoch_h and epoch_l < s_epoch_l)
local raised = not below and (epoch_h ~= s_epoch_h or epoch_l ~= s_epoch_l)
if raised then
  -- @include lib/start-epoch.lua
end
-- @include lib/check-reservation.lua
-- @include lib/check-sequence.lua
if below then
  why = 'stale'
elseif held_by_other and mode == STRICT_NEXT and held_h == seq_h and held_l == seq_l then
  why = 'conflict'
elseif not why and reserved and revoked and live then
  why = 'stream_busy'
elseif not why and is_blocked then
  why = 'stream_busy'
end
if why then
  if mode == EXACT then next_h, next_l = last_h, last_l end
  if next_h < 0 then next_h, next_l = 0, 0 elseif next_h > HALF_MAX then next_h, next_l = HALF_MAX, HALF_MAX end
  local left = reserved and math.max(0, held_until - s_now) or 0
  if raised then
    -- @include lib/write-stream.lua
  end
  if bytes and present and count_duplicate and duplicates < 4294967295 then
    redis.pcall('SETRANGE', record_key, '$DUPLICATES_OFFSET', pack('>I4', duplicates + 1))
  end
  return { why, left, pack('>I4I4', next_h, next_l), pack('>I4I4', s_epoch_h, s_epoch_l) }
end

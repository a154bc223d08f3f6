-- Advances a stream to the sequence of an effect that has ended already: the twin of `catchUp` in domain/stream.ts.
-- `token` is the record's. `advances` is true if a record in this state advances its stream.
-- Reads    advances, epoch_h/l, initial_h/l, live, mode, record_id, s_now, seq_h/l, stream_key, tie_h/l, token
-- Changes  advanced_by, held_h/l, held_tie_h/l, held_token, held_until, holder, last_h/l, reserved, revoked,
--          s_epoch_h/l, s_tie_h/l, wrote
if epoch_h > s_epoch_h or (epoch_h == s_epoch_h and epoch_l >= s_epoch_l) then
  local raised = epoch_h ~= s_epoch_h or epoch_l ~= s_epoch_l
  if raised then
    -- @include lib/start-epoch.lua
  end
  -- @include lib/check-reservation.lua
  -- @include lib/check-sequence.lua
  local may_advance = advances and not why and not is_blocked
  if may_advance then
    reserved = live and (holder ~= record_id or held_token ~= token)
    revoked = reserved
    -- @include lib/commit.lua
  end
  if may_advance or raised then
    -- @include lib/write-stream.lua
  end
end

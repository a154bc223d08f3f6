-- Ends an attempt's reservation: the twin of `releaseReservation` in domain/stream.ts.
-- `token` is the attempt's. `advances` is true if the stream should advance to its sequence.
-- Reads    advances, epoch_h/l, live, mode, record_id, s_epoch_h/l, s_now, seq_h/l, stream_key, tie_h/l, token
-- Changes  advanced_by, held_h/l, held_tie_h/l, held_token, held_until, holder, last_h/l, reserved, revoked, s_tie_h/l,
--          wrote
-- Declares superseded   the stream should have advanced, but the reservation was lost
-- @include lib/owns-reservation.lua
local superseded = advances and not may_commit
if advances and may_commit then
  reserved = false
  -- @include lib/commit.lua
  -- @include lib/write-stream.lua
elseif is_holder then
  reserved = false
  -- @include lib/write-stream.lua
end

-- Reserves an attempt's sequence until the end of its lease.
-- Reads    advanced_by, attempt_token, last_h/l, lease_until, record_id, s_epoch_h/l, s_now, s_tie_h/l, seq_h/l,
--          stream_key, tie_h/l
-- Changes  held_h/l, held_tie_h/l, held_token, held_until, holder, reserved, revoked, wrote
reserved, revoked, holder, held_token, held_until = true, false, record_id, attempt_token, lease_until
held_h, held_l, held_tie_h, held_tie_l = seq_h, seq_l, tie_h, tie_l
-- @include lib/write-stream.lua

-- Whether an attempt may still commit its sequence: the twin of `mayCommit` in domain/stream.ts.
-- `token` is the attempt's.
-- Reads    epoch_h/l, held_token, holder, last_h/l, live, mode, record_id, reserved, revoked, s_epoch_h/l, s_tie_h/l,
--          seq_h/l, tie_h/l, token
-- Declares is_holder    it has the reservation, if only a revoked one
--          may_commit   it has the reservation, or nobody has and its sequence is next
local is_holder, may_commit = reserved and holder == record_id and held_token == token, false
if is_holder then
  may_commit = not revoked
elseif epoch_h == s_epoch_h and epoch_l == s_epoch_l and not (reserved and (live or not revoked)) then
  -- @include lib/check-sequence.lua
  may_commit = not why
end

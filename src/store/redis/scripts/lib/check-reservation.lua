-- Whether another record's attempt reserves the next sequence: the end of `rejectionReason` in domain/stream.ts.
-- Reads    held_h/l, held_tie_h/l, holder, live, mode, record_id, reserved, revoked, seq_h/l, tie_h/l
-- Declares held_by_other  another record has the reservation, live or lapsed
--          is_blocked     that reservation may not be passed
local held_by_other = reserved and not revoked and holder ~= record_id
local is_blocked = held_by_other
if held_by_other and not live and mode ~= STRICT_NEXT then
  local is_after = seq_h > held_h or (seq_h == held_h and seq_l > held_l)
  if seq_h == held_h and seq_l == held_l then
    is_after = tie_h > held_tie_h or (tie_h == held_tie_h and tie_l > held_tie_l)
  end
  is_blocked = mode ~= EXACT and not is_after
end

-- Advances the stream to a sequence: the twin of `streamAfter` in domain/stream.ts.
-- Reads    mode, seq_h/l, tie_h/l
-- Changes  advanced_by, last_h/l, s_tie_h/l
last_h, last_l, s_tie_h, s_tie_l, advanced_by = seq_h, seq_l, tie_h, tie_l, ''
if mode == EXACT then
  last_l = last_l + 1
  if last_l > HALF_MAX then last_h, last_l = last_h + 1, 0 end
end

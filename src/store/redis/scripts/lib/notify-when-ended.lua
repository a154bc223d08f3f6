-- Has wake.lua wake watchers when this attempt ends. Best effort: a Redis that is full still answers.
-- Needs record_key of a running attempt, flags, notify
if notify and band(flags, WAITED) == 0 then
  redis.pcall('SETRANGE', record_key, '$FLAGS_OFFSET', string.char(flags + WAITED))
end

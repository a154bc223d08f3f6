-- Has wake.lua wake watchers when this attempt ends. Best effort: a Redis that is full still answers.
-- The record's attempt must be running.
-- Reads    flags, notify, record_key
if notify and band(flags, WAITED) == 0 then
  redis.pcall('SETRANGE', record_key, '$FLAGS_OFFSET', string.char(flags + WAITED))
end

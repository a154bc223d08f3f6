-- Wakes watchers that wait for the end of this attempt. Best effort: where publishing is forbidden they wait for their
-- timers. The channel is no key; subscriber.ts listens to it.
-- `record_key` is the 8 bytes of the hash tag, `r`, and the id. `flags` are those before the call, or nil.
-- Reads    flags, record_key
if flags and band(flags, WAITED) ~= 0 then
  redis.pcall('PUBLISH', 'onceward:ended', sub(record_key, 10))
end

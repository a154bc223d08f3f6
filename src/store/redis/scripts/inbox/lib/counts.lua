-- A source's counts, stored as six numbers of 8 bytes. The retention is that of the last add.
-- Sets  read_counts(key), write_counts(key, counts)
local function read_counts(key)
  local bytes, c = call('GET', key), {}
  if not bytes or #bytes < 48 then bytes = string.rep('\0', 48) end
  c.arrival, c.backlog_bytes, c.backlog_entries, c.kept_bytes, c.keep_ms, c.keep_bytes = unpack('>I8I8I8I8I8I8', bytes)
  return c
end
local function write_counts(key, c)
  local entries, kept_bytes = math.max(0, c.backlog_entries), math.max(0, c.kept_bytes)
  -- The size of an event whose head was lost is unknown, so it is counted until the backlog is empty.
  local bytes = entries == 0 and 0 or math.max(0, c.backlog_bytes)
  call('SET', key, pack('>I8I8I8I8I8I8', c.arrival, bytes, entries, kept_bytes, c.keep_ms, c.keep_bytes))
end

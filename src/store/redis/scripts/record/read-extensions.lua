-- Reads the extension block of a record of version 2 (store/format/extensions.ts). Returns {"too_new"} if it has a
-- required extension.
-- Reads    bytes
-- Changes  at_fingerprint, attempt_trace, damaged, history, unknown, unknown_if_finished
local at, before = HEADER_BYTES + 5, 0
at_fingerprint = #bytes >= at - 1 and at + unpack('>I4', bytes, HEADER_BYTES + 1) or at
damaged = at_fingerprint > #bytes + 1
while at < at_fingerprint and not damaged do
  local kind, high, low = byte(bytes, at, at + 2)
  local after = at + 3 + (high or 0) * 256 + (low or 0)
  damaged = kind <= before or after > at_fingerprint
  if damaged then
    break
  elseif kind >= 128 then
    return { 'too_new' }
  elseif kind == 1 then
    history = sub(bytes, at + 3, after - 1)
  elseif kind == 2 then
    attempt_trace = sub(bytes, at + 3, after - 1)
  elseif kind > 3 then -- the slot is computed again
    unknown = unknown .. sub(bytes, at, after - 1)
    if kind < 64 then unknown_if_finished = unknown end -- types are sorted, so those with bit 0x40 come last
  end
  at, before = after, kind
end

-- Replaces a record that is missing, or due for compaction, by its compact tombstone, expanded into a record:
-- `tombstoneRecord` in store/format/tombstone.ts.
-- Reads    now_ms, record_key, stream_key
-- Changes  bucket, bytes, field
if not bytes or (#bytes >= HEADER_BYTES and byte(bytes, 2) == SUCCEEDED and byte(bytes, 4) == COMPACTION_PENDING
  and unpack('>I6', bytes, $DEADLINE_OFFSET + 1) <= now_ms) then
  -- @include record/bucket.lua
  local value = call('HGET', bucket, field)
  if value and #value ~= 24 and #value ~= 40 then
    bytes = '' -- damaged
  elseif value then
    local expiry, marks, last, finished_at, count = unpack('>I6BI7I6I4', value)
    -- A hashed fingerprint is a section with an empty algorithm.
    local hashed = #value == 40 and '\0' .. sub(value, 25) or ''
    bytes = pack(HEADER, 1, SUCCEEDED, band(marks, 225), COMPACT + band(marks, 12), count, last, finished_at,
      finished_at, expiry, finished_at, finished_at, 0, 0, 0, #hashed, 0, 0, 0, 0, 0, 0, 0) .. hashed
  end
end

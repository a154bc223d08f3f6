-- Where the compact tombstone of a record is stored: `ShardKeys.bucket` in keys.ts.
-- `field` becomes the 24 bytes of the record's id.
-- Reads    record_key, stream_key
-- Changes  bucket, field
if not bucket then
  -- @include record/slot.lua
  local id = { byte(record_key, 10, 41) }
  for n = 0, 3 do
    local bits = 0
    for at = 8 * n + 1, 8 * n + 8 do bits = bits * 64 + sextet(id[at]) end
    id[n + 1] = bits
  end
  bucket = format('%st%04d%03d', sub(record_key, 1, 8), slot, id[4] % 512)
  field = pack('>I6I6I6I6', id[1], id[2], id[3], id[4])
end

-- Stores the compact tombstone of a record that is about to succeed: `packTombstone` in store/format/tombstone.ts.
-- `compacts` becomes false if Redis rejected a command, so that the full record has to stay.
-- Reads    at_fingerprint, attempts, bytes, maybe, n_fingerprint, now, now_ms, record_key, record_until, result,
--          shard_key, stream_key, sweep_after, text_of, token, tombstone
-- Changes  bucket, compacts, field, has_tombstones
compacts = pcall(function()
  -- @include record/bucket.lua
  local ttl = call('PTTL', bucket)
  local sample = (ttl ~= -2 or not has_tombstones) and call('HRANDFIELD', bucket, '8', 'WITHVALUES') or {}
  if not has_tombstones then
    -- From now on every call needs these two commands, so check the ACL first. The field '' never exists.
    call('HGET', bucket, '')
    call('HDEL', bucket, '')
    call('SET', shard_key('compact'), '1')
    has_tombstones = true
  end
  local marks = maybe
  if result ~= '' then
    -- The section has the body's size, a digest if flagged, the content type, the reference and the metadata.
    local size, has_digest = unpack('>I4B', result)
    local n_type, at = unpack('>I2', result, 6 + 32 * has_digest)
    local n_reference, after = unpack('>I2', result, at + n_type)
    marks = bor(marks, 4, size > 0 and 8 or 0, unpack('>I2', result, after + n_reference) > 0 and 32 or 0,
      n_reference > 0 and 64 or 0, n_type > 0 and 128 or 0)
  end
  -- @include record/hash-fingerprint.lua
  local hashed = n_fingerprint > 0 and hash_of(sub(bytes, at_fingerprint, at_fingerprint + n_fingerprint - 1)) or ''
  local expired = {}
  for n = 2, #sample, 2 do
    local other, value = sample[n - 1], sample[n]
    if other ~= field and #value >= 6 and unpack('>I6', value) <= now_ms then expired[#expired + 1] = other end
  end
  -- Add before pruning: a bucket that became empty would lose its expiry.
  call('HSET', bucket, field, pack('>I6BI7I6I4', record_until, marks, token, now, attempts) .. hashed)
  if #expired > 0 then call('HDEL', bucket, spread(expired)) end
  -- PTTL and this script read the clock at different moments, so the bucket outlives its last field by a second or
  -- more. A new expiry adds an eighth of the retention, which spares most later writes this command.
  local needed = record_until + sweep_after + 1000
  if ttl < 0 or now_ms + ttl < needed then
    call('PEXPIREAT', bucket, text_of(needed + (tombstone - tombstone % 8) / 8))
  end
end)

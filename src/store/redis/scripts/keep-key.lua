--[[
keep-key: postpones the expiry of a finished record.
ARGV[1]  how long it must last from now, ms
Returns  {"kept"} | {"skipped"}
Writes   the expiry of the record and of its compact tombstone, on "kept"; nothing otherwise
]]
-- @include lib/record.lua
if damaged then return { 'damaged' } end
local record_until = now + tonumber(ARGV[1])
if not present or (state ~= SUCCEEDED and state ~= FAILED) or expires_at >= record_until then return { 'skipped' } end
local expiry = pack('>I6', record_until)
local tombstone = false
if ended_by ~= 0 then
  -- @include record/bucket.lua
  tombstone = call('HGET', bucket, field)
end
-- The bucket may still have the tombstone of an earlier record.
tombstone = tombstone and unpack('>I7', tombstone, 8) == token and tombstone
if tombstone then
  local needed = record_until + sweep_after + 1000
  if now_ms + call('PTTL', bucket) < needed then call('PEXPIREAT', bucket, text_of(needed)) end
  call('HSET', bucket, field, expiry .. sub(tombstone, 7))
else
  call('PEXPIREAT', record_key, text_of(record_until + sweep_after))
end
if not tombstone or ended_by == COMPACTION_PENDING then call('SETRANGE', record_key, '$EXPIRY_OFFSET', expiry) end
wrote = true
return { 'kept' }

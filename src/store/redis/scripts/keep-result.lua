--[[
keep-result: postpones the end of a result that has not expired, and of its key.
ARGV[1]  how long they must last from now, ms
Returns  {"kept"} | {"skipped"}
Writes   the expiry of the record and of its body, on "kept"; nothing otherwise
]]
-- @include lib/record.lua
if damaged then return { 'damaged' } end
local kept_until = now + tonumber(ARGV[1])
if (state ~= SUCCEEDED and state ~= FAILED) or deadline <= now or deadline >= kept_until then return { 'skipped' } end
local record_until = math.max(expires_at, kept_until)
-- A compact tombstone needs no change: it matters only after the result's end, and if it expires later.
local key_until = ended_by == COMPACTION_PENDING and kept_until or record_until
-- The keys' expiries come first. If Redis replays only those writes, the next call repeats this one.
call('PEXPIREAT', body_key_of(record_key), text_of(kept_until + sweep_after))
call('PEXPIREAT', record_key, text_of(key_until + sweep_after))
call('SETRANGE', record_key, '$DEADLINE_OFFSET', pack('>I6I6I6', kept_until, updated_at, record_until))
wrote = true
return { 'kept' }

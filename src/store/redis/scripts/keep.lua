--[[
keep: removes the expiry of an unresolved record.
Returns  {"kept"} | {"skipped"}
Writes   the record's expiry and its entry in the index, on "kept"; nothing otherwise
]]
-- @include lib/record.lua
if damaged then return { 'damaged' } end
if not present then return { 'skipped' } end
local is_unresolved = state == RUNNING or state == DEAD_LETTERED
  or (state == RETRYABLE and band(flags, MAYBE_EXECUTED) ~= 0)
if not is_unresolved then return { 'skipped' } end
local record_until = updated_at + $KEPT_LATER
-- The key's expiry comes first. If Redis replays only that write, the next census finds the record again.
call('PEXPIREAT', record_key, text_of(record_until + sweep_after))
call('SETRANGE', record_key, '$EXPIRY_OFFSET', pack('>I6', record_until))
-- @include lib/add-to-index.lua
return { 'kept' }

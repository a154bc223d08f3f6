--[[
erase: replaces a finished record by the same record without its result and errors, unless it has been replaced.
ARGV[1]  the erased record, packed; its number of duplicates is ignored
Returns  {"erased"} | {"changed"}
Writes   the record, and deletes its body, on "erased"; nothing otherwise
]]
-- @include lib/record.lua
if damaged then return { 'damaged' } end
local erased = ARGV[1]
local _, new_state, _, new_compaction, _, new_token = unpack(HEADER, erased)
if not present or state ~= new_state or token ~= new_token or ended_by ~= new_compaction then return { 'changed' } end
call('DEL', body_key_of(record_key))
if band(ended_by, COMPACT) == 0 then
  call('SET', record_key, sub(erased, 1, $DUPLICATES_OFFSET) .. pack('>I4', duplicates)
    .. sub(erased, $LENGTHS_OFFSET + 1), 'KEEPTTL')
elseif call('GET', record_key) ~= bytes then
  -- The tombstone came from its bucket. Redis may not have removed the full record yet.
  call('DEL', record_key)
end
wrote = true
return { 'erased' }

--[[
write: changes an index for operators, whose key is the call's key. Only an audit row counts as a write whose loss is
reported: sidecars add the other rows again.
ARGV[1]  "audit", "add" or "remove"
ARGV[2]  audit: the name of the index. add: the prefix of the rows to replace. remove: a row, as are all further ones
ARGV[3]  the row; for audit without its time
ARGV[4]  most rows of the index
ARGV[5]  add: changes nothing if a row to replace has this prefix. audit: the row's time, us; empty = now
ARGV[6]  add: 1 = even if Redis is out of memory
Returns  {"done"} | {"full"}
Writes   the index
]]
if ARGV[1] == 'audit' then
  local audit_name, audit_text, audit_max = ARGV[2], ARGV[3], ARGV[4]
  local now_us = tonumber(ARGV[5]) or now_us
  -- @include indexes/audit.lua
  if audit_fault then error(audit_fault) end
elseif ARGV[1] == 'remove' then
  for n = 2, #ARGV do call('ZREM', record_key, ARGV[n]) end
else
  local old = call('ZRANGE', record_key, '[' .. ARGV[2], '(' .. ARGV[2] .. '\255', 'BYLEX')
  local same = ARGV[5]
  for _, row in ipairs(old) do
    if sub(row, 1, #same) == same then return { 'done' } end
  end
  local last = format('%d', ARGV[4] - 1)
  if #old == 0 and #call('ZRANGE', record_key, last, last) > 0 then return { 'full' } end
  -- A full Redis allows ZREM, and checks its memory only at a script's first write. The row '' never exists.
  if ARGV[6] == '1' then call('ZREM', record_key, '') end
  call('ZADD', record_key, '0', ARGV[3])
  if #old > 0 then call('ZREM', record_key, spread(old)) end
end
return { 'done' }

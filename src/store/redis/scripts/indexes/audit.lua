-- Adds a row to the audit log, and drops the oldest rows over the limit. A failure is only reported in audit_fault,
-- because the action before it cannot be undone.
-- Needs audit_name: of the index, empty = none; audit_text: the row without its time; audit_max: most rows
-- Sets  audit_fault: nil, or the error reply
local audit_fault
if audit_name ~= '' then
  local audit_key = shard_key('index:' .. audit_name)
  local added = redis.pcall('ZADD', audit_key, '0', format('%016.0f', now_us) .. audit_text)
  if type(added) == 'table' then
    audit_fault = added
  else
    wrote = true
    local over = call('ZRANGE', audit_key, audit_max, format('%d', audit_max + 99), 'REV')
    if #over > 0 then call('ZREM', audit_key, spread(over)) end
  end
end

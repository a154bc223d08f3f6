--[[
permissions: tries the commands that only the inbox needs.
KEYS     a key that does not exist
Returns  the commands that the Redis user may not run
Writes   nothing
]]
local denied = {}
for _, command in ipairs({ { 'persist', KEYS[1] }, { 'zcard', KEYS[1] }, { 'zscore', KEYS[1], '' } }) do
  local reply = redis.pcall(unpack(command))
  local message = type(reply) == 'table' and reply.err or ''
  -- The wording depends on the version. Other errors, such as a full disk, are reported by the shard itself.
  if message:find("can't run this command") or message:find('no permissions') then denied[#denied + 1] = command[1] end
end
return denied

--[[
drop: removes a record from the index unless it is unfinished. Check and removal are one step, so that an attempt that
starts meanwhile keeps its entry.
KEYS[1]  record
KEYS[2]  index of the namespace's unfinished records
Returns  1 if it was removed, else 0
Writes   the index
]]
-- The state is the second byte of a packed record: 2 and 3 are finished, 6 is forgotten. A damaged record stays.
local state = string.byte(redis.call('GETRANGE', KEYS[1], $STATE_OFFSET, $STATE_OFFSET))
if state == nil or state == 2 or state == 3 or state == 6 then return redis.call('ZREM', KEYS[2], KEYS[1]) end
return 0

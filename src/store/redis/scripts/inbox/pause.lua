--[[
pause: pauses or resumes one queue.
KEYS     two for start.lua; the namespace's queues; the queue's pause; a copy's mark and changed keys
ARGV     two for start.lua; the queue's name in the namespace's queues; "1" to pause or "0" to resume
Returns  1 if that changed the queue, else 0
Writes   the pause. A paused queue is also listed, so that status and copies find it while it has no entries
]]
-- @include inbox/lib/start.lua
local queues_key, pause_key = KEYS[3], KEYS[4]
if call('EXISTS', pause_key) == tonumber(ARGV[4]) then return finish(0, true) end
if ARGV[4] == '0' then
  call('DEL', pause_key)
else
  -- A full Redis lets a script continue once it has run a write command, so a queue can still be paused.
  call('ZREM', queues_key, '')
  call('ZADD', queues_key, '0', ARGV[3])
  call('SET', pause_key, '1')
end
local key_prefix, changed_key = sub(KEYS[1], 1, -7), queues_key
if call('GET', key_prefix .. 'copying') then
  -- @include copy/note-change.lua
end
return finish(1, true)

--[[
barrier: writes the barrier key on a Redis that is out of memory. Redis lets a script continue once it has begun to
write, and DEL is always allowed. Unlike the allow-oom flag, this also works on Redis 6.2.
KEYS[1]  the barrier key
Returns  OK
Writes   the barrier key
]]
redis.call('DEL', KEYS[1])
return redis.call('SET', KEYS[1], '')

--[[
stream-status: reads a stream as of now; changes nothing.
Returns  {"known", now_ms, stream} | {"unknown"}
Writes   nothing
]]
if not bytes then return { 'unknown' } end
return { 'known', now_ms, bytes }

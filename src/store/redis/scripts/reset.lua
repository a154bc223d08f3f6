--[[
reset: sets a stream's last sequence, as an operator asks. A skip is a reset that leaves an unknown stream unknown.
ARGV[1]  last sequence that the operator saw, 8 bytes; empty = unknown stream, or before sequence 0
ARGV[2]  last sequence to set, 8 bytes
ARGV[3]  1 = an unknown stream becomes known, and a damaged one is replaced if ARGV[1] is empty; 2 = neither
ARGV[4]  epoch to set, 8 bytes; empty = unchanged
ARGV[5]  name of the audit index; empty = no audit row
ARGV[6]  the audit row without its time
ARGV[7]  most rows of that index
Returns  {"reset" | "conflict" | "not_found", last}: the stream's last sequence after the call, 8 bytes; empty before 0
Writes   the stream and the audit row, on "reset"; nothing otherwise
]]
stream_key = record_key
local now = now_ms
if bytes and ARGV[3] == '1' and ARGV[1] == '' and (#bytes < 94 or byte(bytes) ~= 1) then
  call('DEL', stream_key)
end
local ordering = pack('>BBI4I4I4I4I4I4I4I4', 1, 0, 0, 0, 0, 0, 0, 0, 0, 0)
-- @include lib/stream.lua
local last = last_h < 0 and '' or pack('>I4I4', last_h, last_l)
if not stream and ARGV[3] == '2' then return { 'not_found', last } end
if last ~= ARGV[1] then return { 'conflict', last } end
last_h, last_l = unpack('>I4I4', ARGV[2])
s_tie_h, s_tie_l, advanced_by = HALF_MAX, HALF_MAX, ''
if ARGV[4] ~= '' then s_epoch_h, s_epoch_l = unpack('>I4I4', ARGV[4]) end
if live then revoked = true else reserved = false end
-- @include lib/write-stream.lua
local audit_name, audit_text, audit_max = ARGV[5], ARGV[6], ARGV[7]
-- @include indexes/audit.lua
return { 'reset', ARGV[2] }

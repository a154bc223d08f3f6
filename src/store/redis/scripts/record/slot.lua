-- The slot of a record, from its stream's id or else its own: `slotOf` in domain/address.ts. In a cluster, a key's hash
-- tag does not tell it.
-- Reads    record_key, stream_key
-- Declares slot; sextet(byte): the value of a character of base64url
local function sextet(c) return c > 96 and c - 71 or c == 95 and 63 or c > 64 and c - 65 or c > 47 and c + 4 or 62 end
local slot
do
  local a, b, c = byte(stream_key or record_key, 10, 12)
  slot = sextet(a) % 4 * 1024 + sextet(b) * 16 + bit.rshift(sextet(c), 2)
end

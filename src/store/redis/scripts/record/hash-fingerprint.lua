-- The first 16 bytes of the SHA-1 of a fingerprint section: `hashedFingerprint` in domain/fingerprint.ts.
-- Declares hash_of(section)
local function hash_of(section)
  local hex = redis.sha1hex(section)
  return pack('>I4I4I4I4', tonumber(sub(hex, 1, 8), 16), tonumber(sub(hex, 9, 16), 16), tonumber(sub(hex, 17, 24), 16),
    tonumber(sub(hex, 25, 32), 16))
end

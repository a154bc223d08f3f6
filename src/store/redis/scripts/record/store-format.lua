-- Reads the store's format from the shard's stamp (format/stamps.ts). Returns 0 if the stamp is that of another table,
-- or of a newer format.
-- Needs header; ARGV[1], which begins with the table's stamp
-- Sets  store_format
local store_format = (byte(header, 16, 16) or 0) - byte(ARGV[1], 16)
store_format = store_format % 256 + 1
if #header ~= 24 or store_format > 2 or sub(header, 1, 15) ~= sub(ARGV[1], 1, 15) then return 0 end

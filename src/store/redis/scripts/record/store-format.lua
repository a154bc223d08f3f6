-- Reads the shard's header, whose stamp tells the store's format (shards/format/stamps.ts). Returns 0 if the stamp is
-- that of another table, or of a format above those that this sidecar serves, -1 if it is MOVED_STAMP of
-- shards/copy-mark.ts, and -3 if the format is below those. That can happen at any time, because another sidecar may
-- stamp a Redis that was flushed.
-- Needs header; ARGV[1]: the table's stamp, then a number of 8 bytes
-- Sets  header_token: the shard's last token; sent_number: that number
if #header ~= 24 then return 0 end
local stamp, stamp_end, header_token = unpack('>c15BI8', header)
local sent_stamp, sent_stamp_end, sent_number = unpack('>c15BI8', ARGV[1])
local store_format = (stamp_end - sent_stamp_end) % 256 + 1
if store_format > $FORMAT_MAX or stamp ~= sent_stamp then return stamp == 'copy: moved awa' and -1 or 0 end
if store_format < $FORMAT_MIN then return -3 end

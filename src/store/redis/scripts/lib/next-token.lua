-- The next token of the shard: the time in µs, above the shard's last one and above the record's own.
-- `token` is nil without a record.
-- Reads    last_token, now_us, token
-- Declares new_token
local new_token = now_us
if new_token <= last_token then new_token = last_token + 1 end
if token and new_token <= token then new_token = token + 1 end

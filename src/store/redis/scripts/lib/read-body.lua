-- Reads the separate body of a record that is about to be returned.
-- Reads    body_key_of, flags, record_key
-- Declares body         false = there is none, or its retention is over
local body = band(flags, BODY_APART) ~= 0 and call('GET', body_key_of(record_key))

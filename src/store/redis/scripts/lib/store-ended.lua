-- Stores the record of an attempt that ended without a result. Its id and its lease are dropped, all else stays.
-- `ended` has state, by, attempts, flags, expires_at, deadline (the end of the backoff, or 0) and error ('' =
-- unchanged).
-- Reads    at_attempt, at_checkpoint, at_error, at_fingerprint, at_result, attempt_trace, bytes, created_at,
--          duplicates, ended, history, instant, n_address, n_checkpoint, n_fingerprint, n_ordering, n_owner, n_trace,
--          now, now_ms, record_key, retention_for, slot_entry, sweep_after, text_of, token, unknown
-- Changes  index_entries
-- Declares record
local last_error = ended.error
if last_error == '' then last_error = sub(bytes, at_error, at_checkpoint - 1) end
-- @include record/pack-extensions.lua
local record = pack(HEADER, new_version, ended.state, ended.flags, ended.by, ended.attempts, token,
  ended.deadline, now, ended.expires_at, created_at, 0, 0, retention_for, duplicates, n_fingerprint, n_trace,
  n_address, n_ordering, n_owner, 0, #last_error, n_checkpoint)
  .. block .. sub(bytes, at_fingerprint, at_attempt - 1) .. last_error
  .. sub(bytes, at_checkpoint, at_result - 1)
call('SET', record_key, record, 'PXAT', text_of(ended.expires_at + sweep_after))
-- @include lib/add-to-index.lua

-- Stores the record of an attempt that ended without a result. Its id and its lease are dropped, all else stays.
-- Needs the locals of record.lua, record_key, and
--       ended        state, by, attempts, flags, expires_at; deadline: end of the back-off, or 0; error: '' = unchanged
-- Sets  record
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

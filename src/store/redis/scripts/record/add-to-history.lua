-- Adds the record's attempt to its history if that is still open: the twin of `withEnded` in domain/history.ts.
-- `failure` is the error of a retryable attempt, or nil for an attempt that has lapsed.
-- Reads    at_address, at_attempt, at_owner, attempt_trace, attempts, bytes, deadline, failure, mark, n_trace, now,
--          state, token
-- Changes  history
if state == RUNNING then
  local function truncated(text, limit)
    if #text <= limit then return text end
    while limit > 0 and band(byte(text, limit + 1), 192) == 128 do limit = limit - 1 end -- not inside a character
    return sub(text, 1, limit)
  end
  local trace = attempt_trace or sub(bytes, at_address - n_trace, at_address - 1)
  local owner, reason = truncated(sub(bytes, at_owner, at_attempt - 1), 64), truncated(failure or '', 128)
  local starts, at = {}, 1
  while at <= #history do
    local a, b, c = byte(history, at + 25, at + 27)
    if not c then return { 'damaged' } end
    starts[#starts + 1], at = at, at + 28 + a + b + c
  end
  history = sub(history, starts[#starts - 6] or 1)
    .. pack('>I4I8I6I6BBBB', attempts, token, mark, failure and now or deadline, failure and 1 or 2, #trace, #owner,
      #reason)
    .. trace .. owner .. reason
end

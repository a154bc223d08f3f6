-- Claims are odd times in µs, and the due times of retries are even. inbox/queue.ts has the same rules.
-- Needs lib/head.lua
-- Sets  CLAIM_US
--       hurry(due_key, entry)  makes an entry that is backing off due now, and returns whether it did
local CLAIM_US = 10000000
local function hurry(due_key, entry)
  local score = tonumber(call('ZSCORE', due_key, entry)) or 0
  -- A claim that ends later than any new one would is from before the clock stepped back.
  if score <= now_us or (score % 2 == 1 and score <= now_us + CLAIM_US + 1000) then return false end
  call('ZADD', due_key, untried_score(entry), entry)
  return true
end

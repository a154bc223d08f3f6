-- Whether the shard may have lost an attempt that it does not know: the end of `wasLost` in domain/complete.ts. Hardly
-- any call comes here, so this is the only place where the list of losses is read.
-- batch.lua describes `shard_state`.
-- Reads    bytes, caller_token, shard_key, shard_state
-- Declares lost
local lost = not bytes and byte(shard_state, 25) == 1
local losses = call('GET', shard_key('losses')) or ''
for from, to in string.gmatch(losses, '"from":(%d+),"to":(%d+)') do
  lost = lost or (caller_token >= tonumber(from) and caller_token <= tonumber(to))
end

-- While `onceward copy` reads the shard, records a key that the script may change. If that fails, the copy's mark is
-- removed, so that the copy starts again and no call fails.
-- Needs changed_key, now_us; key_prefix: of the shard's `onceward:` keys
if type(redis.pcall('ZADD', key_prefix .. 'changed', format('%d', now_us), changed_key)) == 'table' then
  call('DEL', key_prefix .. 'copying')
end

-- While `onceward copy` reads the shard, records a key that the script may change. If that fails, the copy's mark is
-- removed, so that the copy starts again and no call fails.
-- `key_prefix` is that of the shard's `onceward:` keys.
-- Reads    changed_key, key_prefix, now_us
if type(redis.pcall('ZADD', key_prefix .. 'changed', format('%d', now_us), changed_key)) == 'table' then
  call('DEL', key_prefix .. 'copying')
end

-- Adds an unfinished record to its index, in case the entry was lost.
-- Reads    created_at, instant, now_ms, record_key
-- Changes  index_entries
local score = created_at == now_ms and instant or format('%d', created_at)
index_entries[#index_entries + 1], index_entries[#index_entries + 2] = score, record_key

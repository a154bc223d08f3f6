-- Ends the script if the node has lost its data, or was restarted, since it was last allowed to vote.
-- The marker is a stored value that changes in both cases.
-- Needs KEYS[1], ARGV[1]
if redis.call('GET', KEYS[1]) ~= ARGV[1] then return { 'marker_changed' } end

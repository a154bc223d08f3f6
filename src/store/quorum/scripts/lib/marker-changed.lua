-- Ends the script if the node's marker (marker.ts) is not the one with which it was last allowed to vote. Then the node
-- has lost its data, or another sidecar has replaced the marker, as it does after a restart.
-- Needs KEYS[1], ARGV[1]
if redis.call('GET', KEYS[1]) ~= ARGV[1] then return { 'marker_changed' } end

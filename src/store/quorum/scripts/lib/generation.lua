-- Reads the generation in the marker: it changes only when the node loses data, and is stored with each last token.
-- Needs ARGV[1]
-- Sets  generation
local generation = string.match(ARGV[1], '^%w+:%w+:%x+:([%w_-]+):') or ''

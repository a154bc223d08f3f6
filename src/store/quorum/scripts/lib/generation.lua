-- Reads the generation from the node's marker: an id that changes only when the node loses data. It is stored
-- with each last token.
-- Needs ARGV[1]
-- Sets  generation
local generation = string.match(ARGV[1], '^%w+:%w+:%x+:([%w_-]+):') or ''

-- Begins every script.

local call = redis.call

-- When its memory is full, Redis refuses a script only at its first write, and never refuses a deletion.
-- Consumers must go on then, because they free the memory.
local function ignore_memory_limit(hash)
  call('HDEL', hash, '')
end

-- Begins every script.

local call = redis.call

local MAX_WAIT = 5000 -- milliseconds between two fetches of an idle consumer

-- In milliseconds, rounded down.
local function server_time()
  local time = call('TIME')
  return time[1] * 1000 + math.floor(time[2] / 1000)
end

-- When its memory is full, Redis refuses a script only at its first write, and never refuses a deletion.
-- Consumers must go on then, because they free the memory.
local function ignore_memory_limit(hash)
  call('HDEL', hash, '')
end

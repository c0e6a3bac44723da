-- Returns nil for a missing queue, or: ready, unacknowledged and delayed messages, 1 if it has an active consumer.

local stored = call('HMGET', meta, 'id', 'active', 'active_until')
if stored[1] ~= queue_id then return false end

local function not_due(set)
  return call('ZCOUNT', set, now + 1, '+inf')
end

local held, waiting = not_due(leased), not_due(retrying) + not_due(delayed)
local ready = stream_lengths() + call('ZCARD', delayed) - held - waiting
return {math.max(ready, 0), held, waiting, stored[2] and tonumber(stored[3]) > now and 1 or 0}

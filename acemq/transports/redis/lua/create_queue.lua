-- Lets a declared queue take messages. It keeps those that are there. ARGV: …, "create", or "check" to write nothing.
-- Returns "present", "created", or "deleted" if the queue with this id is being deleted.

local TYPES = {'hash', 'zset', 'hash', 'zset', 'zset', 'hash', 'hash', 'zset', 'hash', 'list', 'list'}

for index, key in ipairs(KEYS) do
  local found = call('TYPE', key).ok
  if found ~= 'none' and found ~= (TYPES[index] or 'stream') then
    return redis.error_reply('WRONGTYPE ' .. key .. ' is a ' .. found)
  end
end
local stored = call('HMGET', meta, 'id', 'deleted')
if not stored[1] and not stored[2] and call('EXISTS', meta) == 1 then
  return redis.error_reply('WRONGTYPE ' .. meta .. ' has unknown fields')
end
if stored[1] == queue_id or ARGV[3] == 'check' then return 'present' end
if stored[2] == queue_id then return 'deleted' end

ignore_memory_limit(meta)
call('HSET', meta, 'id', queue_id)
-- If only this hash was lost, new delayed messages must not take the numbers of old ones.
call('HSETNX', meta, 'delayed', ('%.0f'):format(now * 1000))
call('PERSIST', meta)
call('DEL', wake_ups)
return 'created'

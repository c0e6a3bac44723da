-- Adds messages to a queue.
-- KEYS: `RedisQueue.publish_keys`, then the topology if a version is to be checked.
-- ARGV: queue id, levels, max_length or 0, ttl or 0, then for each message: topology version, options, headers,
-- properties, body.
-- The version is empty if it need not be checked. Options are empty, or "{priority} {delay} {lifetime or -1}".
-- Returns nil for a missing queue, or the messages that were not added: {index from 0, "outdated" or "full"}.

local LARGE_BYTES = 32768
local FIRST_STREAM = 5

local meta, delayed, delayed_entries, wake_ups = unpack(KEYS, 1, 4)
local queue_id, levels, max_length, ttl = ARGV[1], tonumber(ARGV[2]), tonumber(ARGV[3]), tonumber(ARGV[4])
local topology = KEYS[FIRST_STREAM + levels]

local stored_id, stored_largest = unpack(call('HMGET', meta, 'id', 'largest'))
if stored_id ~= queue_id then return false end

-- Reading each key first fails on a key of another type while nothing is written.
-- One message without options needs only the wake-ups and the stream of its first write.
local is_woken = call('LLEN', wake_ups) > 0
local is_one_plain_message = #ARGV == 9 and ARGV[6] == ''
local length = 0
if max_length > 0 or stored_largest or not is_one_plain_message then
  length = math.max(call('ZCARD', delayed), call('HLEN', delayed_entries))
  for level = 0, levels - 1 do length = length + call('XLEN', KEYS[FIRST_STREAM + level]) end
end
local now = (ttl > 0 or not is_one_plain_message) and server_time()
local current_version = topology and call('HGET', topology, 'version')
local largest = length > 0 and tonumber(stored_largest) or LARGE_BYTES -- since the queue was last empty
local refused, wakes = {}, false

for at = 5, #ARGV, 5 do
  local version, options, headers, properties, body = unpack(ARGV, at, at + 4)
  if version ~= '' and version ~= current_version then
    table.insert(refused, {at / 5 - 1, 'outdated'})
  elseif max_length > 0 and length >= max_length then
    table.insert(refused, {at / 5 - 1, 'full'})
  else
    local level, delay, lifetime = 0, 0, -1
    if options ~= '' then
      level, delay, lifetime = options:match('(%S+) (%S+) (%S+)')
      level, delay, lifetime = math.min(level, levels - 1), tonumber(delay), tonumber(lifetime)
    end
    if ttl > 0 and (lifetime < 0 or delay + ttl < lifetime) then lifetime = delay + ttl end
    local expires = lifetime < 0 and '0' or ('%.0f'):format(now + 1 + lifetime)
    if delay == 0 then
      call('XADD', KEYS[FIRST_STREAM + level], '*', 'e', expires, 'h', headers, 'p', properties, 'b', body)
    else
      local number = ('%016.0f'):format(call('HINCRBY', meta, 'delayed', 1))
      call('HSET', delayed_entries, number, cmsgpack.pack(level, expires, headers, properties, body))
      call('ZADD', delayed, now + 1 + delay, number) -- `now` is rounded down
    end
    if #body + #headers > largest then
      largest = #body + #headers
      call('HSET', meta, 'largest', largest)
    end
    length, wakes = length + 1, wakes or delay <= MAX_WAIT
  end
end
if stored_largest and largest == LARGE_BYTES then call('HDEL', meta, 'largest') end
if wakes and not is_woken then call('RPUSH', wake_ups, '1') end
return refused

-- Adds messages to a queue.
-- ARGV: …, max_length or 0, ttl or 0, then for each message: topology version, options, headers, properties, body.
-- The version is empty if it need not be checked. Options are empty, or "{priority} {delay} {lifetime or -1}".
-- Returns nil for a missing queue, or the messages that were not added: {index from 0, "outdated" or "full"}.

local LARGE_BYTES = 32768

local stored = call('HMGET', meta, 'id', 'largest')
if stored[1] ~= queue_id then return false end

-- Reading each key first fails on a key of another type while nothing is written.
local is_woken = call('LLEN', wake_ups) > 0

-- One small message without version, options or limits needs no further reads.
if #ARGV == 9 and not stored[2] and #ARGV[7] + #ARGV[9] <= LARGE_BYTES
    and ARGV[3] == '0' and ARGV[4] == '0' and ARGV[5] == '' and ARGV[6] == '' then
  call('XADD', stream(0), '*', 'e', '0', 'h', ARGV[7], 'p', ARGV[8], 'b', ARGV[9])
  if not is_woken then call('RPUSH', wake_ups, '1') end
  return {}
end

local length = stream_lengths() + math.max(call('ZCARD', delayed), call('HLEN', delayed_entries))
local version = extra_key and call('HGET', extra_key, 'version')
local max_length, ttl = tonumber(ARGV[3]), tonumber(ARGV[4])
local largest = length > 0 and tonumber(stored[2]) or LARGE_BYTES -- since the queue was last empty
local refused, wakes = {}, false

local function add(options, headers, properties, body)
  local level, delay, lifetime = 0, 0, -1
  if options ~= '' then
    level, delay, lifetime = options:match('(%S+) (%S+) (%S+)')
    level, delay, lifetime = math.min(level, levels - 1), tonumber(delay), tonumber(lifetime)
  end
  if ttl > 0 and (lifetime < 0 or delay + ttl < lifetime) then lifetime = delay + ttl end
  local expires = lifetime < 0 and '0' or ('%.0f'):format(now + 1 + lifetime)
  if delay == 0 then
    call('XADD', stream(level), '*', 'e', expires, 'h', headers, 'p', properties, 'b', body)
  else
    local number = ('%016.0f'):format(call('HINCRBY', meta, 'delayed', 1))
    call('HSET', delayed_entries, number, cmsgpack.pack(level, expires, headers, properties, body))
    call('ZADD', delayed, now + 1 + delay, number) -- `now` is rounded down
  end
  if #body + #headers > largest then
    largest = #body + #headers
    call('HSET', meta, 'largest', largest)
  end
  wakes = wakes or delay <= MAX_WAIT
end

for at = 5, #ARGV, 5 do
  if ARGV[at] ~= '' and ARGV[at] ~= version then
    table.insert(refused, {at / 5 - 1, 'outdated'})
  elseif max_length > 0 and length >= max_length then
    table.insert(refused, {at / 5 - 1, 'full'})
  else
    add(unpack(ARGV, at + 1, at + 4))
    length = length + 1
  end
end
if stored[2] and largest == LARGE_BYTES then call('HDEL', meta, 'largest') end
if wakes and not is_woken then call('RPUSH', wake_ups, '1') end
return refused

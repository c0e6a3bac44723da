-- Changes one idempotency claim. ARGV: verb, duration in ms, and the fingerprint (claim) or the fencing token (others).

-- An unconfirmed claim outlives its lease by this time. A late handler can still confirm it, unless it was taken over.
local KEEP_UNCONFIRMED_MS = 3600 * 1000

local key, verb, duration = KEYS[1], ARGV[1], tonumber(ARGV[2])
local time = redis.call('TIME')
local microseconds = time[1] * 1000000 + time[2]
local now = math.floor(microseconds / 1000)
local state, token, ends, fingerprint = unpack(redis.call('HMGET', key, 'state', 'token', 'ends', 'fingerprint'))
if not (tonumber(token) and tonumber(ends)) and redis.call('HLEN', key) > 0 then
  return redis.error_reply('WRONGTYPE a hash holds no idempotency claim')
end

local function digits(number)
  return string.format('%.0f', number)
end

if verb == 'claim' then
  if state and state ~= 'released' and tonumber(ends) > now then
    if ARGV[3] ~= '' and fingerprint ~= '' and ARGV[3] ~= fingerprint then
      return 'conflict'
    end
    return state
  end
  -- Taken from the clock, tokens also grow after the key has expired or a failover has lost it.
  token = math.max(microseconds, (token or 0) + 1)
  redis.call('HSET', key, 'state', 'claimed', 'token', digits(token), 'ends', digits(now + duration), 'fingerprint', ARGV[3])
  redis.call('PEXPIRE', key, digits(duration + KEEP_UNCONFIRMED_MS))
  return token
end

if state ~= 'claimed' or token ~= ARGV[3] then
  return 0
end
-- Redis checks its memory limit only at a script's first write, and permits PEXPIRE. So running handlers can finish.
redis.call('PEXPIRE', key, digits(duration + KEEP_UNCONFIRMED_MS))
local states = {renew = 'claimed', confirm = 'confirmed', release = 'released'}
redis.call('HSET', key, 'state', states[verb], 'ends', digits(now + duration))
if verb == 'confirm' then
  redis.call('PEXPIRE', key, ARGV[2])
end
return 1

-- Changes one idempotency claim. ARGV: verb, duration in ms, and the fingerprint (claim) or the fencing token (others).
-- Last comes the id of the attempt (claim), or 1 if the call is repeated after a lost reply (others).

-- An unconfirmed claim outlives its lease by this time. A late handler can still confirm it, unless it was taken over.
local KEEP_UNCONFIRMED_MS = 3600 * 1000
local HASH_BYTES, NOTE_KIND_BYTES = 32, 4

local key, verb, duration = KEYS[1], ARGV[1], tonumber(ARGV[2])
local time = redis.call('TIME')
local microseconds = time[1] * 1000000 + time[2]
local now = math.floor(microseconds / 1000)
local state, token, ends, fingerprint, attempt =
  unpack(redis.call('HMGET', key, 'state', 'token', 'ends', 'fingerprint', 'attempt'))
if not (tonumber(token) and tonumber(ends)) and redis.call('HLEN', key) > 0 then
  return redis.error_reply('WRONGTYPE a hash holds no idempotency claim')
end

local function digits(number)
  return string.format('%.0f', number)
end

-- The rule of `is_conflict` in claim_fingerprints.py. A program's fingerprint is a hash, and a note is shorter.
local function is_conflict(given, known)
  if given == '' or not known or known == '' or given == known then
    return false
  end
  if #given ~= HASH_BYTES or #known ~= HASH_BYTES then
    return state == 'confirmed' and string.sub(given, 1, NOTE_KIND_BYTES) == string.sub(known, 1, NOTE_KIND_BYTES)
  end
  return true
end

if verb == 'claim' then
  -- With the token in it, the id ends with its claim, also if a release that knows no ids takes the claim over.
  local is_repeated = token and attempt == ARGV[4] .. token
  if is_repeated and state ~= 'claimed' then
    return state -- a copy that the network has delayed
  end
  if state and state ~= 'released' and tonumber(ends) > now then
    if is_conflict(ARGV[3], fingerprint) then
      return 'conflict'
    elseif not is_repeated then
      return state
    end
  end
  -- Taken from the clock, tokens also grow after the key has expired or a failover has lost it.
  token = is_repeated and token or digits(math.max(microseconds, (token or 0) + 1))
  redis.call('HSET', key, 'state', 'claimed', 'token', token, 'ends', digits(now + duration), 'fingerprint', ARGV[3],
    'attempt', ARGV[4] .. token)
  redis.call('PEXPIRE', key, digits(duration + KEEP_UNCONFIRMED_MS))
  return tonumber(token)
end

local states = {renew = 'claimed', confirm = 'confirmed', release = 'released'}
if state ~= 'claimed' or token ~= ARGV[3] then
  return ARGV[4] and token == ARGV[3] and state == states[verb] and 1 or 0
end
-- Redis checks its memory limit only at a script's first write, and permits PEXPIRE. So running handlers can finish.
redis.call('PEXPIRE', key, digits(duration + KEEP_UNCONFIRMED_MS))
attempt = verb ~= 'confirm' and attempt or '' -- a confirmed claim is kept for long
redis.call('HSET', key, 'state', states[verb], 'ends', digits(now + duration), 'attempt', attempt)
if verb == 'confirm' then
  redis.call('PEXPIRE', key, ARGV[2])
end
return 1

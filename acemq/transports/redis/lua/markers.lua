-- Functions of the scripts for a client's marker. No key with a lifetime matters here, as Redis may evict those.
-- KEYS: the declarations, the markers, their times of renewal.
-- ARGV: the client, …

local declarations, markers, renewals = unpack(KEYS)
local client = ARGV[1]

local MARKER_SECONDS = 7 * 24 * 3600 -- after the last renewal
local MAX_REMOVALS = 100

local function marker()
  return tonumber(call('HGET', markers, client)) or 0
end

local function renew_marker()
  local now = server_time()
  call('ZADD', renewals, now, client)
  local old = call('ZRANGEBYSCORE', renewals, '-inf', now - MARKER_SECONDS * 1000, 'LIMIT', 0, MAX_REMOVALS)
  if #old > 0 then
    call('ZREM', renewals, unpack(old))
    call('HDEL', markers, unpack(old))
  end
end

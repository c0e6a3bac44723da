-- Settles messages and renews leases, each only if the fetch that delivered it still holds it.
-- Fetch ids are compared, because a failover can set the counter of fencing tokens back.
-- ARGV: …, then for each message: member, fetch id, action.
-- Actions: "" removes; "requeue {delay} {headers or nothing}"; "undo 0 " also takes back the count; "renew {lease} ".
-- Returns the stale changes as {index from 0, 1 if it looks done}, and the number of messages deleted by others.

check_types()
ignore_memory_limit(meta)
local members, removed, stale, wakes = {}, {}, {}, false
for at = 3, #ARGV, 3 do table.insert(members, ARGV[at]) end

local function change(member, action)
  local verb, length, headers = action:match('^(%a+) (%d+) (.*)$')
  length = tonumber(length)
  wakes = wakes or length <= MAX_WAIT
  if verb == 'renew' then
    call('ZADD', leased, now + length + LEASE_MARGIN, member)
    call('ZREM', returned, padded(member))
    return
  end
  if headers ~= '' then call('HSET', rewritten, member, headers) end
  if verb == 'undo' then call('HINCRBY', counts, member, -1) end
  if length == 0 then
    put_back(member, leased)
  else
    call('ZADD', retrying, now + 1 + length, member)
    call('ZREM', leased, member)
    call('ZREM', returned, padded(member))
  end
  call('HDEL', holders, member)
end

-- Whether an earlier attempt without a reply may have made this change.
local function looks_done(member, action)
  if action ~= '' then return action:sub(1, 5) ~= 'renew' end
  local key, id = locate(member)
  return #call('XRANGE', key, id, id) == 0
end

for index, holder in ipairs(call('HMGET', holders, unpack(members))) do
  local member, fetch_id, action = unpack(ARGV, 3 * index, 3 * index + 2)
  if holder ~= fetch_id then
    table.insert(stale, {index - 1, looks_done(member, action) and 1 or 0})
  elseif action == '' then
    table.insert(removed, member)
  elseif call('HEXISTS', holders, member) == 1 then -- an earlier action of this call may have requeued it
    change(member, action)
  end
end
if wakes then wake(wake_ups) end
return {stale, remove(removed)}

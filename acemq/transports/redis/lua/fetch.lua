-- Leases ready messages to a consumer.
-- ARGV: …, purpose, most, lease, fetch id, lease of the exclusive queue or 0, then ids of fetches without a reply.
-- A fetch id is "{consumer}:{number}". Purposes: "consume"; "expired" takes only expired messages; "leave" gives up
-- the exclusive queue. The extra key exists if the consumer has withdrawn this fetch.
-- Returns nil for a missing queue, or the fields of `FetchReply`.

local MAX_BYTES = 16 * 1024 * 1024
local MIN_DELAYED_MOVES = 100
local LOWER_LEVEL_TURN = 10

local purpose, most, lease, fetch_id = ARGV[3], tonumber(ARGV[4]), tonumber(ARGV[5]), ARGV[6]
local exclusive_lease = tonumber(ARGV[7])
local stored = call('HMGET', meta, 'id', 'largest', 'active', 'active_until', 'active_fetch', 'term', 'cursor0',
  'watcher', 'watched')
if stored[1] ~= queue_id then return false end
if not extra_key then ignore_memory_limit(meta) end -- otherwise the next deletion does that

local is_withdrawn = extra_key and call('DEL', extra_key) == 1
if is_withdrawn then most = 0 end
local entries_per_read = math.ceil(MAX_BYTES / (stored[2] or 1))
local fresh, expired, taken, bytes, missing = {}, {}, 0, 0, 0

local function undo_unanswered_fetches()
  local is_unanswered = {}
  for at = 8, #ARGV do is_unanswered[ARGV[at]] = true end
  local all = call('HGETALL', holders)
  for at = 1, #all, 2 do
    if is_unanswered[all[at + 1]] then
      put_back(all[at], leased)
      call('HDEL', holders, all[at])
      call('HINCRBY', counts, all[at], -1)
    end
  end
end

-- Returns the number of this consumer's term as the active one, or 0 on standby.
local function hold_exclusive_queue()
  local consumer, number = fetch_id:match('^(.*):(%d+)$')
  local active, term = stored[3], tonumber(stored[6])
  if active ~= consumer then
    if active and tonumber(stored[4]) > now then return 0 end
    if purpose == 'leave' or is_withdrawn then
      wake(standby)
      return 0
    end
    -- The messages of a consumer that has vanished come first.
    for _, member in ipairs(active and call('HKEYS', holders) or {}) do
      put_back(member, leased)
      call('HDEL', holders, member)
    end
    term = call('HINCRBY', meta, 'term', 1)
  elseif purpose == 'leave' then
    call('HDEL', meta, 'active')
    wake(standby)
    return 0
  elseif tonumber(number) < tonumber(stored[5]) then
    return 0 -- it comes late, from a connection that the consumer has given up
  end
  call('HSET', meta, 'active', consumer, 'active_until', now + exclusive_lease, 'active_fetch', number)
  return term
end

local function first_score(set)
  return tonumber(call('ZRANGE', set, 0, 0, 'WITHSCORES')[2]) or math.huge
end

local function next_due()
  return math.min(first_score(leased), first_score(retrying), first_score(delayed))
end

local function make_due_messages_ready()
  for _, set in ipairs({leased, retrying}) do
    for _, member in ipairs(due_in(set, MAX_MOVES)) do put_back(member, set) end
  end
  local moved = 0
  for _, number in ipairs(due_in(delayed, math.max(most, MIN_DELAYED_MOVES))) do
    local packed = call('HGET', delayed_entries, number)
    if packed then
      local level, expires, headers, properties, body = cmsgpack.unpack(packed)
      call('XADD', stream(math.min(level, levels - 1)), '*', 'e', expires, 'h', headers, 'p', properties, 'b', body)
      moved = moved + #packed
    end
    call('HDEL', delayed_entries, number)
    call('ZREM', delayed, number)
    if moved >= MAX_BYTES then break end
  end
end

local function read(fields)
  if fields[1] == 'e' and fields[3] == 'h' and fields[5] == 'p' and fields[7] == 'b' then
    return fields[2], fields[4], fields[6], fields[8]
  end
  local named = {} -- another client has written it
  for at = 1, #fields, 2 do named[fields[at]] = fields[at + 1] end
  if not named.b then return '0', '{}', '', cjson.encode(named) end -- without properties it is parked
  return named.e or '0', named.h or '{}', named.p or '{}', named.b
end

local function has_room()
  return #fresh < most and #expired < MAX_MOVES and bytes < MAX_BYTES
end

local lease_end, owners = ('%.0f'):format(now + lease + LEASE_MARGIN), {}

-- Returns whether the message was taken.
local function take(member, fields, is_returned)
  local expires, headers, properties, body = read(fields)
  local is_expired = expires ~= '0' and (tonumber(expires) or math.huge) <= now
  if not has_room() or (purpose == 'expired' and not is_expired) then return false end
  local deliveries = 1
  if is_returned then
    headers = call('HGET', rewritten, member) or headers
    deliveries = 1 + call('HINCRBY', counts, member, 1)
  end
  table.insert(is_expired and expired or fresh, {member, deliveries, headers, properties, body})
  taken, bytes = taken + 1, bytes + #headers + #body
  owners[2 * taken - 1], owners[2 * taken] = member, fetch_id
  return true
end

local retaken, cursors = {}, {}

-- This and `take_unread` return whether the level may have more ready messages.
local function take_returned(level)
  local wanted = most - #fresh + 1
  local again = call('ZRANGEBYSCORE', returned, level, level, 'LIMIT', 0, wanted)
  for _, sorted in ipairs(again) do
    local member = unpadded(sorted)
    local key, id = locate(member)
    local entry = call('XRANGE', key, id, id)[1]
    if not entry then
      missing = missing + remove({member})
    elseif take(member, entry[2], true) then
      table.insert(retaken, sorted)
    else
      return true
    end
  end
  return #again == wanted
end

local function take_unread(level)
  local field, prefix = 'cursor' .. level, level .. ':'
  local cursor = level == 0 and stored[7] or call('HGET', meta, field)
  repeat
    local wanted = math.min(most - #fresh + 1, entries_per_read)
    local entries = unread(level, cursors[field] or cursor, wanted)
    for _, entry in ipairs(entries) do
      if not take(prefix .. entry[1], entry[2]) then return true end
      cursors[field] = entry[1]
    end
  until #entries < wanted
  return false
end

-- Some fetches begin at a lower level, each in turn, so that no level starves.
local function first_level()
  local turn = levels > 1 and most > 0 and call('HINCRBY', meta, 'fetches', 1) / LOWER_LEVEL_TURN
  if not turn or turn % 1 ~= 0 then return levels - 1 end
  local used = {}
  for level = 0, levels - 1 do
    if call('XLEN', stream(level)) > 0 then table.insert(used, level) end
  end
  return #used > 1 and used[(turn - 1) % (#used - 1) + 1] or levels - 1
end

-- One idle consumer, the watcher, ends its wait at the next due time. Returns whether that is another consumer.
-- The others still fetch after MAX_WAIT, which covers a watcher that has died.
local function is_watched_by_another(due, will_watch)
  local consumer, watcher = fetch_id:match('^(.*):'), stored[8]
  if watcher ~= consumer and tonumber(stored[9]) == tonumber(due) then return true end
  if will_watch then
    call('HSET', meta, 'watcher', consumer, 'watched', ('%.0f'):format(due))
  elseif watcher == consumer then
    call('HDEL', meta, 'watcher', 'watched')
  end
  return false
end

if #ARGV > 7 then undo_unanswered_fetches() end
local term = exclusive_lease > 0 and hold_exclusive_queue() or 0
if exclusive_lease > 0 and term == 0 then
  return {now, math.max(0, math.min((stored[4] or 0) - now, MAX_WAIT)), 0, 0, 0, {}, {}}
end

local is_woken = call('LLEN', wake_ups) > 0 -- fails on a key of another type while nothing is leased
local has_only_unread = call('EXISTS', leased, retrying, delayed, returned) == 0
if not has_only_unread then check_types() end -- otherwise nothing is written before the leases
local due = has_only_unread and math.huge or next_due()
if due <= now and most > 0 then
  make_due_messages_ready()
  due = next_due()
end

local has_more, fence, first = false, 0, first_level()
for step = 0, levels - 1 do
  local level = (first - step) % levels
  has_more = (not has_only_unread and take_returned(level)) or take_unread(level) or has_more
end
if taken > 0 then
  local scores = {} -- the last member first, because Redis searches a small sorted set from its start
  for at = 1, 2 * taken, 2 do scores[at], scores[at + 1] = lease_end, owners[2 * taken - at] end
  -- The leases come first: if a command fails, messages are delivered twice, and none is skipped.
  call('HSET', holders, unpack(owners))
  call('ZADD', leased, unpack(scores))
  if #retaken > 0 then call('ZREM', returned, unpack(retaken)) end
  for field, id in pairs(cursors) do call('HSET', meta, field, id) end
  fence = call('HINCRBY', meta, 'fence', taken) - taken + 1
  due = math.min(due, lease_end)
end

local wait = has_more and 0 or math.max(0, math.min(due - now, MAX_WAIT))
local is_idle = taken == 0 and most > 0
-- Only a fetch that has waited is sure to pass the watch on when its consumer leaves.
if wait < MAX_WAIT and exclusive_lease == 0 and is_watched_by_another(due, is_idle and extra_key) and wait > 0 then
  wait = MAX_WAIT
end
if wait == 0 or (wait < MAX_WAIT and not is_idle) then
  wake(wake_ups) -- this consumer may not come back in time
elseif taken > 0 and is_woken then
  call('DEL', wake_ups)
end
return {now, wait, term, fence, missing, fresh, expired}

-- Fast path of fetch.lua: a consumer that has waited finds one new message, and nothing else is due soon.
-- It comes before the functions, as Lua creates those anew in each run, which takes a quarter of such a fetch.
-- Either it has the effect and the result of fetch.lua, or a `break` leaves all to that script before any write.

repeat
  local purpose, most, lease, fetch_id, exclusive_lease, unanswered = unpack(ARGV, 3, 8)
  if not extra_key or purpose ~= 'consume' or most == '0' or exclusive_lease ~= '0' or unanswered then break end
  lease = lease + LEASE_MARGIN
  if levels > 1 or lease < MAX_WAIT then break end

  local id, largest, cursor = unpack(call('HMGET', meta, 'id', 'largest', 'cursor0'))
  if id ~= queue_id or largest or not cursor then break end
  local entry, another = unpack(call('XRANGE', first_stream, '(' .. cursor, '+', 'COUNT', '2'))
  if not entry or another then break end
  local e, expires, h, headers, p, properties, b, body = unpack(entry[2], 1, 8)
  if e ~= 'e' or h ~= 'h' or p ~= 'p' or b ~= 'b' or expires ~= '0' then break end

  if call('EXISTS', extra_key, wake_ups, returned, leased, retrying, delayed) > 0 then
    if call('EXISTS', extra_key, wake_ups, returned) > 0 then break end
    local due = math.huge
    for _, set in ipairs({leased, retrying, delayed}) do
      due = math.min(due, call('ZRANGE', set, '0', '0', 'WITHSCORES')[2] or due)
    end
    if due < now + MAX_WAIT then break end
  end

  local member = '0:' .. entry[1]
  ignore_memory_limit(meta)
  call('HSET', holders, member, fetch_id)
  call('ZADD', leased, ('%.0f'):format(now + lease), member)
  call('HSET', meta, 'cursor0', entry[1])
  return {now, MAX_WAIT, 0, call('HINCRBY', meta, 'fence', '1'), 0, {{member, 1, headers, properties, body}}, {}}
until true

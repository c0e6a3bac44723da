-- Functions of the scripts for one queue.

local function stream(level)
  return KEYS[12 + level]
end

local function locate(member)
  return stream(member:sub(1, 1)), member:sub(3)
end

local function stream_lengths()
  local total = 0
  for level = 0, levels - 1 do total = total + call('XLEN', stream(level)) end
  return total
end

-- Fails on a key of another type, so it comes before the first write.
local function check_types()
  for _, set in ipairs({leased, returned, retrying, delayed}) do call('ZCARD', set) end
  for _, hash in ipairs({holders, counts, rewritten, delayed_entries}) do call('HLEN', hash) end
  call('LLEN', wake_ups)
  stream_lengths()
end

local function due_in(set, most)
  return call('ZRANGEBYSCORE', set, '-inf', now, 'LIMIT', 0, most)
end

-- Wakes one consumer. That one wakes the next if it leaves messages behind.
local function wake(list)
  if call('LLEN', list) == 0 then call('RPUSH', list, 1) end
end

-- Members of `returned` have leading zeros, so that they sort in the order of the stream.
local function padded(member)
  local level, at, number = member:match('^(%d):(%d+)-(%d+)$')
  return level .. ':' .. ('0'):rep(20 - #at) .. at .. '-' .. ('0'):rep(20 - #number) .. number
end

local function unpadded(member)
  return (member:gsub('([:-])0*(%d)', '%1%2'))
end

-- Makes a message ready again, at its old position.
local function put_back(member, from)
  call('ZADD', returned, member:sub(1, 1), padded(member))
  call('ZREM', from, member)
end

-- Deletes messages. Returns how many of them another client had deleted from the stream.
local function remove(members)
  if #members == 0 then return 0 end
  local ids, missing = {}, #members
  for _, member in ipairs(members) do
    local key, id = locate(member)
    ids[key] = ids[key] or {}
    table.insert(ids[key], id)
  end
  for key, some in pairs(ids) do missing = missing - call('XDEL', key, unpack(some)) end
  if call('ZREM', leased, unpack(members)) < #members then
    for _, member in ipairs(members) do call('ZREM', returned, padded(member)) end
  end
  call('HDEL', holders, unpack(members))
  if call('EXISTS', counts, rewritten) > 0 then
    call('HDEL', counts, unpack(members))
    call('HDEL', rewritten, unpack(members))
  end
  return missing
end

-- Entries after the last one that was fetched.
local function unread(level, cursor, most)
  return call('XRANGE', stream(level), cursor and '(' .. cursor or '-', '+', 'COUNT', most)
end

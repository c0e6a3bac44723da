-- Records and indexes, the only two kinds of keys.
--
-- Redis does not roll back a script that fails. So a step only collects its changes, and `commit` writes them at the
-- end. That also turns the writes for a whole batch of jobs into a few commands.

local Records, Index, index
local LAST_BYTE, beginning_with
local foreign_key, plan_writes, commit

do
  local MAX_WORDS_PER_COMMAND = 4000 -- `unpack` fails at 8,000

  function foreign_key(key)
    error('WRONGTYPE ' .. key .. ' holds no record of a job store') -- Redis 6.2 cannot raise a table
  end

  -- A record is a string key `{kind}:{id}`. It holds a table as MessagePack, or a text.

  Records = {}
  Records.__index = Records

  local all_records = {}

  -- `options.defaults`: fields that are not stored while they have these values. `options.is_text`: not tables.
  function Records.of(kind, options)
    options = options or NONE
    local records = setmetatable({
      kind = kind,
      prefix = PREFIX .. kind .. ':',
      known = {},
      changed = {},
      is_text = options.is_text or false,
      metatable = options.defaults and { __index = options.defaults },
    }, Records)
    append(all_records, records)
    return records
  end

  function Records:remember(id, value)
    if value and not self.is_text then
      local _, record = pcall(unpack_record, value)
      value = record
      if type(value) ~= 'table' then
        foreign_key(self.prefix .. id)
      end
      setmetatable(value, self.metatable)
    end
    self.known[id] = value
    return value
  end

  -- Read many records with few commands, for later calls of `get`.
  function Records:load(ids)
    local prefix, known = self.prefix, self.known
    for before = 0, #ids - 1, MAX_WORDS_PER_COMMAND do
      local keys = {}
      for position = 1, min(#ids - before, MAX_WORDS_PER_COMMAND) do
        keys[position] = prefix .. ids[before + position]
      end
      local values = call('MGET', unpack(keys))
      for position = 1, #values do
        local id = ids[before + position]
        if known[id] == nil then
          self:remember(id, values[position])
        end
      end
    end
  end

  function Records:get(id)
    local record = self.known[id]
    if record == nil then
      record = self:remember(id, call('GET', self.prefix .. id))
    end
    return record or nil
  end

  -- Return those of the records that exist.
  function Records:get_all(ids)
    self:load(ids)
    local found = {}
    for _, id in ipairs(ids) do
      append(found, self:get(id))
    end
    return found
  end

  -- Store a record as it is at the end of the step. `nil` deletes it.
  function Records:put(id, record)
    self.known[id], self.changed[id] = record or false, true
    return record
  end

  -- Return a record for changing it, an empty one if there is none.
  function Records:edit(id)
    return self:put(id, self:get(id) or setmetatable({}, self.metatable))
  end

  -- An index is a sorted set of texts. All scores are 0, so the entries are in the order of their bytes.

  Index = {}
  Index.__index = Index

  index = lazy(function(name)
    return setmetatable({ key = PREFIX .. name, changes = {} }, Index)
  end)

  function Index:add(entry)
    self.changes[entry] = true
  end

  function Index:remove(entry)
    self.changes[entry] = false
  end

  function Index:delete()
    self.is_deleted = true
    self.changes = {}
  end

  -- `has` and `first` see the changes of this step. The other reads do not.

  function Index:has(entry)
    local change = self.changes[entry]
    if change == nil then
      return call('ZSCORE', self.key, entry) ~= false
    end
    return change
  end

  function Index:first()
    local first, removed = nil, 0
    for entry, is_added in pairs(self.changes) do
      if not is_added then
        removed = removed + 1
      elseif not first or entry < first then
        first = entry
      end
    end
    for _, entry in ipairs(self:slice(0, removed)) do
      if self.changes[entry] ~= false then
        return first and first < entry and first or entry
      end
    end
    return first
  end

  function Index:slice(first, last)
    return call('ZRANGE', self.key, first, last)
  end

  -- Return the positions of those entries that it lacks.
  function Index:find_missing(entries)
    local missing = {}
    for first = 1, #entries, MAX_WORDS_PER_COMMAND do
      local last = min(#entries, first + MAX_WORDS_PER_COMMAND - 1)
      for position, score in ipairs(call('ZMSCORE', self.key, unpack(entries, first, last))) do
        missing[#missing + 1] = not score and first + position - 1 or nil
      end
    end
    return missing
  end

  function Index:all()
    return self:slice(0, -1)
  end

  function Index:after(entry, most, before)
    return call('ZRANGE', self.key, '(' .. entry, before and '(' .. before or '+', 'BYLEX', 'LIMIT', '0', most)
  end

  -- Return the first entries whose time is not later than `time`.
  function Index:first_until(time, most)
    return call('ZRANGE', self.key, '-', '(' .. stamp[time + 1], 'BYLEX', 'LIMIT', 0, most)
  end

  -- Remove and return them.
  function Index:pop_until(time, most)
    local entries = self:first_until(time, most)
    for _, entry in ipairs(entries) do
      self:remove(entry)
    end
    return entries
  end

  -- A range includes `first` and excludes `before`. Either may be missing.
  local function bounds(range)
    return '[' .. (range.first or ''), range.before and '(' .. range.before or '+'
  end

  LAST_BYTE = '\255' -- no text in UTF-8 and no record begins with it

  function beginning_with(text)
    return { first = text, before = text .. LAST_BYTE }
  end

  function Index:descending(range, most)
    local lower, upper = bounds(range)
    return call('ZRANGE', self.key, upper, lower, 'BYLEX', 'REV', 'LIMIT', 0, most)
  end

  function Index:count(range)
    return call('ZLEXCOUNT', self.key, bounds(range))
  end

  -- A dated record is one that the retention deletes by its age. It knows its entries, which are deleted with it.

  function Records:by_time()
    return index['by-time:' .. self.kind]
  end

  -- `entries`: its entry in further indexes, by their names.
  function Records:put_dated(id, record, time, entries)
    self:delete_dated(id)
    record.entries = entries or {}
    record.entries['by-time:' .. self.kind] = stamp[time] .. id
    for name, entry in pairs(record.entries) do
      index[name]:add(entry)
    end
    return self:put(id, record)
  end

  function Records:delete_dated(id)
    local record = self:get(id)
    if record then
      for name, entry in pairs(record.entries or NONE) do
        index[name]:remove(entry)
      end
      self:put(id, nil)
    end
  end

  -- Writing

  local function plan_index(each, writes)
    local added, removed, adds, removes = {}, {}, 0, 0
    for entry, is_added in pairs(each.changes) do
      if is_added then
        added[adds + 1], added[adds + 2], adds = '0', entry, adds + 2
      else
        removed[removes + 1], removes = entry, removes + 1
      end
    end
    call('ZCARD', each.key) -- fails for a key of another type
    append(writes, { 'ZADD', each.key, added })
    append(writes, { 'ZREM', each.key, removed })
    return writes
  end

  function plan_writes()
    local values, count, deleted = {}, 0, {}
    local writes = { { 'MSET', false, values }, { 'UNLINK', false, deleted } }
    for _, records in ipairs(all_records) do
      local prefix, known, is_text = records.prefix, records.known, records.is_text
      for id in pairs(records.changed) do
        local record = known[id]
        if record then
          values[count + 1], values[count + 2], count = prefix .. id, is_text and record or pack(record), count + 2
        else
          append(deleted, prefix .. id)
        end
      end
    end
    for _, each in pairs(index) do
      if each.is_deleted then
        append(deleted, each.key)
      elseif next(each.changes) then
        plan_index(each, writes)
      end
    end
    return (count > 0 or #deleted > 0 or #writes > 2) and writes
  end

  -- Run the commands of a commit without effect, so that a missing right shows before the first change.
  -- Redis applies `maxmemory` only to the first write of a script, and never to UNLINK.
  local function check_writes(needs_memory)
    if needs_memory then
      call('ZADD', ABSENT_KEY, 'XX', '0', '')
    end
    call('UNLINK', ABSENT_KEY)
    call('ZADD', ABSENT_KEY, 'XX', '0', '')
    call('ZREM', ABSENT_KEY, '')
  end

  function commit(writes, needs_memory)
    check_writes(needs_memory)
    for _, write in ipairs(writes) do
      local command, key, words = unpack(write)
      for first = 1, #words, MAX_WORDS_PER_COMMAND do
        local last = min(#words, first + MAX_WORDS_PER_COMMAND - 1)
        if key then
          call(command, key, unpack(words, first, last))
        else
          call(command, unpack(words, first, last))
        end
      end
    end
  end

  -- Write the changes now, so that all reads see them. Only for repairs, which are right even if the step fails.
  function Index:flush()
    if next(self.changes) then
      commit(plan_index(self, {}))
      self.changes = {}
    end
  end
end

-- What all files share. They are joined to one script, and each call runs one function of `steps`.
--
-- Lua allows a script 200 local names at a time. So a file opens with the names that it exports to later files, and
-- keeps all others within `do ... end`. This file and `layout.lua` export all their names.
--
-- KEYS: the record of the store, and a key that never exists.
-- ARGV: the prefix of all keys, the channel, the step, its arguments as MessagePack, and in tests the time.
-- Times and durations are microseconds.

local PREFIX, CHANNEL, ABSENT_KEY = ARGV[1], ARGV[2], KEYS[2]
local SECOND, MINUTE = 1e6, 60e6
local ANY_QUEUE = ''
local NONE = {}
local BUILT_IN_TASKS = { ['acemq.wake'] = true, ['acemq.cancel'] = true } -- every worker runs them

local call, pack, unpack_record = redis.call, cmsgpack.pack, cmsgpack.unpack
local ipairs, pairs, type, setmetatable = ipairs, pairs, type, setmetatable
local min, max, sub = math.min, math.max, string.sub

local steps = {}
local Order = {} -- declared here, because the end of one job can end others

local now = tonumber(ARGV[5])
if not now then
  local time = call('TIME')
  now = time[1] * SECOND + time[2]
end

-- The queues whose workers are notified after the step.
local woken = {}

-- The jobs that this step has buried.
local deaths = {}

local refusal

-- Discard all changes of this step. The caller raises the error of this name.
local function refuse(name, details)
  refusal = { name, details }
end

local function append(list, value)
  list[#list + 1] = value
end

local function map(list, transform)
  local results = {}
  for position = 1, #list do
    results[position] = transform(list[position])
  end
  return results
end

local function set_of(list)
  local set = {}
  for _, value in ipairs(list) do
    set[value] = true
  end
  return set
end

local function keys_of(set)
  local list = {}
  for key in pairs(set) do
    append(list, key)
  end
  return list
end

local function earlier(time, other)
  return time and min(time, other) or other
end

-- Return a table that computes each value when it is first read.
local function lazy(compute)
  return setmetatable({}, {
    __index = function(values, key)
      local value = compute(key)
      values[key] = value
      return value
    end,
  })
end

-- A time as 16 digits, so that entries which begin with one are sorted by it.
local stamp = lazy(function(time)
  return string.format('%016d', max(0, min(time, 2 ^ 53)))
end)

local function time_of(entry)
  return tonumber(sub(entry, 1, 16))
end

local function after_time(entry)
  return sub(entry, 17)
end

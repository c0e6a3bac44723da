-- Rate limits. A window has the starts of one limit within its last period.

local MAX_OLD_STARTS_PER_STEP = 1000

local Window, windows = {}, {}
Window.__index = Window

-- `room`: how many more jobs may start now.
function Window.of(key, rate)
  if not windows[key] then
    local starts = index['starts:' .. key]
    local room = rate.starts - starts:count({ first = stamp[now - rate.per + 1] })
    windows[key] = setmetatable({ key = key, rate = rate, starts = starts, room = room, added = 0 }, Window)
  end
  return windows[key]
end

-- Return when a limit that is used up allows a start again.
function Window:next_start()
  if self.room > 0 then
    return nil
  end
  local back = self.rate.starts - self.added
  return (back == 0 and now or time_of(self.starts:slice(-back, -back)[1])) + self.rate.per
end

function Window:count_start()
  local record = Rates:edit(self.key)
  if self.added == 0 then
    index.rates:add(self.key)
    self.starts:pop_until(now - self.rate.per, MAX_OLD_STARTS_PER_STEP)
  end
  record.serial, record.per = record.serial + 1, self.rate.per
  self.starts:add(stamp[now] .. record.serial)
  self.room, self.added = self.room - 1, self.added + 1
  record.held_until = self:next_start() or record.held_until
end

local function windows_of(queue, limit_of_task)
  local found = {}
  append(found, queue.rate and Window.of('queue:' .. queue.name, queue.rate))
  append(found, limit_of_task and Window.of(limit_of_task.key, limit_of_task.rate))
  return found
end

local function have_room(limits)
  for position = 1, #limits do
    if limits[position].room <= 0 then
      return false
    end
  end
  return true
end

local function use_room(limits)
  for position = 1, #limits do
    limits[position].room = limits[position].room - 1
  end
end

-- Return a due time, or the end of the last hold by a rate limit if that is later.
local function runnable_from(queue, task, due_at)
  local of_queue, of_task = Rates:get('queue:' .. queue) or NONE, Rates:get('task:' .. task) or NONE
  return max(due_at, of_queue.held_until or 0, of_task.held_until or 0)
end

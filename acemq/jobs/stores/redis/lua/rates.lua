-- Rate limits. A window has the starts of one limit within its last period.

local windows, group_windows, keep_group, reset_group, hold_of, count_held_groups, runnable_from

do
  local MAX_OLD_STARTS_PER_STEP = 1000
  local LONGEST_EXCESS, ENDED_HOLD_KEPT = 24 * 60 * MINUTE, 60 * MINUTE -- as in `acemq.jobs.values.limits`

  local Window = {}
  Window.__index = Window

  local function serial_of(entry)
    return tonumber(after_time(entry))
  end

  -- `stored`: the serial that the starts had reached before this step, whose own starts no read sees.
  local function new_window(records, id, name)
    local stored = (records:get(id) or NONE).serial or 0
    local window = { records = records, id = id, starts = index['starts:' .. name], stored = stored, added = 0 }
    window.recent = lazy(function(per)
      local since = stamp[now - per + 1]
      local first, count = window.starts:after(since, 1)[1], window.starts:count({ first = since })
      -- Versions up to 0.8 have not kept the serials of one instant in order, so the count may be the larger number.
      return { first = first, count = count, cost = first and max(count, stored - serial_of(first) + 1) or 0 }
    end)
    return setmetatable(window, Window)
  end

  -- By the key of a limit.
  windows = lazy(function(key)
    return new_window(Rates, key, key)
  end)

  -- By `{queue} {turn}`.
  group_windows = lazy(function(id)
    return new_window(GroupRates, id, 'group:' .. id)
  end)

  -- Return the end of the hold after a start that has exceeded the rate. A higher rate ends it.
  function Window:excess_until(rate)
    local excess = (self.records:get(self.id) or NONE).excess
    return excess and excess.ends > now and excess.starts >= rate.starts and excess.ends
  end

  -- Return how much of the rate is left.
  function Window:room(rate)
    return self:excess_until(rate) and 0 or rate.starts - self.recent[rate.per].cost - self.added
  end

  -- Return the time of the oldest start that has to leave the window, before a used-up rate has room again.
  function Window:blocking_start(rate)
    local recent, serial = self.recent[rate.per], self.stored + self.added - rate.starts + 1
    if serial > self.stored then
      return now
    elseif recent.cost == recent.count then
      local back = rate.starts - self.added
      return time_of(self.starts:slice(-back, -back)[1])
    end
    local found, low, high = recent.first, 1 - recent.count, -1
    while low <= high and serial > serial_of(found) do
      local middle = math.floor((low + high) / 2)
      local entry = self.starts:slice(middle, middle)[1]
      if serial_of(entry) <= serial then
        found, low = entry, middle + 1
      else
        high = middle - 1
      end
    end
    return time_of(found)
  end

  -- Return when a rate that is used up allows a start again.
  function Window:next_start(rate)
    return self:room(rate) <= 0 and (self:excess_until(rate) or self:blocking_start(rate) + rate.per) or nil
  end

  function Window:count_start(rate, cost)
    local excess, record = cost - self:room(rate), self.records:edit(self.id)
    if self.added == 0 then
      self.starts:pop_until(now - rate.per, MAX_OLD_STARTS_PER_STEP)
    end
    self.starts:add(stamp[now] .. stamp[record.serial + 1])
    record.serial, record.per, record.excess, self.added = record.serial + cost, rate.per, nil, self.added + cost
    record.latest_start = max(now, record.latest_start or now)
    if excess > 0 then
      local longer = math.floor(min(rate.per * excess / rate.starts, max(LONGEST_EXCESS, rate.per)) + 0.5)
      record.excess = { starts = rate.starts, ends = self:next_start(rate) + longer }
    end
    record.held_until = self:next_start(rate) or record.held_until
  end

  -- Forget the starts, and end the hold. The lag of its jobs counts from that end.
  function Window:reset()
    local record = self.records:edit(self.id)
    self.starts:delete()
    record.excess, record.latest_start, record.throttled_until = nil, nil, nil
    record.held_until = record.held_until and min(record.held_until, now)
  end

  -- Hold a group at least until `held_until`, and keep its record at least until `kept_until`.
  function keep_group(queue, turn, held_until, kept_until)
    local id = queue .. ' ' .. turn
    local record = GroupRates:edit(id)
    record.held_until = max(record.held_until, held_until)
    record.kept_until = max(record.kept_until, kept_until, record.held_until + ENDED_HOLD_KEPT)
    local entry = record.held_until > 0 and stamp[record.held_until] .. turn or nil
    return GroupRates:put_dated(id, record, record.kept_until, { ['holds:' .. queue] = entry })
  end

  function reset_group(queue, turn)
    local id = queue .. ' ' .. turn
    group_windows[id]:reset()
    GroupRates:edit(id).kept_until = now
    keep_group(queue, turn, 0, now)
    woken[queue] = true
  end

  -- Return the end of the hold of a group, if it is held.
  function hold_of(queue, turn)
    local record = GroupRates:get(queue .. ' ' .. turn)
    return record and record.held_until > now and record.held_until or nil
  end

  function count_held_groups(queue)
    return index['holds:' .. queue]:count({ first = stamp[now + 1] })
  end

  -- Return a due time, or the end of the last hold by a rate limit if that is later, with the cause of that hold.
  function runnable_from(queue, task, group, due_at)
    local of_queue, of_task = Rates:get('queue:' .. queue) or NONE, Rates:get('task:' .. task) or NONE
    local of_group = group and GroupRates:get(queue .. ' ' .. turn_of[group]) or NONE
    local time = max(due_at, of_queue.held_until or 0, of_task.held_until or 0, of_group.held_until or 0)
    local cause = time == of_group.throttled_until and 'throttled'
      or time == of_group.held_until and 'group_rate'
      or time == of_task.held_until and 'task_rate'
      or time == of_queue.held_until and 'queue_rate'
    return time, cause
  end
end

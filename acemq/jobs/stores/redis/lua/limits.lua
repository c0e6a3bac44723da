-- Counts the starts of jobs toward their limits, and holds groups.

local limits_of, admit, have_room, cost_of, use_room

do
  -- Return the limits of a queue and a task. Only that of the task counts costs.
  function limits_of(queue, of_task)
    local found = {}
    append(found, queue.rate and { key = 'queue:' .. queue.name, rate = queue.rate })
    append(found, of_task and { key = of_task.key, rate = of_task.rate, counts_costs = true })
    return found
  end

  function steps.hold_group(request)
    local record = keep_group(request.queue, turn_of[request.group], now + request.delay, now)
    record.throttled_until = max(now + request.delay, record.throttled_until or 0)
  end

  -- Count a start for all its limits, or for none.
  function admit(queue, start)
    local limits, of_group, cost = limits_of(queue, start.rate), start.group_limit, start.cost or 1
    local turn = of_group and turn_of[of_group.group]
    local window = turn and group_windows[queue.name .. ' ' .. turn]
    if turn and hold_of(queue.name, turn) then
      return false
    elseif turn and window:room(of_group.rate) <= 0 then -- The rate is lower than that of the last start.
      keep_group(queue.name, turn, window:next_start(of_group.rate), now)
      return false
    end
    for _, limit in ipairs(limits) do
      if windows[limit.key]:room(limit.rate) <= 0 then
        return false
      end
    end
    for _, limit in ipairs(limits) do
      index.rates:add(limit.key)
      windows[limit.key]:count_start(limit.rate, limit.counts_costs and cost or 1)
    end
    if turn then
      window:count_start(of_group.rate, cost)
      keep_group(queue.name, turn, 0, now + of_group.rate.per)
    end
    return true
  end

  function have_room(limits)
    for position = 1, #limits do
      if limits[position].room <= 0 then
        return false
      end
    end
    return true
  end

  function cost_of(id)
    return (Jobs:get(id) or NONE).cost or 1
  end

  function use_room(limits, id)
    for position = 1, #limits do
      local limit = limits[position]
      limit.room = limit.room - (limit.counts_costs and cost_of(id) or 1)
    end
  end
end

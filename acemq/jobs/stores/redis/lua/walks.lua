-- Takes a round past the groups that are held, and keeps it within the rates of the others.
--
-- A script blocks the server. So one walk passes only so many held groups, and the next one continues there. After a
-- long walk comes a pause, in which rounds ask only for the groups that have given jobs.

local Walks, Walk, taken_costs, group_has_room

do
  local MAX_PASSED_PER_STEP, MAX_PASSED_WITHOUT_PAUSE, PAUSE_PER_PASSED = 1000, 100, 200
  local MAX_BUSY_GROUPS = 100

  -- `next_due`: when a hold or a pause ends. `is_partial`: a group that this fetch has left out may have jobs.
  Walks = { passed = 0 }

  -- The costs that this fetch has taken, by `{queue} {turn}`.
  taken_costs = {}

  -- The first job of a group always passes. If its start is refused, that holds the group.
  function group_has_room(group_id, rate_of_task, job_id)
    local taken = taken_costs[group_id]
    return not taken or group_windows[group_id]:room((Jobs:get(job_id) or NONE).group_rate or rate_of_task) > taken
  end

  Walk = {}
  Walk.__index = Walk

  -- Return nothing if no task of the round has a group rate. The first that has one keeps the state.
  function Walk.of(queue, sources)
    for _, source in ipairs(sources) do
      if source.group_rate then
        local pause = source.state.pause or { ends = 0, busy = NONE, fruitless = 0 }
        local walk = { queue = queue.name, state = source.state, pause = pause, passed = 0, served = {}, position = 0 }
        walk.is_stopped = pause.ends > now
        return setmetatable(walk, Walk)
      end
    end
  end

  function Walk:is_held(turn)
    local ends = hold_of(self.queue, turn)
    Walks.next_due = ends and earlier(Walks.next_due, ends) or Walks.next_due
    return ends
  end

  -- Count a held group. Returns whether the walk stops there.
  function Walk:pass()
    self.passed, Walks.passed = self.passed + 1, Walks.passed + 1
    self.is_stopped = Walks.passed >= MAX_PASSED_PER_STEP
    return self.is_stopped
  end

  -- Return the next turn to ask for once the walk has stopped. The jobs without a group come last.
  function Walk:next_busy()
    self.position = self.position + 1
    return self.pause.busy[self.position] or self.position == #self.pause.busy + 1 and UNGROUPED or nil
  end

  -- Plan the next walk. `fruitless` counts the groups that walks have passed since one of them has found a job.
  function Walk:close(has_seen_all)
    local pause, busy, is_served = self.pause, {}, set_of(self.served)
    if has_seen_all and not self.is_stopped and self.passed <= MAX_PASSED_WITHOUT_PAUSE then
      self.state.pause = nil
      return
    end
    for _, turn in ipairs(pause.busy) do
      append(busy, not is_served[turn] and turn or nil)
    end
    for _, turn in ipairs(self.served) do
      append(busy, is_served[turn] and turn or nil)
      is_served[turn] = nil
    end
    local was_paused = pause.ends > now
    pause.busy = { unpack(busy, max(1, #busy - MAX_BUSY_GROUPS + 1)) }
    pause.fruitless = self.has_found and 0 or pause.fruitless + self.passed
    if self.passed > MAX_PASSED_WITHOUT_PAUSE then
      pause.ends = now + self.passed * PAUSE_PER_PASSED
    end
    self.state.pause = pause.ends > 0 and pause or nil
    if self.is_stopped then
      Walks.next_due = earlier(Walks.next_due, max(pause.ends, now))
      Walks.is_partial = Walks.is_partial or was_paused or pause.fruitless < count_held_groups(self.queue)
    end
  end
end

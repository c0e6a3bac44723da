-- Chooses the jobs of a fetch: by priority, the queues in turn, and within a queue the job that is due first.

local choose_jobs

do
  -- A source reads one sub-queue. Its `limits` are tables with `room`, which the sources of a queue or task share.
  local Source = {}
  Source.__index = Source

  function Source:is_ready()
    return self.head and time_of(self.head) <= now and have_room(self.limits)
  end

  -- Return the id of its first job. It reads further ahead with each command, as the fetch may need many or few.
  function Source:pop(wanted)
    local id = id_in_subqueue(self.head)
    use_room(self.limits, id)
    self.taken = self.taken + 1
    self.position = self.position + 1
    if not self.ahead[self.position] then
      self.ahead = self.jobs:slice(self.taken, self.taken + min(wanted, 16 * self.taken) - 1)
      self.position = 1
    end
    self.head = self.ahead[self.position]
    return id
  end

  -- Return when its next job can be fetched, unless that depends on the end of a job or on an operator.
  function Source:next_due()
    if not self.head then
      return nil
    end
    local due_at = time_of(self.head)
    for _, limit in ipairs(self.limits) do
      if limit.room <= 0 and not limit.opens_at then
        return nil
      end
      due_at = max(due_at, limit.opens_at or 0)
    end
    return due_at
  end

  local limit_of_breaker = lazy(function(task)
    local breaker = Breakers:get(task)
    local state = state_of_breaker(breaker)
    if state == 'half_open' then
      return { room = breaker.probes - Tasks:get(task).in_flight }
    end
    return state == 'open' and { room = 0, opens_at = breaker.open_until }
  end)

  -- A fetch counts no start, so it uses up a copy of the window's room.
  local rooms = {}

  local function room_of(limit)
    local window, rate = windows[limit.key], limit.rate
    rooms[limit.key] = rooms[limit.key]
      or { room = window:room(rate), opens_at = window:next_start(rate) or 0, counts_costs = limit.counts_costs }
    return rooms[limit.key]
  end

  local function sources_of(queue, request, tasks)
    local sources = {}
    local cap = queue.cap and { room = queue.cap - queue.fetched - queue.running }
    local subqueues = subqueues_of(queue.name)
    if queue.has_groups then
      Groups.update(queue, subqueues)
    end
    for _, source in ipairs(subqueues) do
      if tasks[source.task] and (source.node == '' or source.node == request.node) then
        source.head = source.jobs:first()
        if source.head then
          source.taken, source.ahead, source.position = 0, NONE, 0
          source.limits = map(limits_of(queue, request.rates[source.task]), room_of)
          source.group_rate = (request.group_rates or NONE)[source.task]
          append(source.limits, cap)
          append(source.limits, limit_of_breaker[source.task] or nil)
          append(sources, setmetatable(source, Source))
        else
          index['subqueues:' .. queue.name]:remove(source.name)
        end
      end
    end
    return sources
  end

  -- `turns` has the sources or the round of each queue, all of one priority.
  local function take_in_turn(turns, ids, most)
    local turn, count = 1, #ids
    while count < most and turns[1] do
      local source = first_ready(turns[turn])
      if source then
        ids[count + 1] = source:pop(most - count)
        count, turn = count + 1, turn + 1
      else
        table.remove(turns, turn)
      end
      turn = turns[turn] and turn or 1
    end
  end

  function Source:forget_deleted()
    for _, entry in ipairs(self.chosen or self.taken > 0 and self.jobs:slice(0, self.taken - 1) or NONE) do
      if not Jobs:get(id_in_subqueue(entry)) then
        Job.forget(self, entry)
      end
    end
  end

  -- Return the chosen jobs, and when the next of the others is due.
  function choose_jobs(request)
    local tasks, all, rounds, turns_by_priority = set_of(request.tasks), {}, {}, {}
    for _, queue in ipairs(Queues:get_all(request.queues)) do
      local of_priority = lazy(function(priority)
        local turns = turns_by_priority[priority] or {}
        turns_by_priority[priority] = turns
        append(turns, {})
        return turns[#turns]
      end)
      for _, source in ipairs(queue.paused_since and NONE or sources_of(queue, request, tasks)) do
        append(all, source)
        append(of_priority[source.priority], source)
      end
      if queue.has_groups then
        for priority, sources in pairs(of_priority) do
          append(rounds, Round.of(queue, sources))
          turns_by_priority[priority][#turns_by_priority[priority]] = { rounds[#rounds] }
        end
      end
    end
    local ids, priorities, next_due = {}, keys_of(turns_by_priority), nil
    table.sort(priorities)
    for position = #priorities, 1, -1 do
      take_in_turn(turns_by_priority[priorities[position]], ids, request.most)
    end
    for _, round in ipairs(rounds) do
      ids = round:close() and ids or NONE
    end
    local jobs = Jobs:get_all(ids)
    for _, source in ipairs(all) do
      if #jobs < #ids then
        source:forget_deleted()
      end
      local due_at = source:next_due()
      next_due = due_at and earlier(next_due, due_at) or next_due
    end
    return jobs, next_due
  end
end

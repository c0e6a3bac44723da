-- Chooses the jobs of a fetch: by priority, the queues in turn, and within a queue the job that is due first.

-- A source reads one sub-queue. Its `limits` are tables with `room`, which the sources of a queue or task share.
local Source = {}
Source.__index = Source

function Source:is_ready()
  return self.head and time_of(self.head) <= now and have_room(self.limits)
end

-- Return the id of its first job. It reads further ahead with each command, as the fetch may need many or few.
function Source:pop(wanted)
  local id, limits = sub(self.head, 33), self.limits
  for position = 1, #limits do
    limits[position].room = limits[position].room - 1
  end
  self.taken, self.position = self.taken + 1, self.position + 1
  if not self.ahead[self.position] then
    self.ahead, self.position = self.jobs:slice(self.taken, self.taken + min(wanted, 16 * self.taken) - 1), 1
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
local limit_of_window = lazy(function(window)
  return { room = window.room, opens_at = window:next_start() or 0 }
end)

local function sources_of(queue, request, tasks)
  local sources = {}
  local cap = queue.cap and { room = queue.cap - queue.fetched - queue.running }
  for _, source in ipairs(subqueues_of(queue.name)) do
    if tasks[source.task] and (source.node == '' or source.node == request.node) then
      source.head = source.jobs:first()
      if source.head then
        source.taken, source.ahead, source.position = 0, NONE, 0
        source.limits = map(windows_of(queue, request.rates[source.task]), function(window)
          return limit_of_window[window]
        end)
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

local function first_ready(sources)
  local first
  for position = 1, #sources do
    local source = sources[position]
    if source:is_ready() and (not first or source.head < first.head) then
      first = source
    end
  end
  return first
end

-- `turns` has the sources of each queue, all of one priority.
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

-- Forget the chosen jobs whose record a person has deleted. They would block their sub-queue.
function Source:forget_deleted()
  for _, entry in ipairs(self.taken > 0 and self.jobs:slice(0, self.taken - 1) or NONE) do
    local job = { id = sub(entry, 33), due_at = time_of(entry), created_at = time_of(after_time(entry)) }
    if not Jobs:get(job.id) then
      job.queue, job.task, job.node, job.priority = self.queue, self.task, self.node, self.priority
      job.state = 'pending'
      Job.take(job)
      Job.delete(job, 'active')
      count_active(-1)
      woken[job.queue] = true
    end
  end
end

-- Return the chosen jobs, and when the next of the others is due.
local function choose_jobs(request)
  local tasks, all, turns_by_priority = set_of(request.tasks), {}, {}
  for _, queue in ipairs(Queues:get_all(request.queues)) do
    local turn_of = lazy(function(priority)
      local turns = turns_by_priority[priority] or {}
      turns_by_priority[priority] = turns
      append(turns, {})
      return turns[#turns]
    end)
    for _, source in ipairs(queue.paused_since and NONE or sources_of(queue, request, tasks)) do
      append(all, source)
      append(turn_of[source.priority], source)
    end
  end
  local ids, priorities, next_due = {}, keys_of(turns_by_priority), nil
  table.sort(priorities)
  for position = #priorities, 1, -1 do
    take_in_turn(turns_by_priority[priorities[position]], ids, request.most)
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

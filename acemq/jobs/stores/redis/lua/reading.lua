-- Shows jobs, queues, workers and their history.

local show_job, show_step

do
  local MAX_EXAMINED_PER_STEP = 1000
  local MAX_POINTS_PER_STEP = 2000

  -- What is shown has fields that are not stored.
  local function copy(record)
    local shown = {}
    for _, fields in ipairs({ getmetatable(record).__index, record }) do
      for name, value in pairs(fields) do
        shown[name] = value
      end
    end
    return shown
  end

  function steps.live_workers()
    return map(index['live-workers']:after(stamp[now + 1], -1), after_time)
  end

  local live_workers

  local served_by = {}

  -- Reads the task lists of workers only until one has the task.
  local function is_served(job)
    live_workers = live_workers or steps.live_workers()
    for _, id in ipairs(live_workers) do
      if not served_by[id] then
        local record = Workers:get(id) or { queues = NONE, tasks = NONE }
        served_by[id] = { node = record.node, queues = set_of(record.queues), tasks = set_of(record.tasks) }
      end
      local worker = served_by[id]
      local has_task = worker.tasks[job.task] or BUILT_IN_TASKS[job.task]
      if worker.queues[job.queue] and has_task and (job.node == '' or job.node == worker.node) then
        return true
      end
    end
    return false
  end

  -- Return why a pending job does not run yet, until when, and the cause of a hold.
  -- Follows `with_view` of `acemq.jobs.stores.transitions`.
  local function view_of(job)
    local breaker = Breakers:get(job.task)
    local runnable_at, cause = runnable_from(job.queue, job.task, job.group, job.due_at)
    if job.blocked then
      return job.blocked
    elseif job.due_at > now then
      return is_suspended(job) and 'suspended' or job.waiting or 'delayed', job.due_at
    elseif state_of_breaker(breaker) == 'open' then
      return 'held', breaker.open_until, 'breaker'
    elseif runnable_at > now then
      return 'held', runnable_at, cause
    elseif Queues:get(job.queue).paused_since then
      return 'paused'
    end
    return is_served(job) and 'ready' or 'unserved'
  end

  function show_job(job)
    local shown, failure = copy(job), job.reason and Failures:get(job.id) or NONE
    shown.call, shown.last_error = call_of(job.id), failure.text
    shown.after = job.has_dependencies and Dependencies:get(job.id)
    shown.eligible_since = job.eligible_since or job.created_at
    shown.scheduled_for = job.scheduled_for or job.created_at
    if job.state == 'dead' then
      shown.traceback = failure.traceback
    else
      shown.error_type, shown.fault = nil, nil
    end
    if job.state == 'pending' then
      shown.view, shown['until'], shown.held_by = view_of(job)
    elseif job.state == 'succeeded' then
      shown.outcome = job.outcome or 'succeeded'
    end
    return shown
  end

  function steps.get(request)
    return map(Jobs:get_all(request.ids), show_job)
  end

  function steps.state(request)
    return { (Jobs:get(request.id) or NONE).state }
  end

  function steps.statuses(request)
    return map(Jobs:get_all(request.ids), function(job)
      local status = { id = job.id, task = job.task, state = job.state, fence = job.fence, attempt = job.attempt }
      status.dedupe_key, status.cancel_note = job.dedupe_key, job.cancel_note
      if job.state == 'dead' then
        status.reason, status.error_type = job.reason, job.error_type
      end
      return status
    end)
  end

  function steps.count_dependencies(request)
    local job = Jobs:get(request.id) or NONE
    return { job.unmet or 0, job.failed or 0 }
  end

  function steps.attempts(request)
    return map((Jobs:get(request.id) or NONE).attempts or NONE, function(fence)
      return Attempts:get(request.id .. ':' .. fence)
    end)
  end

  -- A result may have a megabyte, and Redis serves no other client during a step. So a read ends above this size.
  local MAX_READ_BYTES = 4000000
  local STEPS_PER_RANGE = 20

  -- Returns the results, and the number of ids that it has read.
  function steps.results(request)
    local found, size = {}, 0
    for count, id in ipairs(request.ids) do
      local result = Results:get(id)
      if result and result.expires_at > now then
        append(found, { id, result })
        size = size + #result.value.payload
        if size >= MAX_READ_BYTES then
          return { found, count }
        end
      end
    end
    return { found, #request.ids }
  end

  function show_step(entry)
    local name, result = string.match(entry, '^(%Z*)%z(.*)')
    return { name, unpack_record(result) }
  end

  -- Returns the entries after a name, and whether more may follow.
  function steps.recorded_steps(request)
    local found, size, after = {}, 0, request.after
    repeat
      local entries = index['steps:' .. request.id]:after(after .. '\1', STEPS_PER_RANGE)
      for _, entry in ipairs(entries) do
        append(found, show_step(entry))
        size, after = size + #entry, found[#found][1]
      end
      if #entries < STEPS_PER_RANGE then
        return { found, false }
      end
    until #found >= request.most or size >= MAX_READ_BYTES
    return { found, true }
  end

  -- Lists

  function steps.routes()
    return index.groups:all()
  end

  function steps.count(request)
    local count = 0
    for _, list in ipairs(request.lists) do
      count = count + index[list]:count(request)
    end
    return count
  end

  -- `mark` is not stored. It begins the type of the error, as `acemq.jobs.stores.sagas` says.
  local function field_of(job, name)
    if name == 'mark' then
      return string.match(job.error_type or '', '^%l+: ') or ''
    end
    return job[name]
  end

  local function error_of(job)
    return job.state == 'dead' and (Failures:get(job.id) or NONE).text or false
  end

  local function has_field(job, name, value)
    if name == 'error' then
      -- The class is searched as it is shown, without the mark of a saga.
      local line = string.gsub(job.error_type or '', '^%l+: ', '') .. ': ' .. (error_of(job) or '')
      return job.state == 'dead' and string.find(string.lower(line), string.lower(value), 1, true) ~= nil
    end
    return field_of(job, name) == value
  end

  local function has_fields(id, fields)
    for name, value in pairs(fields) do
      if not has_field(Jobs:get(id), name, value) then
        return false
      end
    end
    return true
  end

  -- Returns the newest entries of a list whose jobs have the `fields`, and where to continue if there may be more.
  function steps.search(request)
    local size = min(next(request.fields) and math.huge or request.most, MAX_EXAMINED_PER_STEP)
    local entries, last, found = nil, nil, {}
    if request.fields.dedupe_key then
      entries, last = EndedKeys.find(request.list, request.fields.dedupe_key, request, size)
    end
    if not entries then
      entries = index[request.list]:descending(request, size)
      last = entries[size]
    end
    for _, entry in ipairs(entries) do
      if #found < request.most and has_fields(after_time(entry), request.fields) then
        append(found, entry)
      end
    end
    return { found, last or false }
  end

  function steps.causes(request)
    local causes = {}
    for _, job in ipairs(Jobs:get_all(request.ids)) do
      if job.state == 'dead' then
        append(causes, { job.id, job.finished_at, job.fault or '', job.reason, job.error_type or false, error_of(job) })
      end
    end
    return causes
  end

  -- Queues, workers and the series

  local function show_queue(queue)
    local shown, field = copy(queue), queue.paused_since and 'oldest_paused' or 'oldest_due'
    local suspended = index['suspended:' .. queue.name]:count({ first = stamp[now + 1], before = LAST_BYTE })
    shown.suspended = math.min(suspended, queue.pending) -- Releases up to 0.9 leave entries behind.
    shown.held_groups = count_held_groups(queue.name)
    for _, subqueue in ipairs(subqueues_of(queue.name)) do
      local first = subqueue.jobs:first()
      if first and time_of(first) <= now then
        local group = queue.has_groups and (Jobs:get(id_in_subqueue(first)) or NONE).group
        local runnable_at = runnable_from(queue.name, subqueue.task, group, time_of(first))
        if runnable_at > now or state_of_breaker(Breakers:get(subqueue.task)) == 'open' then
          shown.oldest_held = earlier(shown.oldest_held, time_of(first))
        else
          shown[field] = earlier(shown[field], runnable_at)
        end
      end
    end
    return shown
  end

  -- These steps return pairs of an entry and its record. The next call continues `after` the last entry.

  function steps.queues(request)
    return map(index.queues:after(request.after, request.most), function(name)
      return { name, show_queue(Queues:get(name)) }
    end)
  end

  function steps.workers(request)
    return map(Workers:by_time():after(request.after, request.most), function(entry)
      return { entry, Workers:get(after_time(entry)) }
    end)
  end

  -- Returns the sums of some minutes, and where to continue if there may be more.
  function steps.series(request)
    local entries, ids, sums, found = Points:by_time():after(request.after, MAX_POINTS_PER_STEP), {}, {}, {}
    local of_queue = request.queue and ' ' .. request.queue .. ' '
    for _, entry in ipairs(entries) do
      ids[#ids + 1] = (not of_queue or string.find(entry, of_queue, 1, true)) and after_time(entry) or nil
    end
    for _, point in ipairs(Points:get_all(ids)) do
      local step = point.at - math.fmod(point.at, request.step)
      local key = stamp[step] .. point.queue .. ' ' .. point.task .. ' ' .. point.outcome
      local sum = sums[key]
      if sum then
        sum.count, sum.total = sum.count + point.count, sum.total + point.total
        sum.longest = max(sum.longest, point.longest)
      else
        sums[key], point.entries = point, nil
        append(found, point)
      end
    end
    return { found, entries[MAX_POINTS_PER_STEP] or false }
  end
end

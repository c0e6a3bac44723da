-- Gives jobs to a worker, and starts them.

do
  local MAX_LARGE_BYTES_PER_FETCH = 16e6
  local FENCE_EPOCH, FENCE_TICK = 1767225600 * SECOND, SECOND / 4 -- as in `stores/jobs/rules.py`

  -- So that a server which has lost a fetch does not give its token again.
  -- Under the clock of a test, tokens only count.
  local least_fence = tonumber(ARGV[5]) and 0 or math.floor((now - FENCE_EPOCH) / FENCE_TICK)

  -- Return the jobs in the form of `FetchedRow`.
  local function show_fetched(ids)
    Calls:load(ids)
    return map(ids, function(id)
      local job = Jobs:get(id)
      local row = {
        id, job.fence, job.task, job.queue, job.priority, job.attempt, job.max_attempts or 0,
        job.due_at, job.created_at, job.state == 'running', call_of(id),
      }
      if job.scheduled_for or job.tags or job.created_by or job.has_dependencies or job.breaker or job.requeued_by then
        append(row, {
          scheduled_for = job.scheduled_for,
          occurrence = job.occurrence,
          tags = job.tags,
          created_by = job.created_by,
          after = job.has_dependencies and Dependencies:get(id),
          breaker = job.breaker,
          requeued_by = job.requeued_by,
        })
      end
      return row
    end)
  end

  -- Return the limits of the tasks whose jobs this fetch may start, by name.
  local function permitted_tasks(request)
    local permit, tasks = request.start, {}
    local worker = permit and Workers:get(request.worker)
    if worker and worker.permit == permit.heartbeat_at and permit.heartbeat_at + permit.lease > now then
      for _, limits in ipairs(permit.tasks) do
        tasks[limits.task] = not (request.rates[limits.task] or (request.group_rates or NONE)[limits.task]) and limits
      end
    end
    return tasks
  end

  local function can_undo_start(job, limits)
    return job.attempt == 0
      and job.max_attempts == limits.max_attempts
      and job.max_age == limits.max_age
      and (job.retry_after_crash or false) == limits.retry_after_crash
      and job.dedupe_until ~= 'started'
      and not Queues:get(job.queue).rate
  end

  local function fetch_job(job, request, limits)
    Job.take(job)
    if job.fence > 0 then
      job.waiting, job.progress, job.progress_note = nil, nil, nil
    end
    job.fence, job.worker, job.fetch_id = max(job.fence + 1, least_fence), request.worker, request.fetch_id
    job.breaker = (Breakers:get(job.task) or NONE).generation
    if limits and can_undo_start(job, limits) then
      job.attempt, job.started_at, job.lease_until = 1, now, now + request.start.lease
      Job.put(job, 'running')
    else
      job.lease_until = now + request.lease
      Job.put(job, 'fetched')
    end
  end

  function steps.fetch(request)
    local chosen, next_due = choose_jobs(request)
    local ids, bytes, permitted = {}, 0, chosen[1] and permitted_tasks(request)
    for position, job in ipairs(chosen) do
      if bytes > MAX_LARGE_BYTES_PER_FETCH then
        next_due = now
        Round.rewind(chosen, position)
        break
      end
      fetch_job(job, request, permitted[job.task])
      ids[position], bytes = job.id, bytes + (job.large_size or 0)
    end
    local contended = Order.resume() or Groups.is_behind
    local reply = { jobs = show_fetched(ids), next_due = next_due, now = now, contended = contended }
    reply.next_due = Walks.next_due and earlier(next_due, Walks.next_due) or next_due
    reply.is_partial = Walks.is_partial
    return reply
  end

  -- It reads all leases: only a lost response needs it, and an index would cost every fetch.
  local function ids_of_fetch(fetch_id, state)
    local ids, ending = {}, ' ' .. fetch_id
    for _, entry in ipairs(index.leases:all()) do
      local id = sub(entry, -#ending) == ending and id_in_lease(entry)
      if id and Jobs:get(id).state == state then
        append(ids, id)
      end
    end
    return ids
  end

  function steps.fetched(request)
    return show_fetched(ids_of_fetch(request.fetch_id, 'fetched'))
  end

  function steps.undo_starts(request)
    if Workers:get(request.worker) then
      Workers:edit(request.worker).permit = nil
    end
    for _, job in ipairs(Jobs:get_all(ids_of_fetch(request.fetch_id, 'running'))) do
      Job.take(job)
      job.attempt, job.started_at = job.attempt - 1, nil
      Job.put(job, 'fetched')
      if job.cancel_requested_by then
        Job.bury(job, 'cancelled')
      end
    end
  end

  local function start_job(start)
    local job = Job.fenced(start.job, 'fetched')
    if not job then
      return Job.fenced(start.job, 'running') ~= nil
    end
    local queue = Queues:get(job.queue)
    local is_limited = start.runs_handler and (queue.rate or start.rate or start.group_limit)
    if queue.paused_since or is_limited and not admit(queue, start) then
      return false
    end
    Job.take(job)
    job.attempt, job.started_at, job.lease_until = job.attempt + 1, now, now + start.lease
    job.max_attempts, job.max_age = start.max_attempts, start.max_age
    job.retry_after_crash = start.retry_after_crash or nil
    Job.put(job, 'running')
    if start.runs_handler and job.dedupe_until == 'started' then
      Job.free_key(job)
    end
    return true
  end

  function steps.start(request)
    Job.load_all(request.starts)
    return map(request.starts, start_job)
  end

  function steps.release(request)
    return map(request.jobs, function(run)
      local job = Job.fenced(run, 'fetched')
      if job then
        Job.pend(job, job.due_at)
      end
      return job ~= nil
    end)
  end
end

-- What operators change.

do
  function steps.create_queue(request)
    ensure_queue(request.queue)
  end

  -- Define a step that changes a queue. It is audited unless it returns false.
  local function queue_step(action, change)
    steps[action] = function(request)
      if not Queues:get(request.queue) then
        return refuse('unknown_queue', { queue = request.queue })
      end
      local result = change(Queues:edit(request.queue), request)
      if result then
        audit(request, action, request.queue)
        woken[request.queue] = true
      end
      return result
    end
  end

  local function refuse_stale(request, found)
    refuse('stale', { what = request.what, seen = request.revision, found = found })
  end

  queue_step('pause', function(queue, request)
    if queue.paused_since then
      return false
    end
    queue.paused_since, queue.paused_by, queue.note = now, request.actor.by, request.detail
    return true
  end)

  queue_step('resume', function(queue)
    local was_paused = queue.paused_since ~= nil
    queue.paused_since, queue.paused_by, queue.note = nil, nil, nil
    return was_paused
  end)

  queue_step('cap', function(queue, request)
    if queue.revision ~= request.revision then
      return refuse_stale(request, queue.revision)
    end
    queue.cap, queue.revision = request.most, queue.revision + 1
    return queue.revision
  end)

  queue_step('cap_groups', function(queue, request)
    local is_changed = queue.group_cap ~= request.most
    if not request.most then
      index['runs:' .. queue.name]:delete()
    elseif not queue.group_cap then
      for _, job in ipairs(Jobs:get_all(map(index.leases:all(), id_in_lease))) do
        if job.group and job.queue == queue.name then
          index_run(job, Index.add)
        end
      end
    end
    queue.group_cap, queue.has_groups = request.most, true -- versions up to 0.2 have stored jobs without it
    return is_changed
  end)

  queue_step('reset_group', function(queue, request)
    local turn = turn_of[request.group]
    local was_held = hold_of(queue.name, turn) ~= nil
    reset_group(queue.name, turn)
    return { was_held } -- A plain `false` would leave out the audit record.
  end)

  queue_step('limit', function(queue, request)
    local old, new, key = queue.rate or NONE, request.rate or NONE, 'queue:' .. queue.name
    if old.starts == new.starts and old.per == new.per then
      return false
    end
    local record = Rates:edit(key)
    queue.rate = request.rate
    record.per, record.held_until = new.per or old.per, request.rate and windows[key]:next_start(new)
    return true
  end)

  queue_step('keep', function(queue, request)
    queue.keep_done, queue.keep_dead = request.done, request.dead
    return true
  end)

  -- One job

  local function cancel(job, request)
    if not job.cancel_requested_by then
      Job.take(job)
      job.cancel_requested_by, job.cancel_note = request.actor.by, request.detail
      Job.put(job, job.state)
      audit(request, 'cancel', job.id, { job.id })
    end
    if job.state == 'running' then
      return 'requested'
    end
    Job.bury(job, 'cancelled')
    return 'done'
  end

  function steps.cancel(request)
    local job = Jobs:get(request.id)
    if not job or job.finished_at then
      return job and 'too_late' or 'unknown'
    elseif BUILT_IN_TASKS[job.task] then
      return refuse('built_in', { job_id = job.id, task = job.task })
    end
    return cancel(job, request)
  end

  function steps.cancel_pending(request)
    local ids = {}
    Job.load_all(request.jobs)
    for _, named in ipairs(request.jobs) do
      local job = Job.fenced(named, 'pending')
      if job then
        cancel(job, request)
        append(ids, job.id)
      end
    end
    return ids
  end

  local function reschedule(job, priority, run_at)
    Job.take(job)
    job.priority = priority
    if run_at then
      job.due_at = max(run_at, now)
      if is_suspended(job) then -- a signal must still wake it
        job.eligible_since = job.due_at
      elseif job.attempt == 0 then
        job.eligible_since, job.waiting = job.due_at, nil
      end
    end
    Job.put(job, 'pending')
  end

  function steps.edit(request)
    local job = Jobs:get(request.id)
    local found = job and job.state == request.state and job.revision or nil
    if found ~= request.revision then
      return refuse_stale(request, found)
    end
    if job.state == 'pending' then
      reschedule(job, request.priority or job.priority, request.run_at)
    else
      job.priority = request.priority or job.priority
    end
    job.revision, job.large_size = job.revision + 1, request.large_size
    Jobs:put(job.id, job)
    Calls:put(job.id, request.call)
    audit(request, job.state == 'dead' and 'edit_dead' or 'edit', job.id, { job.id })
    return show_job(job)
  end

  function steps.reveal(request)
    local job = Jobs:get(request.id)
    if job then
      audit(request, 'reveal', job.id, { job.id })
      return show_job(job)
    end
  end

  -- Ended jobs

  -- Return the jobs of the request that are in its place, each once and after its dependencies.
  local function ended_jobs(request)
    local state, jobs, dependants, seen = request.place == 'dead' and 'dead' or 'succeeded', {}, {}, {}
    for _, job in ipairs(Jobs:get_all(request.ids)) do
      if job.state == state and not seen[job] then
        seen[job] = true
        append(job.has_dependencies and dependants or jobs, job)
      end
    end
    table.sort(dependants, function(one, other)
      return line_entry(one) < line_entry(other)
    end)
    for _, job in ipairs(dependants) do
      append(jobs, job)
    end
    return jobs
  end

  -- `act` gets a job and the number of those changed before it, and returns a reason if it skips the job.
  local function act_on_ended(request, action, act)
    local jobs, ids = ended_jobs(request), {}
    local skipped = { gone = #request.ids - #jobs }
    for _, job in ipairs(jobs) do
      local reason = act(job, #ids)
      if reason then
        skipped[reason] = (skipped[reason] or 0) + 1
      else
        append(ids, job.id)
      end
    end
    if #ids > 0 then
      audit(request, action, #request.ids == 1 and ids[1] or request.place, ids, #request.ids - #ids)
    end
    return { ids, skipped }
  end

  function steps.requeue(request)
    local how, repair = request.how, request.how.repair
    request.detail = repair and repair.detail
    return act_on_ended(request, 'requeue', function(job, before)
      if repair and repair.fence ~= job.fence then
        return 'gone'
      elseif needs_inspection(job) and not how.inspected then
        return 'needs_inspection'
      elseif Order.has_dead_dependency(job) then
        return 'dependency'
      elseif not Job.leave_dead(job) then
        return 'key_held'
      end
      local later = (how.per_second or 0) > 0 and math.floor(before * SECOND / how.per_second + 0.5) or 0
      job.due_at = now + how.delay + later
      job.eligible_since, job.attempt, job.interruptions = job.due_at, 0, 0
      job.started_at, job.worker, job.cancel_requested_by, job.cancel_note, job.abandoned = nil, nil, nil, nil, nil
      job.requeued_by, job.priority = request.actor.by, how.priority or job.priority
      Order.refresh(job)
      Job.activate(job)
      if repair then
        add_step(job, repair.name, { payload = repair.payload, content_type = repair.content_type })
      end
      check_room(request.max_active)
    end)
  end

  function steps.purge(request)
    return act_on_ended(request, 'purge', function(job)
      Job.delete(job, request.place)
    end)
  end
end

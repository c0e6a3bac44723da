-- What a worker writes and reads while its jobs run: heartbeats, idempotency claims and recorded steps.

local complete_claim, has_step, add_step

do
  local function show_run(job)
    return { job.id, job.fence, job.cancel_requested_by or false }
  end

  function steps.heartbeat(request)
    local worker, kept = request.worker, {}
    for _, name in ipairs(worker.queues) do
      ensure_queue(name)
    end
    worker.heartbeat_at, worker.permit = now, now
    Workers:put_dated(worker.id, worker, now, { ['live-workers'] = stamp[now + request.lease] .. worker.id })
    Job.load_all(request.jobs)
    for _, run in ipairs(request.jobs) do
      local job = Job.fenced(run, 'running')
      if job then
        Job.take(job)
        job.lease_until = now + request.lease
        Job.put(job, 'running')
        append(kept, show_run(job))
      end
    end
    for _, pair in ipairs(request.progress) do
      local job, progress = Job.fenced(pair[1], 'running'), pair[2]
      if job then
        job.progress, job.progress_note = progress.percent, progress.note
        Jobs:put(job.id, job)
      end
    end
    return { kept, now }
  end

  function steps.watch(request)
    local paused = {}
    for _, queue in ipairs(Queues:get_all(request.queues)) do
      append(paused, queue.paused_since and queue.name)
    end
    return { map(Jobs:get_all(index['cancels:' .. request.worker]:all()), show_run), paused }
  end

  function steps.unregister(request)
    Workers:delete_dated(request.worker)
  end

  -- A claim has the `id` and `fence` of its run, and `completed_until` once the work is done.

  function complete_claim(job, completed)
    local id, completed_until = job.task .. ':' .. completed.key, now + completed.retention
    local claim = Claims:get(id)
    if not claim or claim.id == job.id or (claim.completed_until and claim.completed_until <= now) then
      Claims:put_dated(id, { id = job.id, fence = job.fence, completed_until = completed_until }, completed_until)
    end
  end

  -- `names`: that of the job's task, then its aliases.
  function steps.claim(request)
    local job, id = Job.fenced(request.job, 'running'), request.names[1] .. ':' .. request.key
    if not job then
      return { 'in_progress', request.job.id }
    end
    if job.claim then
      release_claim(Jobs:edit(job.id))
    end
    for _, name in ipairs(request.names) do
      local claim = Claims:get(name .. ':' .. request.key)
      if claim and claim.id ~= job.id then
        local holder = Jobs:get(claim.id)
        if claim.completed_until then
          if claim.completed_until > now then
            return { 'duplicate', claim.id }
          end
        elseif is_active(holder) or holder and needs_inspection(holder) then
          return { 'in_progress', claim.id }
        end
      end
    end
    Claims:delete_dated(id)
    Claims:put(id, request.job)
    Jobs:edit(job.id).claim = id
    return { 'claimed' }
  end

  function has_step(job, name)
    return index['steps:' .. job.id]:count(beginning_with(name .. '\0')) > 0
  end

  -- False: the job has a step of this name already.
  function add_step(job, name, result)
    if has_step(job, name) then
      return false
    end
    index['steps:' .. job.id]:add(name .. '\0' .. pack(result))
    Jobs:edit(job.id).has_steps = true
    return true
  end

  function steps.record_step(request)
    local job = Job.fenced(request.job, 'running')
    if job then
      add_step(job, request.name, request.result)
      if request.is_progress then
        job.attempt, job.interruptions = 1, 0
        Jobs:put(job.id, job)
      end
    end
    return job ~= nil
  end
end

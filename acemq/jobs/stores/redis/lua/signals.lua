-- Stores signals as recorded steps. The caller applies the rules of `acemq.jobs.stores.signals` between the two steps.

do
  -- Returns the job's state and reason, its steps with these prefixes, the number of all its signals, and the time.
  function steps.read_waits(request)
    local job, recorded, found = Jobs:get(request.id), index['steps:' .. request.id], {}
    for _, prefix in ipairs(request.prefixes) do
      for _, entry in ipairs(recorded:after(prefix, -1, prefix .. LAST_BYTE)) do
        append(found, show_step(entry))
      end
    end
    local state, reason = job and job.state or false, job and job.reason or false
    return { state, reason, found, recorded:count(beginning_with(request.signals)), now }
  end

  -- False: the job has ended since the caller's read, or another write has taken the entry.
  function steps.signal(request)
    local job = Jobs:get(request.id)
    local is_still_dead = job and job.state == 'dead' and job.reason == request.died_of
    if not ((is_active(job) or is_still_dead) and add_step(job, request.entry, request.value)) then
      return false
    end
    add_step(job, request.receipt_entry, request.receipt)
    if is_active(job) and is_suspended(job) then
      Job.pend(job, min(job.due_at, now), job.waiting)
      job.eligible_since = now
    end
    if request.actor then
      audit(request, 'signal', job.id, { job.id })
    end
    return true
  end

  function steps.key_holder(request)
    return { Job.holder_of_key(request) }
  end
end

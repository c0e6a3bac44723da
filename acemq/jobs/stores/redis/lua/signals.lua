-- Stores signals as recorded steps. The caller applies the rules of `acemq.jobs.stores.signals` between the two steps.

-- Returns the state of the job, the steps of one wait, and the number of all its signals.
function steps.read_wait(request)
  local job, recorded, found = Jobs:get(request.id), index['steps:' .. request.id], {}
  for _, beginning in ipairs({ request.began .. '\0', request.ended .. '\0', request.own_signals }) do
    for _, entry in ipairs(recorded:after(beginning, -1, beginning .. LAST_BYTE)) do
      append(found, show_step(entry))
    end
  end
  return { job and job.state or false, found, recorded:count(beginning_with(request.signals)) }
end

-- False: the job has ended since the caller's read, or another write has taken the entry.
function steps.signal(request)
  local job = Jobs:get(request.id)
  if not (is_active(job) and add_step(job, request.entry, request.value)) then
    return false
  end
  if is_suspended(job) and has_step(job, request.began) then
    Job.pend(job, min(job.due_at, now), job.waiting)
    job.eligible_since = now
  end
  if request.actor then
    audit(request, 'signal', job.id, { job.id })
  end
  return true
end

-- Recovers the jobs of lost workers, and ends those of missing nodes.

do
  -- Follows `after_lost_lease` of `acemq.jobs.stores.transitions`.
  -- Returns the field of `Recovered` that counts the job.
  local function recover_job(job, place)
    if job.state == 'fetched' then
      Job.pend(job, job.due_at)
      return 'released'
    end
    local delay = min(10 * SECOND * job.attempt, 5 * MINUTE)
    local reason = (not job.retry_after_crash and 'zombie')
      or (job.cancel_requested_by and 'cancelled')
      or (is_exhausted(job) and 'exhausted')
      or (is_too_late(job, now + delay) and 'expired')
    if reason then
      end_run(job, 'dead', { outcome = 'lost', reason = reason })
      Job.bury(job, reason)
      return reason
    end
    local due_at = now + delay + delay / 5 * (place % 20)
    end_run(job, 'retried', { outcome = 'lost', retry_at = due_at })
    Job.pend(job, due_at, 'retrying')
    return 'retried'
  end

  function steps.recover(request)
    local ends = {}
    for _, job in ipairs(Jobs:get_all(map(index.leases:pop_until(now - 1, request.most), id_in_lease))) do
      append(ends, recover_job(job, #ends))
    end
    for _, schedule in ipairs(index.bound:all()) do
      local jobs, timeout = index['bound:' .. schedule], (Schedules:get(schedule) or request).node_timeout
      for _, job in ipairs(Jobs:get_all(map(jobs:pop_until(now - timeout, request.most - #ends), after_time))) do
        Job.bury(job, 'node_missing')
        append(ends, 'node_missing')
      end
      if not jobs:first() then
        index.bound:remove(schedule)
      end
    end
    return ends
  end
end

-- Records how runs have ended. Follows `after_run` of `acemq.jobs.stores.transitions`.

local end_run, is_exhausted, is_too_late

do
  local ATTEMPTS_KEPT = 50

  local function point_of(job, outcome)
    local route = routes[job.queue][job.task]
    if not route.points[outcome] then
      local minute = now - math.fmod(now, MINUTE)
      local id = minute / MINUTE .. ' ' .. route.name .. ' ' .. outcome
      if not Points:get(id) then
        local point = { at = minute, queue = job.queue, task = job.task, outcome = outcome }
        point.count, point.total, point.longest = 0, 0, 0
        Points:put_dated(id, point, minute)
      end
      route.points[outcome] = Points:edit(id)
    end
    return route.points[outcome]
  end

  local function record_attempt(job, attempt, failure)
    attempt.fence, attempt.attempt, attempt.worker = job.fence, job.attempt, job.worker
    attempt.started_at, attempt.ended_at = job.started_at, now
    attempt.counted = attempt.outcome ~= 'given_back' and attempt.outcome ~= 'snoozed'
    attempt.error_type, attempt.text, attempt.traceback = failure.error_type, failure.text, failure.traceback
    Attempts:put(job.id .. ':' .. job.fence, attempt)
    job.attempts = job.attempts or {}
    append(job.attempts, job.fence)
    if #job.attempts > ATTEMPTS_KEPT then
      Attempts:put(job.id .. ':' .. table.remove(job.attempts, 1), nil)
    end
  end

  local function forget_attempt(job, fence)
    for place, each in ipairs(job.attempts or NONE) do
      if each == fence then
        return Attempts:put(job.id .. ':' .. table.remove(job.attempts, place), nil)
      end
    end
  end

  -- Count a run in the series. `attempt`: fields of its `AttemptRecord`.
  function end_run(job, outcome, attempt, failure)
    local point, length = point_of(job, outcome), now - job.started_at
    point.count, point.total, point.longest = point.count + 1, point.total + length, max(point.longest, length)
    if attempt then
      attempt.outcome = attempt.outcome or outcome
      record_attempt(job, attempt, failure or NONE)
    end
  end

  local function end_as_dead(job, reason, failure)
    end_run(job, 'dead', { reason = reason }, failure)
    Job.bury(job, reason, failure)
  end

  function is_exhausted(job)
    return job.max_attempts and job.attempt >= job.max_attempts
  end

  function is_too_late(job, due_at)
    return job.max_age and due_at > (job.eligible_since or job.created_at) + job.max_age
  end

  -- By the names of the classes of `JobOutcome`.
  local outcomes = {}

  function outcomes.Succeed(job, done)
    if done.duplicate_of then
      job.outcome, job.note = 'duplicate', 'done by ' .. done.duplicate_of
    end
    if done.note and done.note ~= '' then
      job.note = done.note
    end
    if done.result then
      local expires_at = now + done.result.keep
      Results:put_dated(job.id, { task = job.task, value = done.result.value, expires_at = expires_at }, expires_at)
      job.has_result = true
    end
    if done.progress then
      job.progress, job.progress_note = done.progress.percent, done.progress.note
    end
    if done.completed then
      complete_claim(job, done.completed)
    end
    end_run(job, job.outcome or 'succeeded')
    Job.finish(job, 'succeeded', 'archive')
  end

  function outcomes.Bury(job, bury)
    job.abandoned = bury.abandoned
    end_as_dead(job, bury.reason, bury.failure)
  end

  function outcomes.Retry(job, retry)
    local due_at = now + retry.delay
    if is_exhausted(job) then
      return end_as_dead(job, retry.reason, retry.failure)
    elseif is_too_late(job, due_at) then
      return end_as_dead(job, 'expired', retry.failure)
    end
    end_run(job, 'retried', { reason = retry.reason, retry_at = due_at }, retry.failure)
    Job.note_failure(job, retry.reason, retry.failure)
    Job.pend(job, due_at, 'retrying')
  end

  local function restart(job, new)
    local recorded = index['steps:' .. job.id]
    for _, name in ipairs(new.forget) do
      for _, entry in ipairs(recorded:after(name .. '\0', -1, name .. '\1')) do
        recorded:remove(entry)
      end
    end
    for name, result in pairs(new.entries) do
      recorded:add(name .. '\0' .. pack(result)) -- `add_step` would still see the entry that was just removed.
    end
    job.attempt, job.interruptions, job.has_steps = 0, 0, true
    job.revision, job.large_size = job.revision + 1, new.large_size
    Calls:put(job.id, new.call)
  end

  function outcomes.Snooze(job, snooze)
    local due_at = now + snooze.delay
    for _, name in ipairs(snooze.unless) do
      due_at = has_step(job, name) and now or due_at
    end
    if snooze.suspends then
      job.suspended_by, job.eligible_since = job.fence, due_at
    elseif is_too_late(job, now + snooze.delay) then
      return end_as_dead(job, 'expired')
    end
    forget_attempt(job, snooze.replaces)
    if snooze.failure then
      end_run(job, 'retried', { outcome = 'snoozed', reason = snooze.reason, retry_at = due_at }, snooze.failure)
    else
      end_run(job, 'snoozed', { retry_at = due_at }, { text = snooze.note ~= '' and snooze.note or nil })
    end
    if snooze.failure or snooze.clears_failure then
      Job.note_failure(job, snooze.reason, snooze.failure)
    end
    job.attempt = job.attempt - 1
    if snooze.restart then
      restart(job, snooze.restart)
    end
    Job.pend(job, due_at, 'busy')
  end

  function outcomes.GiveBack(job, give_back)
    if job.interruptions >= give_back.most then
      return end_as_dead(job, 'interrupted')
    end
    end_run(job, 'given_back', { retry_at = now })
    job.attempt, job.interruptions = job.attempt - 1, job.interruptions + 1
    Job.pend(job, now)
  end

  local REASONS_BEFORE_START = { unreadable = true, exhausted = true, expired = true }

  local function bury_unstarted(bury)
    local job = REASONS_BEFORE_START[bury.reason] and Job.fenced(bury.job, 'fetched')
    if job then
      Job.bury(job, bury.reason, bury.failure)
      return true
    end
    return false
  end

  -- A plain success is just the `id` and `fence` of its run.
  local function settle_run(outcome)
    local job, kind = Job.fenced(outcome.job or outcome, 'running'), outcome.kind or 'Succeed'
    if not job then
      return kind == 'Bury' and bury_unstarted(outcome)
    end
    if kind ~= 'Succeed' and kind ~= 'Bury' and job.cancel_requested_by then
      end_as_dead(job, 'cancelled', outcome.failure)
    else
      outcomes[kind](job, outcome)
    end
    return true
  end

  function steps.settle(ended)
    Job.load_all(ended)
    return map(ended, settle_run)
  end
end

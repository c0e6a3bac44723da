-- Locks and dependencies, by the rules of `acemq.jobs.stores.order`.
--
-- Until its wait ends, a job has the indexes `unmet` (dependencies that have not succeeded) and `failed` (those of
-- them that are dead), and their sizes in fields of the same names.

local line_entry

do
  local MAX_DEPENDANTS_PER_STEP = 1000
  local NEVER = 2 ^ 53 - 1

  local changed_locks = {}
  local followups = {} -- ids of jobs whose dependants this step updates

  function line_entry(job)
    return stamp[job.created_at] .. job.id
  end

  local function due_from_now(job)
    job.due_at = max(job.due_at, now)
    job.eligible_since = job.due_at
  end

  local function set_blocked(job, blocked)
    Job.take(job)
    job.blocked = blocked
    due_from_now(job)
    Job.put(job, 'pending')
  end

  local function mark(job, kind, parent_id, belongs)
    local marked = index[kind .. ':' .. job.id]
    if marked:has(parent_id) ~= belongs then
      (belongs and Index.add or Index.remove)(marked, parent_id)
      job[kind] = job[kind] + (belongs and 1 or -1)
      Jobs:put(job.id, job)
    end
  end

  local function note_dependency(job, parent_id, state)
    if index['unmet:' .. job.id]:has(parent_id) then
      mark(job, 'failed', parent_id, state == 'dead')
      mark(job, 'unmet', parent_id, state ~= 'succeeded')
    end
  end

  local function end_wait(job)
    job.unmet, job.failed = nil, nil
    index['unmet:' .. job.id]:delete()
    index['failed:' .. job.id]:delete()
  end

  local function decide(job)
    if job.blocked ~= 'waiting' then
      if job.state == 'dead' and job.reason == 'dependency' and job.failed == 0 and Job.leave_dead(job) then
        Job.note_failure(job, nil, nil)
        due_from_now(job)
        Job.activate(job)
      end
    elseif job.failed > 0 and not job.after_end then
      local id = index['failed:' .. job.id]:first()
      local why = Jobs:get(id) and ' did not succeed'
        or ' is deleted, so its end is unknown; a requeue runs this job without it'
      local text = 'its dependency ' .. id .. why
      Job.bury(job, 'dependency', { error_type = 'JobFailedError', text = text, traceback = '', fault = 'dependency' })
    elseif job.unmet == job.failed then
      end_wait(job)
      set_blocked(job, job.lock and 'locked')
      if job.lock then
        changed_locks[job.lock] = true
      end
    end
  end

  local function tell_dependants(job)
    Followups:put(job.id, { state = job.state, after = '' })
    index.followups:add(job.id)
    append(followups, job.id)
  end

  -- Let the result of a dependency last as long as its job.
  local function keep_result(job)
    local result = job.has_result and Results:get(job.id)
    if result and result.expires_at < NEVER then
      Results:put_dated(job.id, { task = result.task, value = result.value, expires_at = NEVER }, NEVER)
    end
  end

  -- Make a new job known to its dependencies.
  function Order.link(job, parent_ids)
    Dependencies:put(job.id, parent_ids)
    job.has_dependencies, job.unmet, job.failed = true, 0, 0
    for _, id in ipairs(parent_ids) do
      local parent = Jobs:get(id) -- missing: the deleted holder of a dedupe key
      if not parent or parent.state ~= 'succeeded' then
        index['unmet:' .. job.id]:add(id)
        job.unmet = job.unmet + 1
        if not parent or parent.state == 'dead' then
          mark(job, 'failed', id, true)
        end
        if parent then
          Jobs:edit(id).has_dependants = true
          index['dependants:' .. id]:add(job.id)
          job.created_at = max(job.created_at, parent.created_at + (id > job.id and 1 or 0))
        end
      else
        keep_result(parent)
      end
    end
  end

  function Order.enter(job)
    if job.lock then
      job.blocked, changed_locks[job.lock] = 'locked', true
      index['line:' .. job.lock]:add(line_entry(job))
    end
    if job.unmet then
      job.blocked = 'waiting'
    end
    Job.put(job, 'pending')
    if job.has_dependants then
      tell_dependants(job)
    end
    if job.unmet then
      decide(job)
    end
  end

  function Order.ended(job)
    if job.lock then
      index['line:' .. job.lock]:remove(line_entry(job))
      changed_locks[job.lock] = true
    end
    if job.blocked then
      job.blocked = nil
    elseif job.lock then
      Locks:put(job.lock, nil)
    end
    if job.has_dependants then
      keep_result(job)
      tell_dependants(job)
    end
  end

  function Order.deleted(job)
    if job.has_dependencies then
      Dependencies:put(job.id, nil)
      end_wait(job)
    end
    if job.has_dependants and not Followups:get(job.id) then
      index['dependants:' .. job.id]:delete()
    end
  end

  local function failed_dependencies(job)
    return job.unmet and index['failed:' .. job.id]:all() or NONE
  end

  function Order.has_dead_dependency(job)
    for _, id in ipairs(job.after_end and NONE or failed_dependencies(job)) do
      if (Jobs:get(id) or NONE).state == 'dead' then
        return true
      end
    end
    return false
  end

  -- Before a requeue: dead dependencies may have been requeued in this step, and deleted ones no longer count.
  function Order.refresh(job)
    for _, id in ipairs(failed_dependencies(job)) do
      note_dependency(job, id, (Jobs:get(id) or NONE).state or 'succeeded')
    end
  end

  -- Take over what earlier steps have left. Returns whether there is any.
  function Order.resume()
    followups = index.followups:slice(0, MAX_DEPENDANTS_PER_STEP - 1)
    return #followups > 0
  end

  -- Update at most `most` dependants of a job, and return how many it were.
  local function follow_up(id, most)
    local followup, dependants = Followups:get(id), index['dependants:' .. id]
    if not followup then
      return 0
    end
    local ids = dependants:after(followup.after, most)
    for _, job in ipairs(Jobs:get_all(ids)) do
      if job.unmet then
        note_dependency(job, id, followup.state)
        decide(job)
      end
    end
    if #ids == most then
      Followups:edit(id).after = ids[most]
    else
      Followups:put(id, nil)
      index.followups:remove(id)
      if followup.state == 'succeeded' or not Jobs:get(id) then
        dependants:delete()
      end
    end
    return #ids
  end

  local function pass_on(lock)
    local first = not Locks:get(lock) and index['line:' .. lock]:first()
    local job = first and Jobs:get(after_time(first))
    if job and job.blocked == 'locked' then
      Locks:put(lock, job.id)
      set_blocked(job, nil)
    end
  end

  -- Apply the consequences of a step. Later fetches continue a long cascade.
  function Order.apply()
    local left = MAX_DEPENDANTS_PER_STEP
    for _, id in ipairs(followups) do -- the list grows meanwhile
      left = left - follow_up(id, left)
      if left == 0 then
        woken[ANY_QUEUE] = true
        break
      end
    end
    for lock in pairs(changed_locks) do
      pass_on(lock)
    end
  end
end

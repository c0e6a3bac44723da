-- Moves a job between its states, and keeps all counts and indexes right.

local Job, UNGROUPED, HALF_DONE_FAULT
local ensure_queue, routes, subqueues_of, id_in_subqueue, id_in_lease
local turn_of, turn_entry, index_run, index_member
local is_suspended, is_active, needs_inspection, check_room, call_of, release_claim

do
  Job = {}

  function ensure_queue(name)
    if not Queues:get(name) then
      Queues:edit(name).name = name
      index.queues:add(name)
    end
    return Queues:get(name)
  end

  -- routes[queue][task]: what the jobs of one queue and task change, looked up once for a whole batch.
  routes = lazy(function(queue)
    return lazy(function(task)
      local name = queue .. ' ' .. task
      return {
        name = name,
        queue = Queues:put(queue, ensure_queue(queue)),
        task = Tasks:edit(task),
        points = {},
        has_ended_in = {},
        lists = lazy(function(place)
          return index[place .. ':group:' .. name]
        end),
        subqueues = lazy(function(node)
          return lazy(function(priority)
            local subqueue = task .. ' ' .. node .. ' ' .. priority
            return { name = subqueue, jobs = index['due:' .. queue .. ' ' .. subqueue] }
          end)
        end),
      }
    end)
  end)

  function subqueues_of(queue)
    return map(index['subqueues:' .. queue]:all(), function(name)
      local task, node, priority = string.match(name, '^(%S*) (%S*) (%S*)$')
      local jobs = index['due:' .. queue .. ' ' .. name]
      return { name = name, queue = queue, task = task, node = node, priority = tonumber(priority), jobs = jobs }
    end)
  end

  function id_in_subqueue(entry)
    return sub(entry, 33)
  end

  function id_in_lease(entry)
    return string.match(entry, '%S+', 17)
  end

  -- The place of a group in the round. In the order of names, new groups with growing names would keep it from ending.
  UNGROUPED = '0000000000000000'
  turn_of = lazy(function(group)
    return sub(redis.sha1hex(group), 1, #UNGROUPED)
  end)

  function turn_entry(subqueue, job, due_entry)
    return subqueue.name .. ' ' .. (job.group and turn_of[job.group] or UNGROUPED) .. due_entry
  end

  function index_run(job, change)
    change(index['runs:' .. job.queue], turn_of[job.group] .. job.id)
  end

  function index_member(job, change)
    if job.group then
      change(index['members:' .. job.queue], job.group .. '\0' .. job.id)
    end
  end

  -- `waiting` is `busy`. Early versions have left `suspended_by` as it was, so it names its run.
  function is_suspended(job)
    return job.waiting == 'busy' and job.suspended_by == job.fence
  end

  local function index_pending(job, route, change)
    local subqueue = route.subqueues[job.node][job.priority]
    local entry = stamp[job.due_at] .. stamp[job.created_at] .. job.id
    change(subqueue.jobs, entry)
    if is_suspended(job) then
      change(index.suspended, entry)
      change(index['suspended:' .. job.queue], entry)
    end
    if route.queue.has_groups and job.due_at <= now then
      change(index['turns:' .. job.queue], turn_entry(subqueue, job, entry))
    end
    if change == Index.add then
      index['subqueues:' .. job.queue]:add(subqueue.name)
      woken[job.queue] = true
    end
    if job.node ~= '' then
      index.bound:add(job.schedule or '')
      change(index['bound:' .. (job.schedule or '')], stamp[job.due_at] .. job.id)
    end
  end

  local function index_state(job, change, count)
    local route, state, blocked = routes[job.queue][job.task], job.state, job.blocked
    local queue = route.queue
    queue[state] = queue[state] + count
    if job.group then
      queue.has_groups = true
      if queue.group_cap and state ~= 'pending' then
        index_run(job, change)
      end
    end
    if blocked then
      queue[blocked] = queue[blocked] + count
    elseif state == 'pending' then
      index_pending(job, route, change)
    else
      route.task.in_flight = route.task.in_flight + count
      change(index.leases, stamp[job.lease_until] .. job.id .. ' ' .. job.fetch_id)
      if job.cancel_requested_by then
        change(index['cancels:' .. job.worker], job.id)
      end
    end
  end

  -- The fields that indexes are made of change only between `take` and `put`.
  function Job.take(job)
    index_state(job, Index.remove, -1)
  end

  function Job.put(job, state)
    job.state = state
    index_state(job, Index.add, 1)
    Jobs:put(job.id, job)
  end

  -- Add a job to the lists of a place, or remove it from them.
  function Job.list(job, place, change)
    local entry = stamp[job.finished_at or job.created_at] .. job.id
    change(routes[job.queue][job.task].lists[place], entry)
    if job.group and place == 'active' then
      index_member(job, change)
    end
    if job.dedupe_key and place ~= 'active' then
      EndedKeys.change(job, place, entry, change)
    end
    if job.tags then
      for _, tag in ipairs(job.tags) do
        change(index[place .. ':tag:' .. tag], entry)
      end
    end
    if job.schedule then
      change(index[place .. ':schedule:' .. job.schedule], entry)
      if place == 'active' then
        change(index['active:scope:' .. job.schedule .. ':' .. job.scope], entry)
      end
    end
    if place == 'dead' then
      change(index['dead:reason:' .. job.reason], entry)
      change(index['dead:fault:' .. (job.fault or '')], entry)
    end
  end

  local function count_active(more)
    local counts = Store:edit('counts')
    counts.active = counts.active + more
  end

  -- Suspended jobs are no backlog. The retention removes the entries that releases up to 0.9 leave behind.
  function check_room(max_active)
    local beyond = Store:edit('counts').active - max_active
    if beyond > 0 and beyond > index.suspended:count({ first = stamp[now + 1], before = LAST_BYTE }) then
      refuse('full', { limit = max_active })
    end
  end

  function is_active(job)
    return job and job.state ~= 'succeeded' and job.state ~= 'dead'
  end

  -- Return the job of a run, if the run still has it and the job is in this state.
  function Job.fenced(run, state)
    local job = Jobs:get(run.id)
    return job and job.fence == run.fence and job.state == state and job or nil
  end

  function Job.load_all(runs)
    Jobs:load(map(runs, function(run)
      return (run.job or run).id
    end))
  end

  -- Without its call, which a person may have deleted, a job is unreadable and blocks no other.
  function call_of(id)
    return Calls:get(id) or '["","application/json"]'
  end

  -- Dedupe keys

  -- `alias`: a former name of its task.
  function Job.holder_of_key(job, alias)
    local key = job.dedupe_key and DedupeKeys:get((alias or job.task) .. ':' .. job.dedupe_key)
    return key and (not key.expires_at or key.expires_at > now) and key.job_id or nil
  end

  function Job.take_key(job)
    local id = job.task .. ':' .. job.dedupe_key
    if type(job.dedupe_until) == 'number' then
      local expires_at = now + job.dedupe_until
      DedupeKeys:put_dated(id, { job_id = job.id, expires_at = expires_at }, expires_at)
    else
      DedupeKeys:delete_dated(id)
      DedupeKeys:put(id, { job_id = job.id })
    end
  end

  function Job.free_key(job)
    if type(job.dedupe_until) == 'string' and Job.holder_of_key(job) == job.id then
      DedupeKeys:put(job.task .. ':' .. job.dedupe_key, nil)
    end
  end

  -- Idempotency keys

  -- Follows `acemq.jobs.stores.rules`. Such a job keeps its claim, as its work may be half done or still under way.
  function needs_inspection(job)
    local is_crash = job.reason == 'cancelled' or job.reason == 'timeout' or job.reason == 'zombie'
    return job.state == 'dead'
      and (job.reason == 'zombie' or job.abandoned)
      and not (is_crash and job.retry_after_crash)
  end

  function release_claim(job)
    local claim = Claims:get(job.claim)
    if claim and claim.id == job.id and not claim.completed_until then
      Claims:put(job.claim, nil)
    end
    job.claim = nil
  end

  -- Moves

  -- Make a new or dead job pending.
  function Job.activate(job)
    count_active(1)
    Job.list(job, 'active', Index.add)
    Order.enter(job)
  end

  -- Take a job from the dead ones, for `activate`. False: another job has its dedupe key.
  function Job.leave_dead(job)
    if job.dedupe_until == 'done' then
      if Job.holder_of_key(job) then
        return false
      end
      Job.take_key(job)
    end
    Job.list(job, 'dead', Index.remove)
    job.finished_at = nil
    return true
  end

  -- Return a fetched or running job to its queue. `waiting`: the view while it is not due.
  function Job.pend(job, due_at, waiting)
    Job.take(job)
    job.worker, job.fetch_id, job.lease_until, job.started_at, job.breaker = nil, nil, nil, nil, nil
    job.due_at, job.waiting = due_at, waiting
    Job.put(job, 'pending')
  end

  function Job.finish(job, state, place)
    local route = routes[job.queue][job.task]
    if not route.has_ended_in[place] then
      route.has_ended_in[place] = true
      EndedKeys.extend(place, job.queue, job.task)
    end
    Job.take(job)
    Job.list(job, 'active', Index.remove)
    count_active(-1)
    job.state, job.finished_at, job.fetch_id, job.lease_until = state, now, nil, nil
    Job.list(job, place, Index.add)
    Jobs:put(job.id, job)
    if job.dedupe_key then
      Job.free_key(job)
    end
    if job.claim and not needs_inspection(job) then
      release_claim(job)
    end
    if route.queue.cap or route.queue.group_cap and job.group then
      woken[job.queue] = true
    end
    Order.ended(job)
  end

  function Job.note_failure(job, reason, failure)
    job.reason, job.error_type, job.fault = reason, failure and failure.error_type, failure and failure.fault
    Failures:put(job.id, failure)
  end

  -- Follows `acemq.jobs.stores.sagas`.
  HALF_DONE_FAULT = 'half-done'

  local function is_half_done(job)
    return string.find(job.task, '^saga%.')
      and not (job.reason == 'expired' or job.reason == 'dependency')
      and not string.find(job.error_type or '', '^compensated: ')
      and (job.attempt > 0 or job.interruptions > 0 or job.requeued_by or job.attempts)
      and not (job.max_attempts or job.max_age)
  end

  function Job.bury(job, reason, failure)
    Job.note_failure(job, reason, failure)
    if is_half_done(job) then
      job.fault = HALF_DONE_FAULT
    end
    Job.finish(job, 'dead', 'dead')
    job.waiting = nil -- only now, as it tells `Job.take` that the job is in the indexes of suspended jobs
    append(deaths, { job.id, job.fence, job.task, job.queue, job.attempt, reason, failure and failure.text or '' })
  end

  -- Delete an ended job with all that belongs to it.
  function Job.delete(job, place)
    local id = job.id
    Job.list(job, place, Index.remove)
    Jobs:put(id, nil)
    Calls:put(id, nil)
    if job.reason then
      Failures:put(id, nil)
    end
    if job.has_result then
      Results:delete_dated(id)
    end
    for _, fence in ipairs(job.attempts or NONE) do
      Attempts:put(id .. ':' .. fence, nil)
    end
    if job.claim then
      release_claim(job)
    end
    if job.has_steps then
      index['steps:' .. id]:delete()
    end
    Order.deleted(job)
  end

  -- Forget a pending job whose record a person has deleted. It would block its sub-queue.
  function Job.forget(subqueue, entry)
    local job = { id = id_in_subqueue(entry), due_at = time_of(entry), created_at = time_of(after_time(entry)) }
    job.queue, job.task, job.node, job.priority = subqueue.queue, subqueue.task, subqueue.node, subqueue.priority
    job.state = 'pending'
    Job.take(job)
    Job.delete(job, 'active')
    count_active(-1)
    woken[job.queue] = true
  end
end

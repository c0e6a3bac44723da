-- Stores new jobs.

local needs_memory, store_job

do
  needs_memory = false -- a server at its memory limit refuses new jobs, and nothing else

  local function due_time(new)
    return max(now, new.run_at or now + (new.delay or 0))
  end

  -- `new`: the fields of the `job`, its `call`, and `delay` or `run_at`.
  function store_job(new, parent_ids)
    local job = setmetatable(new.job, Jobs.metatable)
    job.created_at, job.due_at = now, due_time(new)
    if parent_ids then
      Order.link(job, parent_ids)
    end
    if job.due_at ~= job.created_at then
      job.eligible_since, job.scheduled_for = job.due_at, job.scheduled_for or job.due_at
    end
    if job.dedupe_key then
      Job.take_key(job)
    end
    Calls:put(job.id, new.call)
    index.groups:add(routes[job.queue][job.task].name)
    Job.activate(job)
    needs_memory = true
  end

  -- Give a job the call, the group and the due time of a new one.
  -- Returns its id, unless it keeps its key beyond its start or lacks the lock of the new one.
  local function replace_job(id, new)
    local job = Jobs:get(id)
    if job and job.dedupe_until == 'started' and job.attempt == 0 and (new.job.lock or job.lock) == job.lock then
      if job.group ~= new.job.group then
        Job.take(job)
        index_member(job, Index.remove)
        job.group = new.job.group
        index_member(job, Index.add)
        Job.put(job, job.state)
      end
      Job.pend(job, due_time(new))
      job.eligible_since, job.scheduled_for = job.due_at, job.due_at
      job.revision, job.large_size = job.revision + 1, new.job.large_size
      job.cost, job.group_rate = new.job.cost, new.job.group_rate
      Calls:put(id, new.call)
      needs_memory = true
      return id
    end
  end

  -- Return the dependencies of a job, each once. A duplicate stands for the job that has its dedupe key.
  local function resolve_dependencies(ids, holders)
    local resolved, seen = {}, {}
    for _, given in ipairs(ids) do
      local id = holders[given] or given
      if not (holders[given] or Jobs:get(id)) then
        return refuse('unknown_dependency', { job_id = id })
      end
      if not seen[id] then
        seen[id] = true
        append(resolved, id)
      end
    end
    return resolved
  end

  -- Returns the job that has the dedupe key, by the id of each duplicate.
  function steps.insert(request)
    local holders, later = {}, {}
    for _, new in ipairs(request.jobs) do
      later[new.job.id] = true
    end
    Job.load_all(request.jobs)
    for _, new in ipairs(request.jobs) do
      local id = new.job.id
      later[id] = nil
      if not Jobs:get(id) then -- also a first call may arrive after its repetition
        local parent_ids = new.after and resolve_dependencies(new.after, holders)
        if refusal then
          return
        end
        holders[id] = Job.holder_of_key(new.job)
        for _, alias in ipairs(new.aliases or NONE) do
          holders[id] = holders[id] or Job.holder_of_key(new.job, alias)
        end
        if holders[id] and new.replace and not later[holders[id]] then
          holders[id] = replace_job(holders[id], new)
        end
        if not holders[id] then
          store_job(new, parent_ids)
        end
      end
    end
    if needs_memory and request.needs_room then
      check_room(request.max_active)
    end
    return holders
  end
end

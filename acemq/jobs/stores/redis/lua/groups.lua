-- Keeps the indexes of groups in line with the sub-queues, and counts the jobs of groups.
--
-- A job that is due later enters `turns` at a fetch. Versions up to 0.2 have moved jobs without these indexes. So the
-- sub-queues and the jobs are the truth, and fetches repair the indexes in bounded batches.

local Groups

do
  local REPAIR_BATCH_SIZE, MAX_REPAIRS_PER_STEP = 250, 2000
  local CHECK_INTERVAL = 10 * SECOND

  -- `is_behind`: the next fetch has more to repair, and can find more jobs. This one checks each entry that it takes.
  Groups = { is_behind = false }
  local repairs_left = MAX_REPAIRS_PER_STEP

  local function read_batch(list, after, before)
    local entries = list:after(after or '', REPAIR_BATCH_SIZE, before)
    repairs_left = repairs_left - #entries
    return entries, entries[REPAIR_BATCH_SIZE]
  end

  -- Return how many more due jobs a sub-queue has than entries in `turns`.
  local function count_missing(subqueue, turns)
    subqueue.due = subqueue.jobs:count({ before = stamp[now + 1] })
    return subqueue.due - turns:count(beginning_with(subqueue.name .. ' '))
  end

  -- Add the jobs that have become due since `state.promoted`. If that is not enough, begin again with the first.
  local function promote(subqueue, turns, state)
    local missing, last = count_missing(subqueue, turns), nil
    if missing ~= 0 and repairs_left <= 0 then
      return missing
    elseif missing ~= 0 then
      local entries
      entries, last = read_batch(subqueue.jobs, state.promoted, stamp[now + 1])
      Jobs:load(map(entries, id_in_subqueue))
      for _, entry in ipairs(entries) do
        local job = Jobs:get(id_in_subqueue(entry))
        if job then
          turns:add(turn_entry(subqueue, job, entry))
          index_member(job, Index.add)
        else
          Job.forget(subqueue, entry)
        end
      end
      turns:flush()
      missing = count_missing(subqueue, turns)
    end
    state.promoted = missing ~= 0 and last or missing > 0 and '' or stamp[now]
    return missing
  end

  -- By the name of an index: whether an entry is still true.
  local checks = {
    turns = function(entry, queue)
      local subqueue, due_entry = string.match(entry, '^(%S* %S* %S*) ' .. string.rep('.', #UNGROUPED) .. '(.*)')
      return time_of(due_entry) <= now and index['due:' .. queue .. ' ' .. subqueue]:has(due_entry)
    end,
    runs = function(entry)
      return (Jobs:get(sub(entry, #UNGROUPED + 1)) or NONE).lease_until
    end,
    members = function(entry)
      return is_active(Jobs:get(string.match(entry, '%z(.*)')))
    end,
  }

  -- Check the next batch of each index. After a find, the next fetch continues at once.
  local function remove_outdated(queue, round)
    round.check_at = now + CHECK_INTERVAL
    for name, is_true in pairs(checks) do
      local list, entries = index[name .. ':' .. queue], nil
      entries, round[name] = read_batch(list, round[name])
      for _, entry in ipairs(entries) do
        if not is_true(entry, queue) then
          list:remove(entry)
          round.check_at, Groups.is_behind = nil, true
        end
      end
      list:flush()
    end
  end

  -- Prepare a fetch. Each sub-queue gets `due`, its number of due jobs, and its `state` in the record of the round.
  function Groups.update(queue, subqueues)
    local round, turns, states = Rounds:edit(queue.name), index['turns:' .. queue.name], {}
    for _, subqueue in ipairs(subqueues) do
      subqueue.state = (round.subqueues or NONE)[subqueue.name] or {}
      states[subqueue.name] = subqueue.state
      local missing = promote(subqueue, turns, subqueue.state)
      Groups.is_behind = Groups.is_behind or missing ~= 0
      round.check_at = missing >= 0 and round.check_at or nil
    end
    round.subqueues, round.fetches = states, (round.fetches or 0) + 1
    if (round.check_at or now) <= now and repairs_left > 0 then
      remove_outdated(queue.name, round)
    end
  end

  -- Delete the indexes of a queue that needs them no more. Its fetches are the quicker for it.
  function Groups.forget_unused(queue)
    local name, is_empty = queue.name, queue.pending + queue.fetched + queue.running == 0
    if queue.has_groups and (is_empty or not (queue.group_cap or index['members:' .. name]:first())) then
      for kind in pairs(checks) do
        index[kind .. ':' .. name]:delete()
      end
      Rounds:put(name, nil)
      Queues:edit(name).has_groups = queue.group_cap and true
    end
  end

  -- Returns entries of `leases`, each with the id, queue and group of its job.
  function steps.runs(request)
    return map(index.leases:after(request.after, request.most), function(entry)
      local job = Jobs:get(id_in_lease(entry)) or NONE
      return { entry, { id_in_lease(entry), job.queue or false, job.group or false } }
    end)
  end

  local MEMBERS_PER_READ, READS_PER_STEP = 20, 100

  -- Returns the next groups that have more than `above` unfinished jobs, and where to continue if there may be more.
  function steps.groups(request)
    local members, found, after = index['members:' .. request.queue], {}, request.after
    for _ = 1, READS_PER_STEP do
      local sizes, last = {}, nil
      for _, entry in ipairs(members:after(after .. '\1', MEMBERS_PER_READ)) do
        last = string.match(entry, '^%Z*')
        sizes[last] = (sizes[last] or 0) + 1
      end
      if not last then
        return { found, false }
      end
      after, sizes[last] = last, members:count(beginning_with(last .. '\0'))
      for group, size in pairs(sizes) do
        append(found, size > request.above and { group, size, hold_of(request.queue, turn_of[group]) or false } or nil)
      end
    end
    return { found, after }
  end
end

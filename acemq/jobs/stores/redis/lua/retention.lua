-- Deletes what is older than its retention. No key has a time-to-live, as its entries in indexes would stay.

do
  local LONGEST_LEAD = 24 * 60 * MINUTE -- as in `acemq.jobs.values.limits`

  function steps.lease_retention(request)
    local lease = Store:get('retention')
    local left = lease and lease.worker ~= request.worker and lease.expires_at - now or 0
    if left > 0 and left <= LONGEST_LEAD then
      return left
    end
    Store:put('retention', { worker = request.worker, expires_at = now + request.lease })
    return 0
  end

  local MAX_SKIPPED_SAGAS = 10000

  -- Remove and return the first entries until `time`, but not those of half done sagas.
  local function pop_expired(place, group, time, most)
    local list, half_done = index[place .. ':group:' .. group], index['dead:fault:' .. HALF_DONE_FAULT]
    if place ~= 'dead' or not string.find(group, ' saga%.') then
      return list:pop_until(time, most)
    end
    local old = {}
    for _, entry in ipairs(list:first_until(time, most + min(half_done:count(NONE), MAX_SKIPPED_SAGAS))) do
      if #old < most and not half_done:has(entry) then
        list:remove(entry)
        append(old, entry)
      end
    end
    return old
  end

  local function purge_jobs(place, setting, default, most)
    local count = 0
    for _, group in ipairs(index.groups:all()) do
      local kept = Queues:get(string.match(group, '%S+'))[setting] or default
      local old = kept and pop_expired(place, group, now - kept, most - count) or NONE
      for _, job in ipairs(Jobs:get_all(map(old, after_time))) do
        Job.delete(job, place)
      end
      count = count + #old
    end
    return count
  end

  local function purge_dated(records, kept, most)
    local old = kept and records:by_time():pop_until(now - kept, most) or NONE
    for _, entry in ipairs(old) do
      records:delete_dated(after_time(entry))
    end
    return #old
  end

  local function purge_starts(most)
    local count = 0
    for _, key in ipairs(index.rates:all()) do
      count = count + #index['starts:' .. key]:pop_until(now - Rates:get(key).per, most - count)
    end
    return count
  end

  local function purge_idle_groups(most)
    local idle = GroupRates:by_time():pop_until(now, most)
    for _, id in ipairs(map(idle, after_time)) do
      GroupRates:delete_dated(id)
      index['starts:group:' .. id]:delete()
    end
    return #idle
  end

  local function is_ahead(rate)
    return (rate.latest_start or now) > now + LONGEST_LEAD
  end

  -- Reset the rates that have counted a start before the clock was set back. Returns the number of groups.
  local function reset_rates_ahead(most)
    for _, key in ipairs(index.rates:all()) do
      if is_ahead(Rates:get(key)) then
        windows[key]:reset()
      end
    end
    local ids = map(GroupRates:by_time():descending({ first = stamp[now + LONGEST_LEAD] }, most), after_time)
    local count = 0
    GroupRates:load(ids)
    for _, id in ipairs(ids) do
      if is_ahead(GroupRates:get(id) or NONE) then
        reset_group(string.match(id, '^(%S+) (.*)'))
        count = count + 1
      end
    end
    return count
  end

  local function is_entry_of_suspended(entry)
    local job = Jobs:get(id_in_subqueue(entry))
    return job and job.state == 'pending' and is_suspended(job) and stamp[job.due_at] == stamp[time_of(entry)]
  end

  -- Releases up to 0.9 leave a cancelled workflow in the indexes of suspended jobs.
  -- A step reads at most `most` entries of these indexes, and the next one continues there.
  local function purge_suspensions(most)
    local names = map(index.queues:all(), function(queue)
      return 'suspended:' .. queue
    end)
    append(names, 'suspended')
    local start = Store:get('sweep') or { position = 1, after = '' }
    local after, removed = start.after, 0
    for position = start.position, #names do
      local suspended = index[names[position]]
      local entries = suspended:after(after, most)
      Jobs:load(map(entries, id_in_subqueue))
      for _, entry in ipairs(entries) do
        if not is_entry_of_suspended(entry) then
          suspended:remove(entry)
          removed = removed + 1
        end
      end
      if #entries == most then
        Store:put('sweep', { position = position, after = entries[most] })
        return removed
      end
      after, most = '', most - #entries
    end
    if Store:get('sweep') then
      Store:put('sweep', nil)
    end
    return removed
  end

  local function forget_empty_indexes()
    for _, group in ipairs(index.groups:all()) do
      local name = ':group:' .. group
      if not (index['active' .. name]:first() or index['archive' .. name]:first() or index['dead' .. name]:first()) then
        index.groups:remove(group)
        index['archive:keys:' .. group]:delete() -- releases up to 0.9 leave entries behind
        index['dead:keys:' .. group]:delete()
      end
    end
    for _, queue in ipairs(index.queues:all()) do
      Groups.forget_unused(Queues:get(queue))
      for _, subqueue in ipairs(subqueues_of(queue)) do
        if not subqueue.jobs:first() then
          index['subqueues:' .. queue]:remove(subqueue.name)
        end
      end
    end
  end

  function steps.purge_expired(request)
    local retention, most = request.retention, request.most
    local purged = {
      done = purge_jobs('archive', 'keep_done', retention.done, most),
      dead = purge_jobs('dead', 'keep_dead', retention.dead, most),
      keys = purge_dated(DedupeKeys, 0, most) + purge_dated(Claims, 0, most),
      other = purge_dated(Results, 0, most)
        + purge_dated(Audit, retention.audit, most)
        + purge_dated(Points, retention.series, most)
        + purge_dated(Occurrences, retention.occurrences, most)
        + purge_dated(Scopes, request.scopes, most)
        + purge_dated(Workers, request.workers, most)
        + purge_suspensions(most)
        + purge_starts(most)
        + purge_idle_groups(most)
        + reset_rates_ahead(most),
    }
    if max(purged.done, purged.dead) < most then
      forget_empty_indexes()
    end
    return purged
  end

  -- The operations of `acemq.jobs.stores.cancelled`.

  local function is_expired(job, kept)
    return job ~= nil and job.state == 'dead' and job.finished_at <= now - kept and not Queues:get(job.queue).keep_dead
  end

  -- Returns a page, and the entry after which the next one begins. A compensated saga is stored as cancelled.
  function steps.cancelled(request)
    local entries = index['dead:reason:cancelled']:after(request.after, request.most, stamp[now - request.kept + 1])
    local ids = {}
    for _, job in ipairs(Jobs:get_all(map(entries, after_time))) do
      if job.fault ~= HALF_DONE_FAULT and is_expired(job, request.kept) then
        append(ids, job.id)
      end
    end
    return { ids, entries[request.most] or false }
  end

  -- Returns followers, for how many of the jobs it has found all, and the last dependant that it has read of the next.
  function steps.followers(request)
    local found, after, left = {}, request.after, request.most
    for position, id in ipairs(request.ids) do
      local ids = index['dependants:' .. id]:after(after, left)
      for _, job in ipairs(Jobs:get_all(ids)) do
        if job.state == 'dead' and job.reason == 'dependency' then
          append(found, { job.id, id, is_expired(job, request.kept) })
        end
      end
      if #ids == left then
        return { found, position - 1, ids[left] }
      end
      after, left = '', left - #ids
    end
    return { found, #request.ids, '' }
  end

  function steps.delete_expired(request)
    Jobs:load(request.ids)
    for position, id in ipairs(request.ids) do
      if not is_expired(Jobs:get(id), request.kept) then
        return position - 1
      end
      Job.delete(Jobs:get(id), 'dead')
    end
    return #request.ids
  end
end

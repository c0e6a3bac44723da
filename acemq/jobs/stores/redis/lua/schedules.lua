-- Schedules and their occurrences. A schedule has its `ScheduleRecord` as `json`, and the fields that steps read.

do
  local function checked_until(name, scope)
    return (Scopes:get(name .. ':' .. scope) or NONE).checked_until
  end

  local function set_checked_until(name, scope, time)
    local dated = scope == 'cluster' and math.huge or time -- the retention deletes only the scopes of nodes
    Scopes:put_dated(name .. ':' .. scope, { checked_until = time }, dated, { ['scopes:' .. name] = scope })
  end

  local function show_schedule(name, node)
    local schedule = Schedules:get(name)
    local scope = schedule and (schedule.scope == 'node' and 'node/' .. node or 'cluster')
    return schedule and { json = schedule.json, checked_until = checked_until(name, scope) }
  end

  function steps.schedule(request)
    return show_schedule(request.name, request.node)
  end

  function steps.schedules(request)
    return map(index.schedules:after(request.after, request.most), function(name)
      return show_schedule(name, request.node)
    end)
  end

  function steps.save_schedule(request)
    local name = request.name
    if ((Schedules:get(name) or NONE).revision or 0) ~= request.expected then
      return false
    end
    Schedules:put(name, request.schedule)
    index.schedules:add(name)
    if request.restart then
      local scopes = index['scopes:' .. name]:all()
      append(scopes, 'cluster')
      for _, scope in ipairs(scopes) do
        -- As in `ScheduleChange.restart_from`
        local seen = checked_until(name, scope) or now
        local start = max(seen, now)
        for _, time in ipairs(request.kept_times) do
          if seen < time and time <= now then
            start = time - 1
            break
          end
        end
        set_checked_until(name, scope, start)
      end
    end
    if request.actor then
      audit(request, 'edit_schedule', name)
    end
    return true
  end

  function steps.remove_schedule(request)
    local name = request.name
    if (Schedules:get(name) or NONE).revision ~= request.revision then
      return false
    end
    Schedules:put(name, nil)
    index.schedules:remove(name)
    for _, scope in ipairs(index['scopes:' .. name]:all()) do
      Scopes:delete_dated(name .. ':' .. scope)
    end
    audit(request, 'remove_schedule', name)
    return true
  end

  -- Return the job because of which an occurrence gets none.
  local function overlapping_job(occurrence, request)
    local entry = request.overlap == 'skip'
      and index['active:scope:' .. occurrence.name .. ':' .. occurrence.scope]:first()
    return entry and after_time(entry)
  end

  local function store_occurrence(occurrence, new, request)
    local entries = { ['occurrences:' .. occurrence.name] = stamp[occurrence.due_at] .. occurrence.id }
    Occurrences:put_dated(occurrence.id, occurrence, occurrence.made_at, entries)
    if new then
      local job = new.job
      job.schedule, job.scope = occurrence.name, occurrence.scope
      job.occurrence, job.scheduled_for = occurrence.id, occurrence.due_at
      store_job(new)
      check_room(request.max_active)
    end
  end

  function steps.tick(request)
    local schedule, stored = Schedules:get(request.name) or NONE, {}
    if not schedule.enabled or schedule.revision ~= request.revision then
      return nil
    end
    if checked_until(request.name, request.scope) ~= request.seen or request['until'] > now then
      return nil
    end
    for _, due in ipairs(request.due) do
      local occurrence = due.occurrence
      if not Occurrences:get(occurrence.id) then
        local active = due.new and overlapping_job(occurrence, request)
        if active then
          occurrence.outcome, occurrence.job_id, due.new = 'skipped', active, nil
        end
        store_occurrence(occurrence, due.new, request)
        append(stored, occurrence)
      end
    end
    set_checked_until(request.name, request.scope, request['until'])
    return stored
  end

  function steps.trigger(request)
    local occurrence = request.occurrence
    if Occurrences:get(occurrence.id) then
      return
    end
    if not Schedules:get(occurrence.name) then
      return refuse('unknown_schedule', { schedule = occurrence.name })
    end
    local active = overlapping_job(occurrence, request)
    if active then
      return refuse('schedule_busy', { schedule = occurrence.name, job_id = active })
    end
    store_occurrence(occurrence, request.new, request)
    audit(request, 'trigger', occurrence.name, { occurrence.job_id })
  end

  function steps.occurrences(request)
    return Occurrences:get_all(map(index['occurrences:' .. request.name]:descending(request, request.most), after_time))
  end
end

-- The circuit breakers of tasks. Follows `breaker_after` and `breaker_forced` of `acemq.jobs.stores.transitions`.

local state_of_breaker

do
  function state_of_breaker(breaker)
    if not (breaker and breaker.is_open) then
      return 'closed'
    end
    return breaker.open_until and breaker.open_until <= now and 'half_open' or 'open'
  end

  local function show_breaker(task)
    local breaker = Breakers:get(task)
    local state = state_of_breaker(breaker)
    return {
      task = task,
      state = state,
      generation = breaker.generation,
      ['until'] = state == 'open' and breaker.open_until or nil,
      forced_by = breaker.forced_by,
    }
  end

  local function edit_breaker(task)
    index.breakers:add(task)
    return Breakers:edit(task)
  end

  local function count_anew(breaker, since)
    breaker.window_since, breaker.failures, breaker.ended, breaker.good = since, 0, 0, 0
  end

  local function open_breaker(breaker, open_until, forced_by)
    breaker.is_open, breaker.open_until, breaker.forced_by = true, open_until, forced_by
    breaker.generation = breaker.generation + 1
    count_anew(breaker)
  end

  local function close_breaker(breaker)
    breaker.is_open, breaker.open_until, breaker.forced_by = nil, nil, nil
    count_anew(breaker)
    woken[ANY_QUEUE] = true
  end

  local function count_report(report)
    local breaker, limits = edit_breaker(report.task), report.breaker
    breaker.probes = limits.probes
    local state = report.generation == breaker.generation and state_of_breaker(breaker)
    if state == 'half_open' then
      breaker.good = breaker.good + report.succeeded
      if report.failed > 0 then
        open_breaker(breaker, now + limits.open_for)
      elseif breaker.good >= limits.successes then
        close_breaker(breaker)
      end
    elseif state == 'closed' then
      if not breaker.window_since or breaker.window_since + limits.within <= now then
        count_anew(breaker, now)
      end
      breaker.failures = breaker.failures + report.failed
      breaker.ended = breaker.ended + report.failed + report.succeeded
      if breaker.failures >= max(limits.failures, limits.ratio * breaker.ended) then
        open_breaker(breaker, now + limits.open_for)
      end
    end
    return report.task
  end

  function steps.report(request)
    return map(map(request.reports, count_report), show_breaker)
  end

  function steps.force_breaker(request)
    local breaker = edit_breaker(request.task)
    if request.open and not breaker.forced_by then
      open_breaker(breaker, nil, request.actor.by)
      audit(request, 'force_breaker', request.task)
    elseif not request.open and breaker.is_open then
      close_breaker(breaker)
      audit(request, 'force_breaker', request.task)
    end
    return show_breaker(request.task)
  end

  function steps.breakers()
    return map(index.breakers:all(), show_breaker)
  end
end

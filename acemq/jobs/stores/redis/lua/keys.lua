-- Finds the ended jobs of a dedupe key, without reading the others of their task.
--
-- Each list of ended jobs has an index by key. Releases up to 0.9 do not write it. So the record of the task has the
-- span of time that the index covers, and a list with a job outside of that span is searched job by job.

local EndedKeys

do
  EndedKeys = {}

  local NO_SPAN = { first = 0, last = -1 }

  local function of_list(place, queue, task)
    local name = queue .. ' ' .. task
    return index[place .. ':group:' .. name], index[place .. ':keys:' .. name]
  end

  local function span_of(place, queue, task)
    return ((Tasks:get(task) or NONE).key_spans or NONE)[place .. ' ' .. queue] or NO_SPAN
  end

  local function has_later_job(list, span)
    return list:count({ first = stamp[span.last + 1] }) > 0
  end

  -- A step calls this once, before it adds jobs to the list.
  function EndedKeys.extend(place, queue, task)
    local list, keys = of_list(place, queue, task)
    local span, record = span_of(place, queue, task), Tasks:edit(task)
    if has_later_job(list, span) then
      keys:delete()
      span = { first = now + 1, last = now }
    end
    record.key_spans = record.key_spans or {}
    record.key_spans[place .. ' ' .. queue] = { first = span.first, last = max(span.last, now) }
  end

  -- `entry`: that of the job in its list.
  function EndedKeys.change(job, place, entry, change)
    local _, keys = of_list(place, job.queue, job.task)
    change(keys, job.dedupe_key .. '\0' .. entry)
  end

  -- Return the newest entries of a list that have the key, and where to continue. Nothing: the index cannot tell.
  function EndedKeys.find(list_name, key, range, most)
    local place, queue, task = string.match(list_name, '^(%l+):group:(%S+) (%S+)$')
    if not place or place == 'active' then
      return nil
    end
    local list, keys = of_list(place, queue, task)
    local span = span_of(place, queue, task)
    if has_later_job(list, span) or list:count({ before = stamp[span.first] }) > 0 then
      return nil
    end
    local prefix = key .. '\0'
    local of_key = { first = prefix .. (range.first or ''), before = prefix .. (range.before or LAST_BYTE) }
    local entries = map(keys:descending(of_key, most), function(entry)
      return sub(entry, #prefix + 1)
    end)
    local found = {}
    for _, entry in ipairs(entries) do
      append(found, list:has(entry) and entry or nil) -- 0.9 leaves the entry of a job that it requeues or deletes
    end
    return found, entries[most]
  end
end

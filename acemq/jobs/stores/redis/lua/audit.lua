-- The record of what operators have done.

local audit

do
  local SAMPLE_SIZE = 10

  -- `request` has the `actor`, and may have a `detail`. `ids`: the jobs that were changed.
  -- `count`: their number, if `ids` is only a sample.
  function audit(request, action, target, ids, skipped, count)
    local counts, record = Store:edit('counts'), {}
    for name, value in pairs(request.actor) do -- one step may write several records
      record[name] = value
    end
    counts.audited = counts.audited + 1
    record.id, record.at = string.format('%012d', counts.audited), now
    record.action, record.target, record.detail = action, target, request.detail ~= '' and request.detail or nil
    record.affected, record.skipped = count or ids and #ids or 1, skipped
    record.sample = ids and { unpack(ids, 1, min(#ids, SAMPLE_SIZE)) }
    Audit:put_dated(record.id, record, now, { ['audits:' .. target] = stamp[now] .. record.id })
  end

  function steps.record_act(request)
    audit(request, request.action, request.target, request.affected, request.skipped, request.count)
  end

  function steps.audit(request)
    local list = request.target and index['audits:' .. request.target] or Audit:by_time()
    return Audit:get_all(map(list:descending(request, request.most), after_time))
  end
end

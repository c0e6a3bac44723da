-- Runs the step, and writes its changes. The reply has the form of `StepReply`.

local stored_layout = call('GET', KEYS[1])
local is_readable, layout = true, nil
if stored_layout then
  is_readable, layout = pcall(unpack_record, stored_layout)
else -- the caller notices by `created_at` that a server has lost its data
  layout = Store:put('layout', { job_store = LAYOUT_VERSION, created_at = call('TIME') })
end
if not (is_readable and type(layout) == 'table' and layout.job_store) then
  foreign_key(KEYS[1])
end

function steps.create()
  return not stored_layout
end

function steps.check()
  if not stored_layout then
    refuse('missing', { prefix = PREFIX })
  end
end

function steps.now()
  return now
end

local result
if layout.job_store > LAYOUT_VERSION then
  refuse('newer', { found = layout.job_store, known = LAYOUT_VERSION })
else
  result = steps[ARGV[3]](unpack_record(ARGV[4]))
end
if refusal then
  return pack({ refusal = refusal })
end

Order.apply()
local queues = keys_of(woken)
local reply = pack({ result = result, woken = queues, deaths = deaths, created_at = layout.created_at })
local writes = plan_writes()
if writes then
  commit(writes, needs_memory)
end
if queues[1] then
  redis.pcall('PUBLISH', CHANNEL, table.concat(queues, ' ')) -- without the right to the channel, workers poll
end
return reply

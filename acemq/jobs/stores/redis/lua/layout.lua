-- All keys of the store. Fields have the names of the values in `acemq.jobs.values`.

local LAYOUT_VERSION = 1

-- One record each: `layout`, `counts`, `retention`, `sweep`.
local Store = Records.of('store', { defaults = { active = 0, audited = 0 } })

-- By the id of a job. Each step rewrites `job`, so all that is large has a record of its own.
-- `eligible_since` and `scheduled_for` are left out while they equal `created_at`.
local Jobs = Records.of('job', {
  defaults = { node = '', priority = 0, fence = 0, attempt = 0, interruptions = 0, revision = 1 },
})
local Calls = Records.of('call', { is_text = true }) -- arguments and headers, as JSON
local Failures = Records.of('failure') -- the last one
local Dependencies = Records.of('after')
local Followups = Records.of('followup') -- how far the dependants know the job's state
local Results = Records.of('result')
local Attempts = Records.of('attempt') -- {job}:{fence}

-- By name.
local Queues = Records.of('queue', {
  defaults = { pending = 0, locked = 0, waiting = 0, fetched = 0, running = 0, revision = 1 },
})
local Tasks = Records.of('task', { defaults = { in_flight = 0 } })
local Breakers = Records.of('breaker', { defaults = { generation = 0, probes = 1, failures = 0, ended = 0, good = 0 } })
local Rates = Records.of('rate', { defaults = { serial = 0 } })
local Locks = Records.of('lock', { is_text = true }) -- the job that has it
local Rounds = Records.of('round') -- of a queue with groups: where fetches and repairs continue
local Schedules = Records.of('schedule')
local Workers = Records.of('worker')

-- {queue} {turn}
local GroupRates = Records.of('group-rate', { defaults = { serial = 0, held_until = 0, kept_until = 0 } })
local DedupeKeys = Records.of('dedupe') -- {task}:{key}
local Claims = Records.of('claim') -- {task}:{key}
local Scopes = Records.of('scope') -- {schedule}:{scope}
local Occurrences = Records.of('occurrence')
local Points = Records.of('point') -- {minute} {queue} {task} {outcome}
local Audit = Records.of('audit')

-- index                                    entries
-- due:{queue} {task} {node} {priority}     {due}{created}{id}          a sub-queue
-- suspended, suspended:{queue}             {due}{created}{id}
-- subqueues:{queue}                        {task} {node} {priority}
-- turns:{queue}                            {sub-queue} {turn}{entry}   its due jobs, while the queue has groups
-- runs:{queue}                             {turn}{id}                  fetched and running jobs under a group cap
-- members:{queue}                          {group}\0{id}               unfinished jobs with a group
-- leases                                   {expiry}{id} {fetch id}     fetched and running jobs
-- cancels:{worker}                         {id}
-- bound:{schedule}                         {due}{id}                   pending jobs that are bound to a node
-- bound                                    {schedule}
-- {place}:group:{queue} {task}             {created or finished}{id}   lists of active, archived and dead jobs
-- {place}:{tag|schedule|…}:{value}         the same
-- {place}:keys:{queue} {task}              {key}\0{finished}{id}       archived and dead jobs with a dedupe key
-- groups                                   {queue} {task}
-- line:{lock}                              {created}{id}               unfinished jobs with this lock
-- dependants:{id}, unmet:{id}, failed:{id} {id}
-- followups                                {id}
-- starts:{rate}                            {time}{serial}              the serial advances by the cost
-- holds:{queue}                            {end}{turn}                 groups that are or were held
-- steps:{id}                               {name}\0{result}            one key, so that it is quick to delete
-- scopes:{schedule}                        {scope}
-- queues, breakers, rates, schedules       {name}
-- live-workers                             {expiry}{id}
-- occurrences:{schedule}, audits:{target}  {time}{id}
-- by-time:{kind}                           {time}{id}                  dated records

-- Changes the list of queues that may hold messages with an expiry. Each has the time of its last note.
-- KEYS: the list. ARGV: "add" and queues; or "remove", a time, and queues that were empty after it.

local expiring = KEYS[1]
call('ZREM', expiring, '') -- see `ignore_memory_limit`
if ARGV[1] == 'add' then
  local now = server_time()
  for at = 2, #ARGV do call('ZADD', expiring, now, ARGV[at]) end
else
  for at = 3, #ARGV do
    if (tonumber(call('ZSCORE', expiring, ARGV[at])) or 0) < tonumber(ARGV[2]) then call('ZREM', expiring, ARGV[at]) end
  end
end

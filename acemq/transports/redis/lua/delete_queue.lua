-- Deletes a queue's messages, and marks it as deleted. ARGV: …, 1 to delete only an empty queue.
-- Returns nil for a missing queue, or 1 if it was deleted.

local MAX_WAKE_UPS = 32

if call('HGET', meta, 'id') ~= queue_id then return false end
if ARGV[3] == '1' and stream_lengths() + call('ZCARD', delayed) > 0 then return 0 end

call('UNLINK', unpack(KEYS))
-- The mark keeps clients that still find the queue's declaration from creating it again.
call('HSET', meta, 'deleted', queue_id)
for _ = 1, MAX_WAKE_UPS do call('RPUSH', wake_ups, 1) end
call('PEXPIRE', wake_ups, MAX_WAIT)
return 1

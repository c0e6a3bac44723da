-- Gives one client in each period the turn to clean up. If Redis evicts the turn, more clients clean up.
-- KEYS: the turn, the count of turns, the list of `list_expiring.lua`. ARGV: the period in milliseconds.
-- Returns nil, or the number of the turn, the time, and the listed queues.

local turn, turns, expiring = unpack(KEYS)
call('ZREM', expiring, '') -- see `ignore_memory_limit`
if not call('SET', turn, 1, 'NX', 'PX', ARGV[1]) then return false end
return {call('INCR', turns), server_time(), call('ZRANGE', expiring, 0, -1)}

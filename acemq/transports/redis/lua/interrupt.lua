-- Ends the wait before a fetch. KEYS: the queue's hash, the list of that fetch.
-- ARGV: the items to push. The wait takes one; a second one stays, and withdraws the fetch.

ignore_memory_limit(KEYS[1])
call('RPUSH', KEYS[2], unpack(ARGV))
call('EXPIRE', KEYS[2], 30)

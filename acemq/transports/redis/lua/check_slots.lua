-- KEYS: two keys with different hash tags. A server with shards refuses to run it.

return 1

-- Keys, limits and time of the scripts for one queue. keys.py describes the keys.
-- A member names a stream entry: "{level}:{entry id}". Times are milliseconds of the server's clock.

local meta, leased, holders, returned, retrying, counts, rewritten, delayed, delayed_entries, wake_ups, standby,
  first_stream = unpack(KEYS, 1, 12)
local queue_id, levels = ARGV[1], tonumber(ARGV[2])
local extra_key = KEYS[12 + levels]

local LEASE_MARGIN = 100 -- a consumer gives a delivery up before another one can get it
local MAX_MOVES = 500

local now = server_time()

-- Gives the mark of a deleted queue a lifetime. While the queue is still declared, Redis must not evict the mark.

local MARK_SECONDS = 600

local id, deleted = unpack(call('HMGET', meta, 'id', 'deleted'))
if deleted == queue_id and not id then call('EXPIRE', meta, MARK_SECONDS) end

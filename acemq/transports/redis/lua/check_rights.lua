-- Uses a command of each kind that the transport needs, so that a missing right shows when it connects.
-- KEYS: an unused key. It leaves an item there for the client's BLPOP.

local key = KEYS[1]
for _, command in ipairs({
  {'TIME'}, {'UNLINK', key}, {'GET', key}, {'HDEL', key, ''}, {'ZREM', key, ''}, {'XRANGE', key, '-', '+'},
  {'XADD', key, 'NOMKSTREAM', '*', 'b', ''}, {'EXISTS', key},
  {'EXPIRE', key, 10}, {'RPUSH', key, 1}, {'EXPIRE', key, 10},
}) do
  local reply = redis.pcall(unpack(command))
  if type(reply) == 'table' and reply.err then return redis.error_reply(reply.err .. ' (' .. command[1] .. ')') end
end

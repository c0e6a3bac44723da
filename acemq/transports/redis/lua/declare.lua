-- Adds declarations, unless another client has changed one that they depend on.
-- KEYS: the declarations, the client's marker.
-- ARGV: new version, new marker, its lifetime in seconds, then for each field: name, expected value or "", new value.
-- Returns 1 if it has written them.

if (tonumber(call('GET', KEYS[2])) or 0) < ARGV[2] - 1 then return 0 end -- earlier declarations are lost
for at = 4, #ARGV, 3 do
  if (call('HGET', KEYS[1], ARGV[at]) or '') ~= ARGV[at + 1] then return 0 end
end
ignore_memory_limit(KEYS[1])
for at = 4, #ARGV, 3 do
  if ARGV[at + 1] == '' then call('HSET', KEYS[1], ARGV[at], ARGV[at + 2], 'version', ARGV[1]) end
end
call('SET', KEYS[2], ARGV[2], 'EX', ARGV[3])
return 1

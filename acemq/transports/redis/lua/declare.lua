-- Adds declarations, unless another client has changed one that they depend on.
-- ARGV: …, new version, new marker, then for each field: name, expected value or "", new value.
-- Returns 1 if it has written them.

if marker() < ARGV[3] - 1 then return 0 end -- earlier declarations are lost
for at = 4, #ARGV, 3 do
  if (call('HGET', declarations, ARGV[at]) or '') ~= ARGV[at + 1] then return 0 end
end
ignore_memory_limit(declarations)
renew_marker()
call('HSET', markers, client, ARGV[3])
for at = 4, #ARGV, 3 do
  if ARGV[at + 1] == '' then call('HSET', declarations, ARGV[at], ARGV[at + 2], 'version', ARGV[2]) end
end
return 1

-- Removes a declaration, with the bindings and owners that refer to it.
-- KEYS: the declarations. ARGV: new version, field, its expected value. Returns 1 if it has removed it.

if call('HGET', KEYS[1], ARGV[2]) ~= ARGV[3] then return 0 end
call('HDEL', KEYS[1], ARGV[2])
call('HSET', KEYS[1], 'version', ARGV[1])

local kind, name = unpack(cjson.decode(ARGV[2]))
for _, field in ipairs(call('HKEYS', KEYS[1])) do
  local parts = field == 'version' and {} or cjson.decode(field)
  local of_queue = kind == 'queue' and (parts[1] == 'binding' or parts[1] == 'owner') and parts[2] == name
  local of_exchange = kind == 'exchange' and parts[1] == 'binding' and parts[3] == name
  if of_queue or of_exchange then call('HDEL', KEYS[1], field) end
end
return 1

-- KEYS: the declarations, the client's marker. ARGV: the version that the client knows.
-- Returns the marker, the version, and all fields if the version is another one.

local version = call('TYPE', KEYS[1]).ok == 'hash' and call('HGET', KEYS[1], 'version') or ''
if version == '' and call('EXISTS', KEYS[1]) == 1 then
  return redis.error_reply('WRONGTYPE ' .. KEYS[1] .. ' has unknown content')
end
return {tonumber(call('GET', KEYS[2])) or 0, version, version ~= ARGV[1] and call('HGETALL', KEYS[1])}

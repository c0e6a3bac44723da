-- ARGV: …, the version that the client knows.
-- Returns the marker, the version, and all fields if the version is another one.

local version = call('TYPE', declarations).ok == 'hash' and call('HGET', declarations, 'version') or ''
if version == '' and call('EXISTS', declarations) == 1 then
  return redis.error_reply('WRONGTYPE ' .. declarations .. ' has unknown content')
end
return {marker(), version, version ~= ARGV[2] and call('HGETALL', declarations)}

-- Deletes some of the ready messages. Returns nil for a missing queue, or their number.

local MAX_BYTES = 16 * 1024 * 1024

local stored = call('HMGET', meta, 'id', 'largest')
if stored[1] ~= queue_id then return false end
check_types()
ignore_memory_limit(meta)

for _, set in ipairs({leased, retrying}) do
  for _, member in ipairs(due_in(set, MAX_MOVES)) do put_back(member, set) end
end
local members = call('ZRANGE', returned, 0, MAX_MOVES - 1)
for index, member in ipairs(members) do members[index] = unpadded(member) end
remove(members)

local numbers = due_in(delayed, MAX_MOVES)
if #numbers > 0 then
  call('ZREM', delayed, unpack(numbers))
  call('HDEL', delayed_entries, unpack(numbers))
end

local count, most = #members + #numbers, math.ceil(math.min(MAX_MOVES, MAX_BYTES / (stored[2] or 1)) / levels)
for level = 0, levels - 1 do
  for _, entry in ipairs(unread(level, call('HGET', meta, 'cursor' .. level), most)) do
    count = count + call('XDEL', stream(level), entry[1])
  end
end
return count

-- Takes the due jobs of one queue and priority, one of each group in turn.

local MAX_OUTDATED_PER_STEP, MAX_READ_AHEAD = 1000, 64
local outdated_left = MAX_OUTDATED_PER_STEP

local function first_ready(sources)
  local first
  for position = 1, #sources do
    local source = sources[position]
    if source:is_ready() and (not first or source.head < first.head) then
      first = source
    end
  end
  return first
end

-- A line reads the due jobs of one group in one sub-queue. Its `cap` has the `room` of the group.
local Line = {}
Line.__index = Line

function Line:is_ready()
  if self.cap.room <= 0 or not have_room(self.source.limits) then
    return false
  end
  while not self.head and self.ahead[1] and outdated_left > 0 do
    if not self.ahead[self.position] then
      local last, most = self.ahead[self.position - 1], min(4 * #self.ahead, MAX_READ_AHEAD)
      self.ahead, self.position = self.turns:after(last, most, self.beginning .. LAST_BYTE), 1
    end
    local entry = self.ahead[self.position]
    local due_entry = entry and sub(entry, #self.beginning + 1)
    self.position = self.position + 1
    if entry and (not Groups.is_behind or time_of(due_entry) <= now and self.source.jobs:has(due_entry)) then
      self.head = due_entry
    elseif entry then
      self.turns:remove(entry)
      outdated_left, Groups.is_behind = outdated_left - 1, true
    end
  end
  return self.head
end

local Round = {}
Round.__index = Round

local NO_CAP = { room = math.huge }

local caps_of = lazy(function(queue)
  return lazy(function(turn)
    return { room = queue.group_cap - index['runs:' .. queue.name]:count(beginning_with(turn)) }
  end)
end)

-- Each sub-queue has a cursor, and a round continues at the oldest. With one cursor for all, the jobs of other tasks
-- could move it past the same group every time.
function Round.of(queue, sources)
  local oldest = NONE
  for _, source in ipairs(sources) do
    source.chosen, source.chosen_from, source.beginning = {}, {}, source.name .. ' '
    source.before = source.beginning .. (queue.group_cap == 0 and UNGROUPED or '') .. LAST_BYTE
    if have_room(source.limits) and (source.state.moved or math.huge) < (oldest.moved or math.huge) then
      oldest = source.state
    end
  end
  local round = { queue = queue, sources = sources, after = oldest.after or '', seen = {}, again = {}, position = 0 }
  round.turns, round.number = index['turns:' .. queue.name], Rounds:get(queue.name).fetches
  return setmetatable(round, Round)
end

-- Return the first turn after the cursor. Each source gets its own `next_turn` and `next_entry`.
function Round:find_turn()
  local first
  for _, source in ipairs(self.sources) do
    if source.due > 0 and have_room(source.limits) then
      if source.next_turn == nil then
        local beginning = source.beginning
        local entry = self.turns:after(beginning .. self.after, '1', source.before)[1] or false
        source.next_entry, source.next_turn = entry, entry and sub(entry, #beginning + 1, #beginning + #UNGROUPED)
      end
      first = source.next_turn and not (first and first < source.next_turn) and source.next_turn or first
    end
  end
  return first
end

-- Return the lines of the next group, until each group has had a turn. It passes at most one capped group for each
-- running job.
function Round:next_group()
  local turn = self:find_turn()
  if not turn and self.after ~= '' then
    self.after = ''
    for _, source in ipairs(self.sources) do
      source.next_turn = nil
    end
    turn = self:find_turn()
  end
  if not turn or self.seen[turn] or outdated_left <= 0 then
    self.has_seen_all = true
    return nil
  end
  local lines, cap = {}, self.queue.group_cap and turn ~= UNGROUPED and caps_of[self.queue][turn] or NO_CAP
  self.after, self.seen[turn] = turn .. LAST_BYTE, true
  for _, source in ipairs(self.sources) do
    if source.next_turn == turn then
      source.next_turn = nil
      append(lines, setmetatable({
        source = source, turn = turn, cap = cap, turns = self.turns,
        beginning = source.beginning .. turn, ahead = { source.next_entry }, position = 1, head = false,
      }, Line))
    end
  end
  return lines
end

function Round:is_ready()
  repeat
    self.lines = not self.has_seen_all and self:next_group()
    if not self.lines then
      self.position = self.position + 1
      self.lines = self.again[self.position]
    end
    self.line = self.lines and first_ready(self.lines)
  until self.line or not self.lines
  return self.line
end

function Round:pop()
  local line, entry, after = self.line, self.line.head, self.line.turn .. LAST_BYTE
  for _, source in ipairs(self.sources) do
    if have_room(source.limits) then
      source.state.after, source.state.moved = after, self.number
    end
  end
  use_room(line.source.limits)
  line.cap.room, line.head = line.cap.room - 1, nil
  append(line.source.chosen, entry)
  append(line.source.chosen_from, line.beginning)
  append(self.again, self.lines)
  return id_in_subqueue(entry)
end

-- Set the `head` of each source for `next_due`. Jobs that only the cap of their group holds back do not count.
-- While the counts agree, the chosen entries are checked only here. False: one is outdated, and the choice is void.
function Round:close()
  local has_more, is_valid = self:is_ready(), true
  for _, source in ipairs(self.sources) do
    for _, position in ipairs(source.jobs:find_missing(source.chosen)) do
      self.turns:remove(source.chosen_from[position] .. source.chosen[position])
      is_valid, Groups.is_behind = false, true
    end
    if source.due <= #source.chosen or not has_more and have_room(source.limits) then
      source.head = source.jobs:after(stamp[now + 1], 1)[1]
    end
  end
  return is_valid
end

-- Return their turns to the chosen jobs from position `first` on, for which a fetch has had no room.
function Round.rewind(chosen, first)
  for position = #chosen, first, -1 do
    local job = chosen[position]
    local round = Queues:get(job.queue).has_groups and Rounds:get(job.queue) or NONE
    for name, state in pairs(round.subqueues or NONE) do
      if state.moved == round.fetches and tonumber(string.match(name, '%S+$')) == job.priority then
        state.after = job.group and turn_of[job.group] or UNGROUPED
      end
    end
  end
end

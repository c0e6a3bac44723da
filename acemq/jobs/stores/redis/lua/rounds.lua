-- Takes the due jobs of one queue and priority, one of each group in turn.

local Round, first_ready

do
  local MAX_OUTDATED_PER_STEP, MAX_READ_AHEAD = 1000, 64
  local outdated_left = MAX_OUTDATED_PER_STEP

  function first_ready(sources)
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
        self.ahead = self.turns:after(last, most, self.beginning .. LAST_BYTE)
        self.position = 1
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
    if self.head and self.group_id then
      return group_has_room(self.group_id, self.source.group_rate, id_in_subqueue(self.head))
    end
    return self.head
  end

  Round = {}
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
    round.walk = Walk.of(queue, sources)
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

  -- Return the lines of the sources whose `next_turn` is this one, without those for which the group is held.
  function Round:lines_of(turn)
    local lines, cap = {}, self.queue.group_cap and turn ~= UNGROUPED and caps_of[self.queue][turn] or NO_CAP
    self.seen[turn] = true
    for _, source in ipairs(self.sources) do
      if source.next_turn == turn then
        source.next_turn = nil
        local group_id = source.group_rate and turn ~= UNGROUPED and self.queue.name .. ' ' .. turn
        if not (group_id and self.walk:is_held(turn)) then
          append(lines, setmetatable({
            source = source, turn = turn, cap = cap, turns = self.turns, group_id = group_id,
            beginning = source.beginning .. turn, ahead = { source.next_entry }, position = 1, head = false,
          }, Line))
        end
      end
    end
    return lines
  end

  function Round:next_busy_group()
    local turn = self.walk:next_busy()
    self.has_seen_all = not turn
    if not turn or self.seen[turn] then
      return turn and NONE
    end
    for _, source in ipairs(self.sources) do
      local beginning = source.beginning .. turn
      source.next_entry = self.turns:after(beginning, 1, beginning .. LAST_BYTE)[1]
      source.next_turn = source.next_entry and turn
    end
    return self:lines_of(turn)
  end

  function Round:move_cursors(after)
    for _, source in ipairs(self.sources) do
      if have_room(source.limits) then
        source.state.after, source.state.moved = after, self.number
      end
    end
  end

  -- Return the lines of the next group, until each group has had a turn. It passes at most one capped group for each
  -- running job.
  function Round:next_group()
    if self.walk and self.walk.is_stopped then
      return self:next_busy_group()
    end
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
    local lines = self:lines_of(turn)
    self.after = turn .. LAST_BYTE
    if self.walk and not lines[1] and self.walk:pass() then
      self:move_cursors(self.after)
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
    local line, entry, walk = self.line, self.line.head, self.walk
    local id = id_in_subqueue(entry)
    if not (walk and walk.is_stopped) then
      self:move_cursors(line.turn .. LAST_BYTE)
    end
    if walk then
      append(walk.served, line.turn)
      walk.has_found = walk.has_found or not walk.is_stopped
    end
    if line.group_id then
      taken_costs[line.group_id] = (taken_costs[line.group_id] or 0) + cost_of(id)
    end
    use_room(line.source.limits, id)
    line.cap.room, line.head = line.cap.room - 1, nil
    append(line.source.chosen, entry)
    append(line.source.chosen_from, line.beginning)
    append(self.again, self.lines)
    return id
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
    if self.walk then
      self.walk:close(self.has_seen_all)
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
end

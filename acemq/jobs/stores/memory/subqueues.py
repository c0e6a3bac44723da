"""The active jobs of a store in memory, with the pending ones in the order in which a fetch takes them."""

import heapq
from bisect import bisect_left, bisect_right, insort
from collections import defaultdict
from collections.abc import Callable, Container, Iterator
from datetime import datetime
from itertools import islice
from zlib import crc32

from acemq.jobs.stores.memory.rates import FetchAllowance
from acemq.jobs.stores.memory.rows import JobQueueRow, JobRow
from acemq.jobs.values import GROUP_HEADER, FencedId, JobFetchRequest, JobState

_COMPACT_FROM = 64
"""Number of outdated entries from which a heap is made anew. Below it, that costs more than it frees."""
_BUCKET_SHIFT = 22
"""Leaves 1,024 buckets for the positions of groups."""

type Turn = tuple[int, str]
"""Position and name of a group in the round of its queue."""


def _turn_of(group: str) -> Turn:
    """Return a group's place in a round. If names decided, new groups with growing names could keep it from ending."""
    return crc32(group.encode()), group


_UNGROUPED = _turn_of("")


class Round:
    """Turns in their order. They are in buckets, as a change to one sorted list costs more with each group."""

    __slots__ = ("_buckets", "_keys")

    def __init__(self) -> None:
        self._buckets: dict[int, list[Turn]] = {}
        self._keys: list[int] = []

    def add(self, turn: Turn) -> None:
        if (key := turn[0] >> _BUCKET_SHIFT) not in self._buckets:
            insort(self._keys, key)
        insort(self._buckets.setdefault(key, []), turn)

    def remove(self, turn: Turn) -> None:
        bucket = self._buckets[key := turn[0] >> _BUCKET_SHIFT]
        del bucket[bisect_left(bucket, turn)]
        if not bucket:
            del self._buckets[key], self._keys[bisect_left(self._keys, key)]

    def after(self, turn: Turn) -> Iterator[Turn]:
        """Go round once. The last turns may repeat the first."""
        bucket = self._buckets.get(key := turn[0] >> _BUCKET_SHIFT, [])
        yield from islice(bucket, bisect_right(bucket, turn), None)
        start = bisect_right(self._keys, key)
        for index in range(start - len(self._keys), start):
            yield from self._buckets[self._keys[index]]


class JobHeap:
    """Jobs by due time, age and id. The entry of a job whose ticket has changed is outdated, and is dropped later."""

    __slots__ = ("_entries", "size")

    def __init__(self) -> None:
        self._entries: list[tuple[datetime, datetime, str, int, JobRow]] = []
        self.size = 0

    def push(self, row: JobRow) -> None:
        self.size += 1
        heapq.heappush(self._entries, (row.due_at, row.created_at, row.id, row.ticket, row))

    def first(self) -> JobRow:
        while self._entries[0][3] != self._entries[0][4].ticket:
            heapq.heappop(self._entries)
        return self._entries[0][4]

    def pop_due(self, now: datetime) -> Iterator[JobRow]:
        while self.size and self.first().due_at <= now:
            self.size -= 1
            yield heapq.heappop(self._entries)[4]

    def note_outdated(self) -> None:
        self.size -= 1
        if len(self._entries) > 2 * self.size + _COMPACT_FROM:
            self._entries = [entry for entry in self._entries if entry[3] == entry[4].ticket]
            heapq.heapify(self._entries)

    def rows(self) -> list[JobRow]:
        return [row for *_, ticket, row in sorted(self._entries) if ticket == row.ticket]


class Subqueue(JobHeap):
    """Pending jobs without a group, of one queue, task, node and priority."""

    __slots__ = ("node", "priority", "task")

    def __init__(self, task: str, node: str, priority: int) -> None:
        super().__init__()
        self.task = task
        self.node = node
        self.priority = priority

    def add(self, row: JobRow, now: Callable[[], datetime]) -> None:
        self.push(row)

    def remove(self, row: JobRow) -> None:
        """The job's ticket must have changed."""
        self.note_outdated()

    def next_after(
        self, turn: Turn, queue: JobQueueRow, rates: FetchAllowance, now: datetime
    ) -> tuple[Turn, JobRow] | None:
        """Return the first due job of the group that follows this turn and is below its cap and its rate."""
        return (_UNGROUPED, row) if self.size and (row := self.first()).due_at <= now else None

    def next_due(self, queue: JobQueueRow, rates: FetchAllowance, now: datetime) -> datetime | None:
        return self.first().due_at

    def forget_holds(self) -> None:
        """Let the next fetch look at the groups that it has found held, as a hold has ended early."""


class GroupedSubqueue(Subqueue):
    """A sub-queue of jobs that have a group. A second index has the due ones by group."""

    __slots__ = ("_due", "_held", "_hold_ends", "_later", "_round")

    def __init__(self, task: str, node: str, priority: int) -> None:
        super().__init__(task, node, priority)
        self._later = JobHeap()
        self._due: dict[str, JobHeap] = {}
        self._round = Round()
        """The keys of `_due`, except those in `_held`."""
        self._held: set[Turn] = set()
        """A fetch has found these groups held. They stay out of the round, so that no later one has to pass them."""
        self._hold_ends: list[tuple[datetime, Turn]] = []

    def add(self, row: JobRow, now: Callable[[], datetime]) -> None:
        self.push(row)
        row.is_later = row.due_at > now()
        (self._later if row.is_later else self._due_of(row.group)).push(row)

    def _due_of(self, group: str) -> JobHeap:
        if group not in self._due:
            self._due[group] = JobHeap()
            self._round.add(_turn_of(group))
        return self._due[group]

    def remove(self, row: JobRow) -> None:
        self.note_outdated()
        heap = self._later if row.is_later else self._due[row.group]
        heap.note_outdated()
        if not (row.is_later or heap.size):
            del self._due[row.group]
            turn = _turn_of(row.group)
            (self._held if turn in self._held else self._round).remove(turn)

    def next_after(
        self, turn: Turn, queue: JobQueueRow, rates: FetchAllowance, now: datetime
    ) -> tuple[Turn, JobRow] | None:
        for row in self._later.pop_due(now):
            row.is_later = False
            self._due_of(row.group).push(row)
        if queue.group_cap == 0:  # With any other cap, the loop passes at most one group for each running job.
            return None
        self._return_to_round(now if rates.has_group_rate(self.task) else None)
        found = None
        held: dict[Turn, datetime] = {}
        for each in self._round.after(turn):
            if queue.group_cap is None or queue.in_flight_of[each[1]] < queue.group_cap:
                if until := rates.group_hold(row := self._due[each[1]].first()):
                    held[each] = until
                elif rates.group_has_room(row):
                    found = each, row
                    break
        for each, until in held.items():
            self._round.remove(each)
            self._held.add(each)
            heapq.heappush(self._hold_ends, (until, each))
        return found

    def forget_holds(self) -> None:
        self._return_to_round(None)

    def _return_to_round(self, now: datetime | None) -> None:
        """Return the groups whose hold has ended. `None`: all groups, as for a task that has no group rate."""
        while self._hold_ends and (now is None or self._hold_ends[0][0] <= now):
            if (turn := heapq.heappop(self._hold_ends)[1]) in self._held:
                self._held.remove(turn)
                self._round.add(turn)

    def next_due(self, queue: JobQueueRow, rates: FetchAllowance, now: datetime) -> datetime | None:
        if found := self.next_after(_UNGROUPED, queue, rates, now):
            return found[1].due_at
        later = [self._later.first().due_at] if self._later.size else []
        return min(later + [until for until, _ in self._hold_ends[:1]], default=None)


class ActiveQueue(JobQueueRow):
    """A queue with its pending jobs."""

    def __init__(self, name: str) -> None:
        super().__init__(name)
        self.subqueues: dict[tuple[str, str, int, bool], Subqueue] = {}
        """The sub-queues by task, node, priority, and whether the jobs have a group."""
        self.cursors: dict[tuple[int, str, frozenset[str]], dict[str, Turn]] = {}
        """The last turn, by priority, by the node and tasks of the workers, and by the task if it has a limit."""


def groups_in_turn(
    queue: ActiveQueue,
    subqueues: list[Subqueue],
    request: JobFetchRequest,
    limited: Container[str],
    has_room: Callable[[str], bool],
    rates: FetchAllowance,
    now: datetime,
) -> Iterator[JobRow]:
    """Return the due jobs of sub-queues of one priority, one of each group in turn.

    Each job has to be moved before the next one is taken. The tasks in `limited` have their own cursors, which move
    only while they have room. The round begins at the cursor that has stood still the longest.
    """

    def with_room() -> list[str]:
        return [each.task if each.task in limited else "" for each in subqueues if has_room(each.task)]

    # With one cursor for all, other tasks and their workers could move it past the same group every time.
    cursors = queue.cursors.setdefault((subqueues[0].priority, request.node, request.tasks), {})
    firsts: list[tuple[bool, Turn, datetime, datetime, str, JobRow, Subqueue]] = []
    cursor = next((cursors[task] for task in cursors if task in with_room()), _UNGROUPED)
    changed = subqueues
    while True:
        for subqueue in changed:
            if found := subqueue.next_after(cursor, queue, rates, now):
                turn, row = found
                heapq.heappush(firsts, (turn <= cursor, turn, row.due_at, row.created_at, row.id, row, subqueue))
        while firsts and not has_room(firsts[0][6].task):
            heapq.heappop(firsts)
        if not firsts:
            return
        _, turn, _, _, _, row, subqueue = heapq.heappop(firsts)
        changed = [subqueue]
        if row.group or turn != cursor:
            for task in with_room():
                cursors.pop(task, None)
                cursors[task] = cursor = turn
            changed += (each[6] for each in firsts)
            firsts.clear()
        yield row


class ActiveJobs:
    """Jobs that have not ended. `put` and `take` update all indexes, for a job in any state."""

    def __init__(self, now: Callable[[], datetime]) -> None:
        self._now = now
        self.rows: dict[str, JobRow] = {}
        self.queues: dict[str, ActiveQueue] = {}
        self.in_flight: dict[str, JobRow] = {}
        """Fetched and running jobs."""
        self.of_task: defaultdict[str, int] = defaultdict(int)
        """Number of fetched and running jobs of each task."""
        self.of_schedule: defaultdict[tuple[str, str], set[str]] = defaultdict(set)
        """Ids of jobs, by schedule and scope."""
        self._last_ticket = 0

    def queue(self, name: str) -> ActiveQueue:
        queue = self.queues.get(name)
        if queue is None:
            queue = self.queues[name] = ActiveQueue(name)
        return queue

    def put(self, row: JobRow, state: JobState) -> None:
        """Add a job, or one that `take` has returned."""
        queue = self.queue(row.queue)
        row.state = state
        row.group = row.headers.get(GROUP_HEADER, "")
        self.rows[row.id] = row
        if row.schedule is not None:
            self.of_schedule[row.schedule, row.scope].add(row.id)
        queue.count(row, 1)
        if row.blocked is not None:
            return
        if state is not JobState.PENDING:
            self.in_flight[row.id] = row
            self.of_task[row.task] += 1
            return
        key = row.task, row.node, row.priority, bool(row.group)
        subqueue = queue.subqueues.get(key)
        if subqueue is None:
            subqueue = queue.subqueues[key] = (GroupedSubqueue if row.group else Subqueue)(*key[:3])
        self._last_ticket += 1
        row.ticket = self._last_ticket
        subqueue.add(row, self._now)

    def take(self, row: JobRow) -> None:
        """Remove a job from the index of its state. `put` or `remove` has to follow."""
        queue = self.queues[row.queue]
        queue.count(row, -1)
        if row.blocked is not None:
            return
        if row.state is not JobState.PENDING:
            del self.in_flight[row.id]
            self.of_task[row.task] -= 1
            if not self.of_task[row.task]:
                del self.of_task[row.task]
            return
        row.ticket = 0
        key = row.task, row.node, row.priority, bool(row.group)
        subqueue = queue.subqueues[key]
        subqueue.remove(row)
        if not subqueue.size:
            del queue.subqueues[key]

    def move(self, row: JobRow, state: JobState) -> None:
        self.take(row)
        self.put(row, state)

    def remove(self, row: JobRow) -> None:
        self.take(row)
        del self.rows[row.id]
        if row.schedule is not None:
            self.of_schedule[row.schedule, row.scope].remove(row.id)
            if not self.of_schedule[row.schedule, row.scope]:
                del self.of_schedule[row.schedule, row.scope]

    def running(self, run: FencedId) -> JobRow | None:
        return self.fenced(run, JobState.RUNNING)

    def fenced(self, run: FencedId, *states: JobState) -> JobRow | None:
        """Return the job if the run still has it, and it is in one of the states."""
        row = self.in_flight.get(run.id)
        if row is not None and row.fence == run.fence and row.state in states:
            return row
        return None

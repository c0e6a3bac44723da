"""Keeps the timers of a handler in their first order among the outcomes of its steps.

These are the timers that it sets outside of steps, as by `asyncio.sleep` or `asyncio.wait(timeout=…)`. asyncio does not
say that a timeout has passed, so a worker wraps the event loop's `call_at` and `call_later` while it runs. That changes
nothing until a handler has both branches and steps.

A recorded step returns at once, so it would win each race against a timeout. Therefore a timer that fires beside other
branches gets a note, and a replay fires it at the place of that note. The ticks of a polling loop share one note.

A replay cuts ticks short only in a branch whose steps wait for them. Other timers, and the last timeout of a branch,
take their real time, because they may pace or limit calls outside of steps. A loop in the background keeps no order.
"""

import asyncio
import logging
from collections.abc import AsyncGenerator, Callable, Iterable
from contextlib import ExitStack, asynccontextmanager
from contextvars import copy_context
from dataclasses import dataclass
from functools import partial
from math import inf
from typing import Any

import msgspec

from acemq._util.aio.loop_methods import wrap_method
from acemq.jobs.formats.notes import FiredTimers, Note
from acemq.jobs.stores.signals import as_entry
from acemq.jobs.tasks.context import CURRENT_JOB
from acemq.jobs.worker.workflow.branches import IS_IN_CALL, Branch, Branches, BranchTimer, current_branches
from acemq.jobs.worker.workflow.journal import Journal

log = logging.getLogger("acemq")

MAX_TIMERS_PER_BRANCH = 100
"""A replay looks for a recorded timer among so many pending ones. It finds the others when they elapse."""
_TOLERANCE_SECONDS = 0.05
_MODULES = ("asyncio.", "anyio.")
"""The callbacks of other modules do the housekeeping of libraries, which may serve the whole program."""


def follow_timers(loop: asyncio.AbstractEventLoop) -> Callable[[], None]:
    """Make the loop tell each run of the timers that its handler sets. Returns a function that ends this."""
    ends = ExitStack()
    ends.callback(wrap_method(loop, "call_at", _timer_hook(loop.time)))
    if not isinstance(loop, asyncio.BaseEventLoop):  # In asyncio's own loops, `call_later` goes through `call_at`.
        ends.callback(wrap_method(loop, "call_later", _timer_hook(lambda: 0.0)))
    return ends.close


def _timer_hook(origin: Callable[[], float]) -> Callable[..., asyncio.TimerHandle]:
    """Return the wrapper of a method whose times count from `origin`."""

    def set_timer(schedule: Callable[..., asyncio.TimerHandle], /, *args: Any, **options: Any) -> asyncio.TimerHandle:
        if CURRENT_JOB.get() is None or IS_IN_CALL.get() or not args[1:]:
            return schedule(*args, **options)
        when, callback, *arguments = args
        is_followed = str(getattr(callback, "__module__", "")).startswith(_MODULES)
        if not is_followed or (branches := current_branches()) is None or (branch := branches.current()) is None:
            return schedule(*args, **options)
        context = options.get("context") or copy_context()
        timer = BranchTimer(branches, branch, partial(callback, *arguments), when - origin(), context)
        if isinstance(loop := branch.task.get_loop(), asyncio.BaseEventLoop):
            timer.handle = schedule(when, timer.elapse, **options)
        else:  # In uvloop, a timer could overtake the first turn of the branch that it limits, and get no note.
            timer.handle = schedule(when, loop.call_soon, timer.elapse, **options)
        branch.timers = [*(each for each in branch.timers if each.is_pending), timer][-MAX_TIMERS_PER_BRANCH:]
        if branches.timer_order is not None:
            branches.timer_order.note_new(timer)
        return timer.handle

    return set_timer


@dataclass(eq=False)
class RecordedTimers:
    """A note of fired timers, as a replay works through it."""

    note: Note
    fired: FiredTimers
    left: int
    is_last: bool = False
    """The branch has no later note for timers of this kind."""

    def has_number_of(self, timer: BranchTimer) -> bool:
        return self._has_kind_of(timer) and 0 <= timer.number - self.fired.first < self.fired.count

    def has_delay_of(self, timer: BranchTimer) -> bool:
        is_within = self.fired.shortest - _TOLERANCE_SECONDS <= timer.delay <= self.fired.longest + _TOLERANCE_SECONDS
        return is_within and self._has_kind_of(timer)

    def _has_kind_of(self, timer: BranchTimer) -> bool:
        return (timer.branch.name, timer.kind) == (self.note.name, self.fired.kind)

    def is_around(self, branch: Branch | None) -> bool:
        return branch is not None and any(each.name == self.note.name for each in branch.lineage())

    def may_cut_short(self, timer: BranchTimer) -> bool:
        is_tick = self.left > 1 or self.fired.goes_on or not self.is_last
        is_same = self.has_number_of(timer) and self.has_delay_of(timer)
        return is_tick and is_same and timer.can_fire_early and timer.branch.open_calls > 0


class TimerOrder:
    """Belongs to one call of a handler. While `is_replaying`, elapsed timers are held for `BranchTurns` to fire."""

    def __init__(
        self,
        loop: asyncio.AbstractEventLoop,
        journal: Journal,
        is_replaying: Callable[[], bool],
        wake: Callable[[], None],
        extend_time_limit: Callable[[float], None],
    ) -> None:
        self._loop = loop
        self._journal = journal
        self._is_replaying = is_replaying
        self._wake = wake
        self._extend_time_limit = extend_time_limit
        self.recorded: dict[int, RecordedTimers] = {}
        """The notes to which the replay has yet to come, by their numbers."""
        self._branches: Branches | None = None
        self._held: list[BranchTimer] = []
        self.background: set[tuple[str, str]] = set()
        """The branch and the kind of timer of each loop in the background."""
        self._reached: dict[str, float] = {}
        """For each branch, the number of the latest note that it or its children have come to."""
        self._has_waited_in_vain = False
        self._unnoted: dict[tuple[Branch, str, int], FiredTimers] = {}
        """The key names the timer that would continue the series."""
        self._last_event_at = loop.time()
        self._woken: dict[Branch, None] = {}
        self._deferred: list[BranchTimer] | None = None

    def follow(self, branches: Branches) -> None:
        self._branches = branches
        branches.timer_order = self

    def close(self) -> None:
        """Leave all timers to the event loop."""
        if self._branches is not None:
            self._branches.timer_order = None
        for timer in self.held():
            self._loop.call_soon(timer.fire)
        self._held.clear()

    # New timers

    def add_elapsed(self, timer: BranchTimer) -> None:
        if self._deferred is not None:
            self._deferred.append(timer)
        elif not timer.can_race:
            timer.fire()
        elif timer.is_between_calls and not self.is_recorded(timer):
            timer.fire_unrecorded()
        elif not self._is_replaying():
            self._count(timer)
            self._fire(timer)
        elif self._is_in_background(timer):
            timer.fire()
        else:
            self._held.append(timer)
            self._wake()

    def _is_in_background(self, timer: BranchTimer) -> bool:
        is_known = (timer.branch.name, timer.kind) in self.background
        return is_known and not timer.branch.open_calls and not self.is_recorded(timer)

    def _fire(self, timer: BranchTimer) -> None:
        self._woken[timer.branch] = None
        self._last_event_at = self._loop.time()
        timer.fire()

    def _count(self, timer: BranchTimer) -> None:
        delay = round(max(timer.delay, 0), 3)
        fired = self._unnoted.pop((timer.branch, timer.kind, timer.number), None)
        fired = fired or FiredTimers(timer.kind, timer.number, shortest=delay, longest=delay)
        fired.count += 1
        fired.shortest = min(fired.shortest, delay)
        fired.longest = max(fired.longest, delay)
        fired.seconds = round(max(fired.seconds, delay, self._loop.time() - self._last_event_at))
        self._unnoted[timer.branch, timer.kind, timer.number + 1] = fired

    def note_fired(self) -> None:
        """A call or an outcome is about to get its note, so the timers before it need theirs."""
        for (branch, kind, number), fired in self._unnoted.items():
            fired.goes_on = any(
                each.is_pending and (each.kind, each.number) == (kind, number) for each in branch.timers
            )
            if not branch.open_calls and (not branch.task.done() or branch.task.cancelled()):
                if (branch.name, kind) in self.background:
                    continue
                if fired.goes_on or fired.count > 1:
                    fired.is_background = True
                    self.background.add((branch.name, kind))
            self._journal.note("timers", branch.name, as_entry(fired))
        self._unnoted.clear()
        self._last_event_at = self._loop.time()

    @asynccontextmanager
    async def paused(self) -> AsyncGenerator[None]:
        """Keep timers apart from an outcome. The handler would otherwise see both at once, and in a replay only one."""
        deferred: list[BranchTimer] = []
        self._deferred = deferred
        try:
            await self.until_seen()
            yield
        finally:
            self._deferred = None
            for timer in deferred:
                timer.elapse()

    async def until_seen(self) -> None:
        """Let the branches go on whose timers have fired."""
        if woken := list(self._woken):
            self._woken.clear()
            await asyncio.sleep(0)
            for branch in woken:
                await branch.until_end_is_seen()

    # Replay

    def expect(self, notes: Iterable[Note]) -> None:
        for note in notes:
            fired = msgspec.json.decode(note.data.payload, type=FiredTimers)
            if fired.is_background:
                self.background.add((note.name, fired.kind))
            else:
                self.recorded[note.number] = RecordedTimers(note, fired, fired.count)
        for last in {(each.note.name, each.fired.kind): each for each in self.recorded.values()}.values():
            last.is_last = True

    def note_new(self, timer: BranchTimer) -> None:
        if any(each.note.name == timer.branch.name for each in self.recorded.values()):
            self._wake()

    def note_reached(self, branches: Iterable[Branch], note: Note | None) -> None:
        """Without a note, the branches have ended or have come beyond all records."""
        if self.recorded:
            for branch in branches:
                self._reached[branch.name] = max(self._reached.get(branch.name, 0), note.number if note else inf)

    def is_passed(self, record: RecordedTimers) -> bool:
        return self._reached.get(record.note.name, 0) > record.note.number

    def first_before(self, note: Note | None) -> RecordedTimers | None:
        first = next(iter(self.recorded.values()), None)
        return first if first is not None and (note is None or first.note.number < note.number) else None

    def held(self) -> list[BranchTimer]:
        self._held = [each for each in self._held if each.is_pending]
        return self._held.copy()

    def is_recorded(self, timer: BranchTimer) -> bool:
        return any(each.has_number_of(timer) for each in self.recorded.values())

    def timer_for(self, record: RecordedTimers) -> BranchTimer | None:
        """A library may shift the numbers, and a delay may be computed. So one of them is enough, if need be."""
        branch = self._branches.named.get(record.note.name) if self._branches else None
        timers = [each for each in (*self._held, *(branch.timers if branch else ())) if each.is_pending]
        by_number = list(filter(record.has_number_of, timers))
        found = list(filter(record.has_delay_of, by_number))
        if not found and not self.is_passed(record):
            found = list(filter(record.has_delay_of, timers)) or by_number
        return found[0] if found else None

    def fire_next(self, before: Note | None) -> bool:
        """Fire a timer whose turn it is, if there is one.

        A note stands at the place of its last tick. Its earlier ticks may have alternated with those of other notes.
        """
        for place, record in enumerate(self.recorded.values()):
            if before is not None and record.note.number > before.number:
                break
            timer = self.timer_for(record) if place == 0 or record.left > 1 else None
            if timer is not None and (timer in self._held or record.may_cut_short(timer)):
                self._replay(record, timer)
                return True
        return False

    def _replay(self, record: RecordedTimers, timer: BranchTimer) -> None:
        # The timers of all earlier runs add up, and would leave a long workflow no time for its next step.
        self._extend_time_limit(self._loop.time() - self._last_event_at)
        record.left -= 1
        if not record.left:
            del self.recorded[record.note.number]
        self._fire(timer)

    def end_new_sleeps(self, record: RecordedTimers) -> None:
        """The recorded timer limits no step here, and the work that it limits may succeed this time."""
        for timer in self.held():
            if timer.is_sleep and record.is_around(timer.branch) and not self.is_recorded(timer):
                timer.fire()

    def seconds_for(self, record: RecordedTimers, patience: float) -> float:
        """Return how long to wait for a timer. A task of a library may be missing with many, which must not add up."""
        if self.timer_for(record) is None and (self._has_waited_in_vain or self.is_passed(record)):
            return 0
        return patience + record.fired.seconds

    def stop_waiting_for(self, record: RecordedTimers) -> bool:
        """Go on without a timer, unless it is still to come. Returns whether the replay has kept its note."""
        timer = self.timer_for(record)
        if timer is not None and timer.number < record.fired.first + record.fired.count:
            if timer.branch.open_calls:  # Its delay has grown.
                self._replay(record, timer)
            return True
        if not (self.is_passed(record) or self._has_waited_in_vain):
            self._has_waited_in_vain = True
            log.warning(
                "job %s goes on without a sleep or timeout that an earlier run has had beside its steps; "
                "if that decides on the path, put it into a step",
                self._journal.job.id,
            )
        del self.recorded[record.note.number]
        self._journal.withdraw(record.note)
        return False

    def restart_held(self) -> None:
        """Set those timers anew that need no more holding. A replay must not use up the time limit of a new step."""
        for timer in self.held():
            if not (timer.can_race and self._is_replaying()) or self._is_in_background(timer):
                self._held.remove(timer)
                self._loop.call_later(timer.delay, timer.elapse)

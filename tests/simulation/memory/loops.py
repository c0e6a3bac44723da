"""Event loops in virtual time. Each process has its own, so that a kill can end all its tasks between two steps.

One thread lets the loops take turns. When none has work, the time jumps to the next timer.
"""

import asyncio
import heapq
import itertools
from contextlib import suppress
from datetime import UTC, datetime, timedelta
from math import inf

EPOCH = datetime(2100, 1, 1, tzinfo=UTC)
"""Later than the real time, so that nothing looks old to code that reads the system's date."""
TURN_SECONDS = 1e-4
"""Time that one round of turns takes. Without it, a busy loop would stop the clock."""

_numbers = itertools.count()


class _Numbered:
    """Has a hash that does not depend on its address, so that a set of futures has the same order in each run."""

    def __new__(cls, *args, **options):
        made = super().__new__(cls, *args, **options)
        made.number = next(_numbers)
        return made

    def __hash__(self):
        return self.number


class Future(_Numbered, asyncio.Future):
    pass


class Task(_Numbered, asyncio.Task):
    def __init__(self, work, **options):
        super().__init__(work, **options)
        self.get_loop().tasks.add(self)


def all_tasks(loop=None):
    """Replaces that of asyncio, which looks at the tasks of all loops, also at those of killed processes."""
    loop = loop or asyncio.get_running_loop()
    loop.tasks = {task for task in loop.tasks if not task.done()}
    return set(loop.tasks)


class NoRestError(Exception):
    """The loops had work in each of very many turns."""


class Scheduler:
    """Gives turns to its loops, and is their `acemq.Clock`."""

    def __init__(self, random):
        global _numbers
        _numbers = itertools.count()
        self.loops = []
        self.steps = 0
        """The callbacks that have run so far. They measure the cost of a run, and do so equally on every machine."""
        self._random, self._elapsed = random, 0.0

    def monotonic(self):
        return self._elapsed

    def now(self):
        return EPOCH + timedelta(seconds=self._elapsed)

    def call_later(self, delay, call):
        return asyncio.get_running_loop().call_later(delay, call)

    def stamp(self):
        """Return the time, which is later than that of each call before."""
        self._elapsed += 1e-7
        return self._elapsed

    def run_until(self, is_done, *, max_rounds):
        for _ in range(max_rounds):
            if is_done():
                return
            due = [(loop.next_work(), loop) for loop in self.loops if not loop.is_frozen]
            earliest = min([at for at, _ in due])
            if earliest == inf:
                return
            self._elapsed = max(self._elapsed + TURN_SECONDS, earliest)
            ready = [loop for at, loop in due if at <= self._elapsed]
            self._random.shuffle(ready)
            for loop in ready:
                self.steps += loop.take_turn()
        raise NoRestError

    def dispose(self):
        """End all tasks. Otherwise the garbage collector would run their `finally` blocks during another run."""
        for loop in self.loops:
            loop.is_frozen = False
            loop.set_exception_handler(lambda loop, context: None)
        while tasks := [task for loop in self.loops for task in all_tasks(loop)]:
            for task in tasks:
                task.cancel()
            until = self._elapsed + 1
            with suppress(NoRestError):
                self.run_until(lambda until=until: self._elapsed > until, max_rounds=1_000)
        for loop in self.loops:
            loop.close()
        self.loops.clear()


class Loop(asyncio.BaseEventLoop):
    """An event loop without I/O and without threads, which runs only when it gets a turn."""

    def __init__(self, scheduler, name="runner"):
        self.name, self.tasks, self._has_turn = name, set(), False
        super().__init__()
        self.is_frozen = False
        """Nothing more runs on a frozen loop: no `finally`, and no callback."""
        self.time = scheduler.monotonic
        self.set_debug(False)
        self.set_task_factory(lambda loop, work, **options: Task(work, loop=loop, **options))
        scheduler.loops.append(self)

    def create_future(self):
        return Future(loop=self)

    def is_running(self):
        return self._has_turn

    def _write_to_self(self):
        """There is no selector to wake."""

    def next_work(self):
        """Return the time at which the loop has something to do."""
        if self._ready:
            return 0.0
        while self._scheduled and self._scheduled[0].cancelled():
            heapq.heappop(self._scheduled)
        return self._scheduled[0].when() if self._scheduled else inf

    def take_turn(self):
        """Run the callbacks that are due, and return their number."""
        while self._scheduled and self._scheduled[0].when() <= self.time():
            self._ready.append(heapq.heappop(self._scheduled))
        asyncio._set_running_loop(self)
        self._has_turn = True
        try:
            for _ in range(due := len(self._ready)):
                if self.is_frozen:
                    break
                handle = self._ready.popleft()
                if not handle.cancelled():
                    handle._run()
        finally:
            self._has_turn = False
            asyncio._set_running_loop(None)
        return due

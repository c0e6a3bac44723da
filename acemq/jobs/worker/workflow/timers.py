"""The timers that a handler sets outside of steps, as by `asyncio.sleep` or `asyncio.wait(timeout=…)`.

asyncio does not say that a timeout has passed, so a worker wraps the event loop's `call_at` and `call_later` while it
runs. That changes nothing until a handler has both branches and steps. See `timer_order`.
"""

import asyncio
from collections.abc import Callable
from contextlib import ExitStack
from contextvars import Context, copy_context
from functools import partial
from typing import Any

from acemq._util.aio.loop_methods import wrap_method
from acemq.jobs.tasks.context import CURRENT_JOB
from acemq.jobs.worker.workflow.branches import IS_IN_CALL, Branch, Branches, current_branches

MAX_TIMERS_PER_BRANCH = 100
"""A replay looks for a recorded timer among so many pending ones. It finds the others when they elapse."""
_MODULES = ("asyncio.", "anyio.")
"""The callbacks of other modules do the housekeeping of libraries, which may serve the whole program."""


class BranchTimer:
    """Each run knows a timer by its branch, the name of its callback, and its number among those with that name."""

    handle: asyncio.TimerHandle
    """The handler cancels the timer by this, also after its time has passed."""

    def __init__(self, branches: Branches, branch: Branch, call: partial[object], delay: float, context: Context):
        self._branches, self.branch, self._call, self.delay, self._context = branches, branch, call, delay, context
        self._has_fired = False
        self.kind: str = getattr(call.func, "__qualname__", "")
        self.number = branch.count(self.kind)

    @property
    def is_pending(self) -> bool:
        return not (self._has_fired or self.handle.cancelled())

    @property
    def can_fire_early(self) -> bool:
        """A callback of anyio looks at the clock, and would only set another timer."""
        return self._call.func.__module__.startswith("asyncio.")

    @property
    def is_sleep(self) -> bool:
        return self._call.func.__module__ == "asyncio.futures"

    @property
    def is_time_limit(self) -> bool:
        return self.is_pending and not self.is_sleep

    @property
    def can_race(self) -> bool:
        return not self.branch.task.done() and any(self._branches.others())

    @property
    def is_between_calls(self) -> bool:
        return not self._branches.has_run_beside_call(self.branch)

    def elapse(self) -> None:
        if not self.is_pending:
            return
        if self._branches.timer_order is not None:
            self._branches.timer_order.add_elapsed(self)
        elif self.can_race:
            self.fire_unrecorded()
        else:
            self.fire()

    def fire(self) -> None:
        if self.is_pending:
            self._has_fired = True
            self.handle.cancel()
            self._context.copy().run(self._call)

    def fire_unrecorded(self) -> None:
        if self.is_pending and not self.is_sleep:
            self.branch.has_unrecorded_timeout = True
        self.fire()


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

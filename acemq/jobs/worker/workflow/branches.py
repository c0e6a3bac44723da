"""The tasks of one call of a handler, and how a suspension ends them."""

import asyncio
import sys
from collections.abc import Callable, Container, Iterable, Iterator, Sequence
from contextvars import Context, ContextVar
from dataclasses import dataclass, field
from functools import partial
from hashlib import blake2b
from itertools import pairwise
from typing import Any, Literal, Protocol

from acemq.core.reasons import flatten_errors
from acemq.jobs.formats.notes import Note
from acemq.jobs.tasks.context import CURRENT_JOB, run_of

type AnyTask = asyncio.Task[Any]

IS_IN_CALL = ContextVar("acemq_is_in_call", default=False)
"""A task that is started within a step or wait is no branch."""
HANDLER_CALL: ContextVar[object] = ContextVar("acemq_handler_call", default=None)
"""Marks the tasks of one call of a handler, also those that its branches start after its end."""
_CANCEL_MESSAGE = "the job is being suspended"


class Suspended(BaseException):
    """Leaves a handler at a wait. `except Exception` does not catch it, and a handler that does catch it waits too."""


def is_suspension(error: BaseException) -> bool:
    """Whether this is how a handler ends when it is left. One that has branches is cancelled."""
    return all(isinstance(each, Suspended | asyncio.CancelledError) for each in flatten_errors(error))


def note_branch(task: AnyTask) -> None:
    if (branches := current_branches()) is not None:
        branches.note_new(task)


def current_branches() -> Branches | None:
    job = CURRENT_JOB.get()
    return None if job is None else getattr(run_of(job), "branches", None)


@dataclass(eq=False)
class Branch:
    task: AnyTask
    number: int
    """Orders the branches by their start."""
    parent: Branch | None
    handled: BaseException | None = None
    """The error of the `except` or `finally` block that has started it."""
    name: str = ""
    """Unlike the number, it does not depend on what other branches have started."""
    timers: Sequence[BranchTimer] = ()
    outer_timers: Sequence[BranchTimer] = ()
    """The timers that its parent had when it started this branch."""
    has_unrecorded_timeout: bool = False
    open_calls: int = 0
    """The number of steps and waits that it or its descendants are in."""
    _counts: dict[str, int] = field(default_factory=dict[str, int])

    def count(self, function: str) -> int:
        """Return how many tasks or timers with this function the branch has started before."""
        earlier = self._counts.get(function, 0)
        self._counts[function] = earlier + 1
        return earlier

    @property
    def has_time_limit(self) -> bool:
        """Whether a timeout of asyncio or anyio is running for this branch, or for one that has started it."""
        return any(timer.is_time_limit for each in self.lineage() for timer in each.timers)

    @property
    def is_within_time_limit(self) -> bool:
        """Like `has_time_limit`, but without the later timeouts of its parents, which may limit their other work."""
        outer = (timer for each in self.lineage() for timer in each.outer_timers)
        return any(timer.is_time_limit for timer in (*self.timers, *outer))

    def name_child(self, task: AnyTask) -> str:
        function = getattr(task.get_coro(), "__name__", "")
        return blake2b(f"{self.name} {function} {self.count(function)}".encode(), digest_size=8).hexdigest()

    async def until_end_is_seen(self) -> None:
        """If this branch has just ended, let the tasks that await it go on first, and then those that await them.

        asyncio wakes the waiters of a task in their order, and the caller is the last one.
        """
        for each in self.lineage():
            if each.task.done():
                await asyncio.wait([each.task])

    def lineage(self) -> Iterator[Branch]:
        """Yield this branch, the one that has started it, and so on."""
        branch: Branch | None = self
        while branch is not None:
            yield branch
            branch = branch.parent


class Branches:
    """The handler's own task, and those that it starts outside of steps."""

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        task = asyncio.current_task(loop)
        assert task is not None
        self.root = Branch(task, 0, None)
        self.last_number = 0
        self.on_end: Callable[[], None] | None = None
        self.timer_order: TimerWatcher | None = None
        self.named = {self.root.name: self.root}
        self._alive = {task: self.root}
        self._number_at_last_call = 0

    def count_call(self, branch: Branch, change: Literal[1, -1]) -> None:
        """A step or wait of this branch begins or ends."""
        self._number_at_last_call = self.last_number
        for each in branch.lineage():
            each.open_calls += change

    def has_run_beside_call(self, branch: Branch) -> bool:
        return self.root.open_calls > 0 or branch.number <= self._number_at_last_call

    def current(self) -> Branch | None:
        """Return the branch that is running. The caller must be outside of steps and waits."""
        task = asyncio.current_task(self.root.task.get_loop())
        if task is self.root.task:
            return self.root
        if task is None or _is_of_acemq(task):
            return None
        may_be_eager = task.get_loop().get_task_factory() is not None
        return self.of(task) if may_be_eager else self._alive.get(task)

    def note_new(self, task: AnyTask) -> None:
        if not IS_IN_CALL.get() and (creator := asyncio.current_task(task.get_loop())) is not None:
            parent = self.of(creator)
            branch = self.of(task, parent)
            branch.parent = parent
            branch.outer_timers = parent.timers

    def add_unannounced(self, left_behind: Container[AnyTask]) -> None:
        """Under an eager task factory, anyio makes its tasks without `create_task`. Their context shows the job."""
        if self.root.task.get_loop().get_task_factory() is not None:
            job = self.root.task.get_context().get(CURRENT_JOB)
            for task in asyncio.all_tasks():
                context = task.get_context()
                if context.get(CURRENT_JOB) is job and not context.get(IS_IN_CALL) and task not in left_behind:
                    self.of(task)

    def of(self, task: AnyTask, creator: Branch | None = None) -> Branch:
        """Return the branch of a task. An eager task comes here before `create_task` has returned."""
        if task not in self._alive:
            self.last_number += 1
            name = (creator or self.root).name_child(task)
            self._alive[task] = self.named[name] = Branch(task, self.last_number, self.root, sys.exception(), name)
            task.add_done_callback(self._remove)
        return self._alive[task]

    def _remove(self, task: AnyTask) -> None:
        branch = self._alive.pop(task)
        branch.timers = ()
        del self.named[branch.name]
        if self.timer_order is not None:
            self.timer_order.note_reached([branch], None)
        if self.on_end is not None:
            self.on_end()

    def others(self) -> Iterator[Branch]:
        """Yield the branches beside the handler's own task. The tasks of acemq's own connections do not count."""
        for task, branch in self._alive.items():
            if branch is not self.root and not _is_of_acemq(task):
                yield branch


def _is_of_acemq(task: AnyTask) -> bool:
    return task.get_name().startswith("acemq ")


class BranchTimer:
    """A timer that a branch has set.

    Each run knows it by its branch, the name of its callback, and its number among those with that name.
    """

    handle: asyncio.TimerHandle
    """The handler cancels the timer by this, also after its time has passed."""

    def __init__(self, branches: Branches, branch: Branch, call: partial[object], delay: float, context: Context):
        self._branches = branches
        self.branch = branch
        self._call = call
        self.delay = delay
        self._context = context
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


class TimerWatcher(Protocol):
    """Decides when the timers of branches fire. `TimerOrder` does so, once a handler has steps."""

    def note_new(self, timer: BranchTimer) -> None: ...
    def add_elapsed(self, timer: BranchTimer) -> None: ...
    def note_reached(self, branches: Iterable[Branch], note: Note | None) -> None: ...


class Suspension:
    """Ends a handler whose branches wait, and finds out whether that has cut off other work.

    asyncio does not say what a task awaits, but a cancellation shows it. `gather` and `await task` pass it on at once.
    The end of a `TaskGroup` replaces it with the errors of the group's tasks. Any other `await` raises it.
    """

    def __init__(self, branches: Branches, waiting: set[Branch]) -> None:
        self._root = branches.root
        self._waiting = waiting
        self._children: dict[Branch, set[Branch]] = {}
        for branch in waiting:
            lineage = [each for each in branch.lineage() if not each.task.done()]
            for parent, child in pairwise(reversed(lineage)):
                if parent not in waiting:
                    self._children.setdefault(parent, set()).add(child)
        self.parents = list(self._children)
        """These branches have started waiting ones, and are in no wait themselves. Each comes before its children."""
        self.busy = [each for each in branches.others() if each not in waiting and each not in self._children]
        """These branches await something outside of steps and waits."""
        self._in_doubt: list[Branch] = []
        self._cut_off: list[Branch] = []

    def begin(self, end_waits: Callable[[], None]) -> None:
        """The parents are cancelled first, since `gather` could otherwise return `Suspended` as a value."""
        for parent in self.parents:
            if parent is self._root or not parent.task.cancelling():
                parent.task.cancel(_CANCEL_MESSAGE)
            if not any(child.task.cancelling() for child in self._children[parent]):
                self._in_doubt.append(parent)
        loop = self._root.task.get_loop()
        loop.call_soon(self._after_delivery)
        loop.call_soon(end_waits)

    def _after_delivery(self) -> None:
        self._cut_off = [each for each in self.busy if each.parent in self._children and each.task.cancelling()]
        # A task group repeats a cancellation that still counts, which would interrupt the cleanup of its task.
        for parent in self.parents:
            for _ in range(1 if parent is self._root else parent.task.cancelling()):
                parent.task.uncancel()

    async def finish(self, error: BaseException | None) -> list[Branch]:
        """Let the branches clean up, and return those that were cut off. `error` has ended the handler."""
        others = [each.task for each in (*self.parents, *self._waiting) if each is not self._root]
        await asyncio.gather(*others, return_exceptions=True)
        return self._cut_off + [each for each in self._in_doubt if self._was_interrupted(each, error)]

    def _was_interrupted(self, parent: Branch, error: BaseException | None) -> bool:
        if all(child.task.cancelled() for child in self._children[parent]):
            return False  # A task group has then had no errors with which to replace the cancellation.
        if parent is not self._root:
            if parent.task.cancelled():
                return True
            error = parent.task.exception()
        while error is not None and not (isinstance(error, asyncio.CancelledError) and _CANCEL_MESSAGE in error.args):
            error = error.__context__
        return error is not None

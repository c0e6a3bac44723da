"""The tasks of one call of a handler, and whether any of them can go on by itself.

asyncio does not say which tasks a task has started, so a worker wraps the event loop's `create_task` while it runs.
It wraps `call_later` too, as nothing else shows that `asyncio.wait` times out. Outside of jobs that changes nothing.
"""

from __future__ import annotations

import asyncio
import inspect
import sys
import traceback
from collections.abc import Callable, Generator
from contextlib import ExitStack, contextmanager
from functools import cached_property, partial
from itertools import islice
from types import CoroutineType, FrameType
from typing import TYPE_CHECKING, Any, NamedTuple, TypeAlias, cast
from weakref import WeakKeyDictionary

from acemq._util.aio.loop_methods import wrap_method
from acemq._util.annotations import layers_of
from acemq.jobs.context import CURRENT_JOB, JobContext, run_of

if TYPE_CHECKING:
    from acemq.jobs.worker.job_run import JobRun

AnyTask: TypeAlias = asyncio.Task[Any]

QUIET_TURNS = 10
"""asyncio's callbacks carry an outcome from one task to the next, in one turn of the loop for each `gather` or `shield`
between the two. Each event of a branch begins this count anew."""
_WAIT_CODE = asyncio.wait.__code__
_TIMER_DEPTH = 6
"""`asyncio.wait` is among this many innermost frames when it sets its timer."""
_WAITS_FOR_TASKS = ("asyncio.tasks", "asyncio.locks", "asyncio.queues")
"""The coroutines of these modules wait for other tasks, except `sleep`."""


def follow_new_tasks(loop: asyncio.AbstractEventLoop) -> Callable[[], None]:
    """Make the loop tell each run of the tasks that its handler starts. Returns a function that ends this."""
    wrapped = ExitStack()
    wrapped.callback(wrap_method(loop, "create_task", _create_task))
    wrapped.callback(wrap_method(loop, "call_later", _call_later))
    return wrapped.close


def _create_task(create: Callable[..., AnyTask], /, *args: Any, **options: Any) -> AnyTask:
    task = create(*args, **options)
    if (job := CURRENT_JOB.get()) is not None and (branches := getattr(run_of(job), "branches", None)) is not None:
        branches.note_new(task)
    return task


def _call_later(
    call_later: Callable[..., object], /, delay: float, callback: Callable[..., object], *args: Any, **options: Any
) -> object:
    if (job := CURRENT_JOB.get()) is not None and (branches := getattr(run_of(job), "branches", None)) is not None:
        run = cast("JobRun", run_of(job))
        if (wait := branches.timed_wait(partial(callback, *args))) is not None:
            is_replayed = wait.is_over_calls and not run.is_over and run.steps.turns.path.is_next_timeout(wait.name)
            return call_later(0 if is_replayed else delay, _time_out, run, wait, **options)
    return call_later(delay, callback, *args, **options)


def _time_out(run: JobRun, wait: TimedWait) -> None:
    is_for_job = wait.is_over_calls or any(map(wait.branches.works_for_job, wait.pending))
    if is_for_job and run.branches is wait.branches and not run.is_over:
        run.steps.turns.time_out(wait)
    else:
        wait.expire()


class TimedWait(NamedTuple):
    """A call of `asyncio.wait` with a timeout."""

    branches: Branches
    task: AnyTask
    frame: FrameType
    awaited: list[Any]
    expire: Callable[[], object]

    @property
    def is_open(self) -> bool:
        return self.frame in _stack_of(self.task)[0]

    @property
    def pending(self) -> set[AnyTask]:
        """A plain future, like that of `gather`, may stand for any branch."""
        if any(not (each.done() or isinstance(each, asyncio.Task)) for each in self.awaited):
            return set(self.branches.others()) - {self.task}
        return {each for each in self.awaited if each in self.branches and not each.done()}

    @property
    def is_over_calls(self) -> bool:
        return any(task in self.branches.first_calls for task in self.pending)

    @property
    def name(self) -> str:
        """It is the same in each run that has the same branches pending."""
        return "\n".join(["timeout", *sorted(self.branches.first_calls.get(task, "") for task in self.pending)])


class Branches:
    """The handler's own task, and those that its code starts outside of steps."""

    def __init__(self, function: Callable[..., object], loop: asyncio.AbstractEventLoop) -> None:
        self._function = function
        root = asyncio.current_task(loop)
        assert root is not None
        self.root = root
        self._free: dict[AnyTask, None] = {self.root: None}
        """The tasks that are in no step or wait."""
        self._calling: set[AnyTask] = set()
        self.parents: set[AnyTask] = {root}
        """The tasks that have started branches, and may look at their outcomes."""
        self.callers: set[AnyTask] = set()
        """The tasks that have come to a step or wait."""
        self.first_calls: WeakKeyDictionary[AnyTask, str] = WeakKeyDictionary()
        """The first step or wait of each task, or of a branch that it has started."""
        self._started_by: dict[AnyTask, AnyTask] = {}
        self._events = 0

    def __contains__(self, task: object) -> bool:
        return task in self._free or task in self._calling

    @property
    def are_several(self) -> bool:
        return len(self._free) + len(self._calling) > 1

    def others(self) -> list[AnyTask]:
        return [task for task in (*self._free, *self._calling) if task is not self.root]

    def works_for_job(self, task: AnyTask) -> bool:
        """A task that has never had the job may serve the whole program, like the sender of a shared client."""
        values = (value for frame in _stack_of(task)[0] for value in frame.f_locals.values())
        return task in self.callers or any(type(value) is JobContext for value in values)

    def note_new(self, task: AnyTask) -> None:
        """A task that a library starts for itself, such as the reader of a connection, is no branch."""
        if (parent := asyncio.current_task(task.get_loop())) is None or parent not in self._free:
            return
        # In `gather(asyncio.wait_for(…))`, the parent has no frame of the program.
        is_helper = any(map(_starts_tasks, _stack_of(parent)[0][:1]))
        callers = (frame for frame, _ in traceback.walk_stack(inspect.currentframe()) if not _starts_tasks(frame))
        own_frames, _ = _stack_of(task)
        if is_helper or any(_is_of_program(frame, self._packages) for frame in (*own_frames, *islice(callers, 1))):
            self.parents.add(parent)
            self._started_by[task] = parent
            self._add(task)

    def timed_wait(self, expire: Callable[[], object]) -> TimedWait | None:
        """Return the `asyncio.wait` of a branch that is setting its timer now."""
        if self.are_several and (task := asyncio.current_task(self.root.get_loop())) and task in self._free:
            for frame, _ in islice(traceback.walk_stack(inspect.currentframe()), _TIMER_DEPTH):
                if frame.f_code is _WAIT_CODE:
                    return TimedWait(self, task, frame, list(frame.f_locals["fs"]), expire)
        return None

    def name_caller(self, name: str) -> None:
        task = asyncio.current_task()
        while task is not None and task not in self.first_calls:
            self.first_calls[task] = name
            task = self._started_by.get(task)

    @cached_property
    def _packages(self) -> set[str]:
        """The handler's package belongs to the program, also if it is installed like a library."""
        return {str(getattr(each, "__module__", "")).partition(".")[0] for each in layers_of(self._function)}

    def _add(self, task: AnyTask) -> None:
        if task not in self:
            self._events += 1
            self._free[task] = None
            task.add_done_callback(self._remove)

    def _remove(self, task: AnyTask) -> None:
        self._events += 1
        self._free.pop(task, None)
        self.parents.discard(task)
        self._started_by.pop(task, None)
        self.callers.discard(task)

    @contextmanager
    def calling(self) -> Generator[None]:
        """The current task is in a step or a wait during the block."""
        task = cast("AnyTask", asyncio.current_task())
        self._add(task)  # An eager task runs before `create_task` returns.
        self._events += 1
        del self._free[task]
        self._calling.add(task)
        self.callers.add(task)
        try:
            yield
        finally:
            self._events += 1
            self._calling.remove(task)
            self._free[task] = None

    async def until_quiet(self) -> None:
        """Return when the branches have done all that needs neither time nor I/O."""
        turns = 0
        while turns < QUIET_TURNS:
            events = self._events
            await asyncio.sleep(0)
            turns = turns + 1 if events == self._events else 0

    def positions(self) -> list[object]:
        """Return a value that changes whenever a branch moves, also from one lock or queue to the next."""
        return [self._events, *(_stack_of(task)[1] for task in self._free)]

    def is_busy(self, task: AnyTask) -> bool:
        return not _waits_for_tasks(*_stack_of(task), self._packages)

    def busy(self, among: set[AnyTask] | None = None) -> dict[AnyTask, str]:
        """Return the branches that await I/O or a timer outside of a step, each with its place in the program."""
        packages = self._packages
        found: dict[AnyTask, str] = {}
        for task in self._free if among is None else self._free.keys() & among:
            frames, awaited = _stack_of(task)
            if frames and not _waits_for_tasks(frames, awaited, packages):
                own = [frame for frame in frames if _is_of_program(frame, packages)] or frames[:1]
                found[task] = f"{own[-1].f_code.co_filename}:{own[-1].f_lineno}"
        return found


def _stack_of(task: AnyTask) -> tuple[list[FrameType], object]:
    """Return the frames of a task's coroutines, the innermost last, and what that one awaits."""
    frames: list[FrameType] = []
    awaited: Any = task.get_coro()
    while awaited.__class__ is CoroutineType and awaited.cr_frame is not None:
        frames.append(awaited.cr_frame)
        awaited = awaited.cr_await
    return frames, awaited


def _waits_for_tasks(frames: list[FrameType], awaited: object, packages: set[str]) -> bool:
    """Whether the program itself awaits a future, a task group, a lock or a queue. A library does so for its I/O."""
    if type(awaited).__name__ != "FutureIter":
        return False
    for frame in reversed(frames):
        name = frame.f_code.co_qualname
        if name in ("TaskGroup.__aexit__", "TaskGroup._aexit"):  # of anyio, or of asyncio in any version
            return True
        if name == "sleep" or frame.f_globals.get("__name__") not in _WAITS_FOR_TASKS:
            return _is_of_program(frame, packages)
    return True


def _starts_tasks(frame: FrameType) -> bool:
    """Whether a frame starts a task only for its caller."""
    module = str(frame.f_globals.get("__name__"))
    return module == __name__ or module.startswith(("asyncio.tasks", "asyncio.taskgroups", "anyio."))


def _is_of_program(frame: FrameType, packages: set[str]) -> bool:
    package = str(frame.f_globals.get("__name__")).partition(".")[0]
    if package == "acemq" or package in sys.stdlib_module_names:
        return False
    file = frame.f_code.co_filename
    return package in packages or not ("site-packages" in file or "dist-packages" in file)

"""Decides which branch of a handler goes on next, and when the job is suspended.

A branch blocks here before a step begins, before it gets an outcome, and in a wait. Whenever the branches are quiet,
the first of these things happens:

1. The recorded outcome that came first is given out. So the loser of a race is cancelled before it could run again.
   Each outcome waits for the calls that came before it. After the last one, failures on trial are judged.
2. The journal is flushed, and the new steps begin.
3. The outcome of a new step is given out.
4. The wait that was due first ends, or else an `asyncio.wait` times out. A replay repeats that like a call.
5. If no step runs and no branch is busy, the handler is left, and the job is suspended.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable, Generator
from contextlib import contextmanager
from math import inf
from typing import TYPE_CHECKING, Any, NamedTuple, NoReturn
from weakref import WeakSet

from acemq.core.clock import Timer
from acemq.core.reasons import flatten_errors
from acemq.errors import FatalError, JobError, JobStoppedError
from acemq.jobs.notes import WaitEnd
from acemq.jobs.values import Snooze
from acemq.jobs.worker.context import WorkerContext
from acemq.jobs.worker.workflow.branches import AnyTask, Branches, TimedWait
from acemq.jobs.worker.workflow.journal import Journal
from acemq.jobs.worker.workflow.path import Calls, HandlerPath
from acemq.jobs.worker.workflow.waits import LOOK_SECONDS, Wait, Waits

if TYPE_CHECKING:
    from acemq.jobs.worker.job_run import JobRun

log = logging.getLogger("acemq")

BUSY_SECONDS = 5.0
"""Longest time for which the other branches wait for one that awaits something outside of a step."""
_BUSY_CHECK_SECONDS = 0.01
_UPHELD = "the handler has acted on the failure of a step, so the job runs again with that failure"
_OTHER_TIMEOUT = (
    "the timeout of asyncio.wait() expires at another point than in an earlier run; race against job.sleep() instead"
)


class Suspended(BaseException):
    """Leaves a handler at a wait. `except Exception` does not catch it, and a handler that does catch it waits too."""


def is_suspension(error: BaseException) -> bool:
    """Whether this is how a handler ends when it is left. One that has branches is cancelled."""
    return all(isinstance(each, Suspended | asyncio.CancelledError) for each in flatten_errors(error))


class _Caller(NamedTuple):
    task: AnyTask | None
    future: asyncio.Future[Any]


class BranchTurns:
    def __init__(self, run: JobRun, worker: WorkerContext, journal: Journal, waits: Waits) -> None:
        self._run, self._worker, self._journal, self._waits = run, worker, journal, waits
        self.running: dict[asyncio.Future[None], AnyTask | None] = {}
        """Maps the end of each running step to the task that awaits it. `None` for a thread."""
        self.snooze: Snooze | None = None
        """The outcome of the run, once the job is suspended."""
        self.fault: Exception | None = None
        """An error of acemq's own, which ends the run whatever the handler does."""
        self.path = HandlerPath(journal, worker.loop.time)
        self._awaited_since: dict[Calls, float] = {}
        self._is_starting = False
        self._on_trial: dict[_Caller, None] = {}
        self._replayed: dict[_Caller, float] = {}
        self._starting: dict[_Caller, None] = {}
        self._finished: dict[_Caller, None] = {}
        self._waiting: dict[_Caller, Wait] = {}
        self._timed_out: list[TimedWait] = []
        self._is_paused = False
        self._driver: asyncio.Task[None] | None = None
        self._changed = asyncio.Event()
        self._changed_at = 0.0
        self._patience = BUSY_SECONDS
        """The time that busy branches may still delay outcomes in this run."""
        self._has_replayed = False
        self._last_replayed = 0.0
        self._is_leaving = False
        self.is_closed = False
        self._cancelled_root: AnyTask | None = None
        self._left_behind: WeakSet[AnyTask] = WeakSet()

    # For steps and waits

    @property
    def is_among_branches(self) -> bool:
        branches = self._run.branches
        return branches is not None and branches.are_several and asyncio.current_task() in branches

    @property
    def is_over_for_caller(self) -> bool:
        """Whether the handler is being left or stopped, or has ended without the caller."""
        is_over = self._is_leaving or self.is_closed or self._run.cancelled is not None
        return is_over or asyncio.current_task() in self._left_behind

    @property
    def has_handler_cancelled(self) -> bool:
        """Whether the handler's own code has cancelled the caller, as after a race or by `asyncio.timeout`."""
        task = asyncio.current_task()
        return task is not None and task.cancelling() > 0 and not self.is_over_for_caller

    def note_call(self, name: str, earlier_calls: int) -> None:
        for handling in self.path.handlings.values():
            handling.add_call()
        is_beside_step = self.is_among_branches and bool(self.running or self._finished or self._is_starting)
        is_new = name not in self._journal.entries and not self.is_over_for_caller
        self.path.add_call(name, earlier_calls, needs_note=is_beside_step and is_new)

    def time_out(self, wait: TimedWait) -> None:
        """End this wait in its turn. It interrupts no other turn, or a loop with a short timeout would starve them."""
        if self._is_leaving or self.is_closed or self._run.cancelled is not None:
            wait.expire()
            return
        self._timed_out.append(wait)
        self._start_driver()
        if self._is_paused:
            self._changed.set()

    async def for_withdrawal(self) -> None:
        """Return when the caller's failure on trial is withdrawn. If it is upheld, the handler is left."""
        try:
            await self._block(self._on_trial, None)
        finally:
            self._end_trial()

    def _end_trial(self) -> None:
        if self.path.on_trial and self._run.cancelled is None:
            self.fail(JobError(_UPHELD))

    async def for_start(self) -> None:
        """Return when a step without a record may begin."""
        self._check_open()
        if self.is_among_branches or self.path.on_trial or self.fault is not None:
            await self._block(self._starting, None)
        else:
            await self._journal.flush()
        self._journal.check_may_begin()

    async def for_recorded(self, number: float) -> None:
        """Return when the caller may have the recorded outcome whose note has this number."""
        if self.is_among_branches and not self.is_over_for_caller:
            await self._block(self._replayed, number)
        if number < inf:
            self._last_replayed = number

    async def for_entry(self, name: str) -> None:
        """Return when the caller may have a recorded entry. One that no branch has acted on comes last."""
        await self.for_recorded(min((note.number for note in self._journal.notes(name, "seen")), default=inf))

    async def for_new_outcome(self) -> None:
        if self.is_among_branches and not self.is_over_for_caller:
            await self._block(self._finished, None)

    async def for_end_of(self, wait: Wait) -> WaitEnd:
        self._check_open()
        end: WaitEnd = await self._block(self._waiting, wait)
        return end

    def note_seen(self, name: str) -> None:
        if self.is_among_branches:
            self._journal.note_seen(name)

    def fail(self, error: Exception) -> None:
        """End the run with this error, as soon as the running steps have ended."""
        self.fault = self.fault or error
        self._wake()

    async def until_left(self) -> NoReturn:
        """Block the caller after `fail`."""
        await self.for_start()
        raise AssertionError("no step begins after a fault")

    def begin_work(self, task: AnyTask | None) -> asyncio.Future[None]:
        """Keep the job from being suspended, and the run from ending, until `end_work`."""
        work: asyncio.Future[None] = self._worker.loop.create_future()
        self.running[work] = task
        return work

    def end_work(self, work: asyncio.Future[None]) -> None:
        del self.running[work]
        work.set_result(None)
        self._wake()

    @contextmanager
    def working(self) -> Generator[None]:
        work = self.begin_work(asyncio.current_task())
        try:
            yield
        finally:
            self.end_work(work)

    def _check_open(self) -> None:
        self._journal.check_not_lost()
        task = asyncio.current_task()
        if task in self._left_behind:
            raise asyncio.CancelledError
        if self._is_leaving:  # The call may come from a `finally` block.
            raise Suspended("a step or wait comes after a wait that has not ended")
        if self.is_closed:
            raise FatalError("a step or wait comes after the end of its handler; await it there")

    async def _block(self, callers: dict[_Caller, Any], value: object) -> Any:
        caller = _Caller(asyncio.current_task(), self._worker.loop.create_future())
        callers[caller] = value
        self._start_driver()
        self._wake()
        try:
            return await caller.future
        finally:
            del callers[caller]
            self._wake()

    def _wake(self) -> None:
        self._changed_at = self._worker.loop.time()
        self._changed.set()

    # The driver

    def _start_driver(self) -> None:
        if self._driver is None or self._driver.done():
            self._driver = self._worker.loop.create_task(self._drive(), name="acemq worker runs a workflow")

    async def _drive(self) -> None:
        try:
            while any((self._replayed, self._on_trial, self._starting, self._finished, self._waiting, self._timed_out)):
                if (branches := self._run.branches) is not None and branches.are_several:
                    await branches.until_quiet()
                self._changed.clear()
                self._timed_out = [wait for wait in self._timed_out if wait.is_open]
                try:
                    await self._take_turn()
                except JobStoppedError as error:
                    self._raise_in_all(error)
                except Exception as error:
                    self.fail(error)
                await asyncio.sleep(0)
        except asyncio.CancelledError:
            if self._driver is asyncio.current_task():  # The event loop ends.
                self._cancel_all()
            raise

    async def _take_turn(self) -> None:
        if self.fault is not None:
            if self.running:
                await self._changed.wait()
            else:
                self._leave()
        elif not self._journal.is_read:
            await self._journal.read()
        elif self._patience > 0 and self._needs_rest():
            self._patience -= await self._pause_for_busy()
        elif caller := self._next_replayed():
            self._has_replayed = True
            _resume(caller)
        elif wait := next((each for each in self._timed_out if self.path.is_next_timeout(each.name)), None):
            self._expire(wait)
        elif self._on_trial:
            await self._judge()
        else:
            await self._take_new_turn()

    async def _take_new_turn(self) -> None:
        if self._starting and not self._replayed:
            await self._start_steps()
        elif (self._blocked() or self._timed_out) and (missing := self.path.missing_before(inf)):
            if not await self._pause_for(missing):
                if self._timed_out:
                    raise JobError(_OTHER_TIMEOUT)
                self.path.give_up_missing()
        elif self._finished:
            _resume(next(iter(self._finished)))
        elif self._waiting:
            await self._end_wait_or_suspend()
        elif self._timed_out:
            self._expire(self._timed_out[0])

    def _expire(self, wait: TimedWait) -> None:
        if not self.path.is_next_timeout(wait.name):
            is_behind = self._journal.has_outcome_between(self._last_replayed, inf)
            if is_behind and wait.branches.busy(among=wait.pending):
                raise JobError(_OTHER_TIMEOUT)
        self._timed_out.remove(wait)
        if wait.is_open:
            self.path.add_timeout(wait.name)
            wait.expire()

    def _next_replayed(self) -> _Caller | None:
        """The handler's own task waits for no call: it may have been alone, and then its outcome has no number."""
        if (first := min(self._replayed, key=self._replayed.__getitem__, default=None)) is None:
            return None
        is_root = (branches := self._run.branches) is not None and first.task is branches.root
        return first if is_root or not self.path.missing_before(self._replayed[first]) else None

    async def _start_steps(self) -> None:
        self._has_replayed = False
        starting = list(self._starting)
        self._is_starting = True
        try:
            await self._journal.flush()
            for caller in starting:
                _resume(caller)
            await asyncio.sleep(0)  # Now they count as running.
        finally:
            self._is_starting = False

    async def _judge(self) -> None:
        if (missing := self.path.missing_for_trial()) is None:
            self.path.withdraw_failures()
            for caller in self._on_trial:
                _resume(caller)
            return
        is_busy = (branches := self._run.branches) is None or branches.busy()
        may_go_on = is_busy or self.running or self._run.has_executor_calls or self.path.missing_before(inf)
        if not (may_go_on and await self._pause_for(missing)):
            self._end_trial()

    async def _pause_for(self, calls: Calls) -> bool:
        """`False`: the same code would have made these calls by now."""
        now = self._worker.loop.time()
        if now - self._awaited_since.setdefault(calls, now) > calls.seconds + 2 * BUSY_SECONDS:
            return False
        await self._pause_for_busy()
        return True

    def _needs_rest(self) -> bool:
        """Whether a busy branch could change the next turn.

        It may yet come to an earlier record, decide a race, or carry a failure out of the handler. Steps wait for no
        other branch, since the delay counts against the handler's own time limits.
        """
        if (branches := self._run.branches) is None or self._has_thread_in_wait(branches):
            return False
        if self._on_trial or any(self.path.is_next_timeout(wait.name) for wait in self._timed_out):
            return False
        outcomes = self._journal.earlier_outcomes
        reached = min(self._replayed.values(), default=inf)
        is_replay = self._replayed or self._has_replayed or self._timed_out
        is_one_missing = is_replay and self._journal.has_outcome_between(self._last_replayed, reached)
        if is_one_missing or not (self._replayed or self._starting or self._finished or self._timed_out):
            return bool(branches.busy())
        if self._journal.new_failures:
            return bool(branches.busy(among=branches.parents | branches.callers))
        if reached in outcomes and not outcomes[reached].beside_busy_parent:
            return bool(branches.busy(among=branches.parents))
        return False

    async def _end_wait_or_suspend(self) -> None:
        callers = {wait: caller for caller, wait in self._waiting.items()}
        due = await self._waits.first_due(list(callers))
        if self._changed.is_set():
            return
        if due is not None:
            _resume(callers[due.wait], due.end)
        elif self._timed_out:
            self._expire(self._timed_out[0])
        elif self.running:
            await self._pause(self._worker.clock.call_later, LOOK_SECONDS)
        elif await self._is_at_rest():
            snooze = await self._waits.prepare_suspension(list(callers))
            if not self._changed.is_set():
                self.snooze = snooze
                self._leave()

    async def _is_at_rest(self) -> bool:
        """Whether no branch can go on by itself. Refuses one that stays busy, as a suspension would cut it off."""
        branches = self._run.branches
        if branches is None or not branches.are_several or self._has_thread_in_wait(branches):
            return True
        if not (busy := branches.busy()) and not self._run.has_executor_calls:
            before = branches.positions()
            await branches.until_quiet()
            return before == branches.positions()
        if self._worker.loop.time() - self._changed_at < BUSY_SECONDS:
            await self._pause_for_busy()
            return False
        text = (
            f"beside a wait, a branch has awaited something outside of a step for {BUSY_SECONDS:g} s"
            f"{''.join(f', at {place}' for place in list(busy.values())[:1])}; "
            "make that call in job.step(), and use job.sleep() instead of asyncio.sleep()"
        )
        # If the handler's own task waits, the other one may work in the background for as long as the handler runs.
        if all(caller.task is not branches.root for caller in self._waiting):
            raise JobError(text)
        log.warning("job %s is suspended although, %s", self._journal.job.id, text)
        return True

    def _has_thread_in_wait(self, branches: Branches) -> bool:
        """The task that awaits such a thread is not busy, and gets the suspension from it."""
        return any(caller.task not in branches for caller in (*self._waiting, *self._starting))

    async def _pause_for_busy(self) -> float:
        """Return the length of the pause. It is in real time, as the clock of a harness stands while a handler runs."""
        loop = self._worker.loop
        began = loop.time()
        await self._pause(loop.call_later, _BUSY_CHECK_SECONDS)
        return loop.time() - began

    async def _pause(self, call_later: Callable[[float, Callable[[], None]], Timer], seconds: float) -> None:
        timer = call_later(seconds, self._changed.set)
        self._is_paused = True
        try:
            await self._changed.wait()
        finally:
            self._is_paused = False
            timer.cancel()

    # Ends

    def _leave(self) -> None:
        """Unwind the handler. Branches are cancelled, since `gather` or `wait` could take an error for an outcome."""
        self._is_leaving = True
        if (branches := self._run.branches) is not None:
            is_root_blocked = any(caller.task is branches.root for caller in self._blocked())
            if not (is_root_blocked or self._has_thread_in_wait(branches)):
                self._cancelled_root = branches.root
                branches.root.cancel()
            busy = branches.busy()
            for task in branches.others():
                self._left_behind.add(task)
                if task not in busy and branches.works_for_job(task):
                    task.cancel()
        self._raise_in_all(
            Suspended(f"job {self._journal.job.id} {self.snooze.note if self.snooze else 'cannot go on'}")
        )

    def _blocked(self) -> list[_Caller]:
        callers = (*self._replayed, *self._on_trial, *self._starting, *self._finished, *self._waiting)
        return [caller for caller in callers if not caller.future.done()]

    def _raise_in_all(self, error: BaseException) -> None:
        for caller in self._blocked():
            caller.future.set_exception(error)
        self._release_timeouts()

    def _cancel_all(self) -> None:
        for caller in self._blocked():
            caller.future.cancel()
        self._release_timeouts()

    def _release_timeouts(self) -> None:
        while self._timed_out:
            self._timed_out.pop().expire()

    def _stop_driver(self) -> None:
        if self._driver is not None:
            self._driver.cancel()
            self._driver = None

    def end_call(self, branches: Branches) -> None:
        """The handler has ended. The branches that it leaves behind may only finish their running steps."""
        if self._cancelled_root is not None:
            self._cancelled_root.uncancel()
            self._cancelled_root = None
        self._end_trial()
        self._left_behind.update(branches.others())
        if self.snooze is None:
            for wait in self._waiting.values():
                self._waits.leave(wait)
        self._stop_driver()
        self._cancel_all()

    def take_snooze(self) -> Snooze | None:
        """End the suspension. A saga decides by itself whether its job waits."""
        snooze = self.snooze
        self.snooze = None
        self._is_leaving = False
        return snooze

    def close(self) -> None:
        self._end_trial()
        self.is_closed = True
        self._stop_driver()
        self._cancel_all()


def _resume(caller: _Caller, value: object = None) -> None:
    if not caller.future.done():  # Its task may have been cancelled.
        caller.future.set_result(value)

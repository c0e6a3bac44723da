"""Decides which call of a handler goes on next, and when the job is suspended.

A call blocks here before its step begins, before it gets an outcome, and in a wait. In each turn, the first of these
things happens that is possible:

1. If the replay is complete, the journal is flushed, and the new steps begin, unless one is in the job's past.
2. An outcome is handed over.
3. A call of `job.changed` goes on, if no other branch can come to further records.
4. A recorded timer fires.
5. If the replay is not complete, the run waits for its missing calls.
6. The wait that was due first ends.
7. If no step runs, the handler is left, and the job is suspended.
"""

import asyncio
import logging
from collections.abc import Callable, Generator, Sequence
from contextlib import contextmanager
from contextvars import copy_context
from datetime import timedelta
from typing import Any, NamedTuple, NoReturn
from weakref import WeakSet

from msgspec.structs import replace

from acemq.core.clock import Timer
from acemq.errors import FatalError, JobError, JobStoppedError
from acemq.jobs.formats.notes import WaitEnd
from acemq.jobs.formats.step_failures import END
from acemq.jobs.tasks.results import RecordReader
from acemq.jobs.values import Snooze
from acemq.jobs.worker.context import WorkerContext
from acemq.jobs.worker.handling.run_state import RunState
from acemq.jobs.worker.settling.failures import GivenUp
from acemq.jobs.worker.workflow.branches import (
    HANDLER_CALL,
    IS_IN_CALL,
    AnyTask,
    Branch,
    Branches,
    Suspended,
    Suspension,
    is_suspension,
)
from acemq.jobs.worker.workflow.journal import Journal
from acemq.jobs.worker.workflow.open_failures import OpenFailures
from acemq.jobs.worker.workflow.past import ChangedPastError, Past, pass_unknown_records
from acemq.jobs.worker.workflow.replay import HandlerReplay, WorkflowCall
from acemq.jobs.worker.workflow.timers import RecordedTimers, TimerOrder
from acemq.jobs.worker.workflow.waits import LOOK_SECONDS, Wait, Waits, outer_timeout_error

log = logging.getLogger("acemq")

PATIENCE_SECONDS = 5.0
"""A run waits so long for a branch that awaits something outside of steps and waits."""
MOMENT_SECONDS = 0.005
"""The handler has this time to react to an outcome. It is real time, as the clock of a harness stands during a run."""
_PAUSE_SECONDS = 0.05


class _Caller(NamedTuple):
    call: WorkflowCall
    future: asyncio.Future[Any]


class BranchTurns:
    def __init__(self, run: RunState, worker: WorkerContext, journal: Journal, waits: Waits) -> None:
        self._run = run
        self._worker = worker
        self._journal = journal
        self._waits = waits
        self.running: dict[asyncio.Future[None], AnyTask | None] = {}
        """Maps the end of each running step to the task that awaits it, or to `None` for a thread."""
        self.snooze: Snooze | None = None
        """The outcome of the run, once the job is suspended."""
        self.fault: Exception | None = None
        """An error of acemq's own, which ends the run even if the handler catches it."""
        self.is_closed = False
        self._starting: dict[_Caller, None] = {}
        self._finished: dict[_Caller, None] = {}
        self._waiting: dict[_Caller, Wait] = {}
        self._asking: dict[_Caller, None] = {}
        self._driver: asyncio.Task[None] | None = None
        self._changed = asyncio.Event()
        self._still_seconds = 0.0
        self._patience = min(PATIENCE_SECONDS, run.task.defaults.timeout.total_seconds() / 4)
        self._is_leaving = False
        self._left_behind: WeakSet[AnyTask] = WeakSet()
        self.begin_call(None, run.will_retry)

    def begin_call(self, saga_step: str | None, will_retry: Callable[[Exception], bool]) -> None:
        """Each step of a saga is replayed like a handler of its own."""
        self._journal.saga_step = saga_step
        self._will_retry = will_retry
        self.is_retrying = False
        """The fault is the error of a step, which is to run again before the handler acts on it."""
        self.failures = OpenFailures(self._journal)
        self.timers = TimerOrder(
            self._worker.loop, self._journal, self._holds_timers, self._start_driver, self._run.limit.extend
        )
        self._replay: HandlerReplay | None = None
        self._suspension: Suspension | None = None
        self._wait_in_timeout: Wait | None = None
        self._has_branched = False
        self._past: Past | None = None
        self._has_ended_wait = False

    # For steps and waits

    @property
    def replay(self) -> HandlerReplay:
        """The journal must have been read."""
        if self._replay is None:
            is_saga = self._run.task.defaults.is_saga
            self._replay = HandlerReplay(self._journal, self.timers, self._worker.loop.time, is_saga=is_saga)
        return self._replay

    @property
    def past(self) -> Past:
        if self._past is None:
            reader = RecordReader(self._worker.runtime.codecs)
            self._past = Past(self._journal.entries, self.replay, self._run.task.defaults.version, reader)
        return self._past

    def error_of_past(self, step: str = END) -> ChangedPastError | None:
        return None if self._run.task.defaults.is_saga else self.past.error_for(step)

    def _error_of_new_steps(self) -> ChangedPastError | None:
        return next(filter(None, (self.error_of_past(each.call.name) for each in self._starting)), None)

    @property
    def has_begun(self) -> bool:
        """Whether `replay` exists, so that reading it has no effect."""
        return self._replay is not None

    @property
    def is_over_for_caller(self) -> bool:
        """Whether the handler is being left or stopped, or has ended without the caller."""
        is_over = self._is_leaving or self.is_closed or self._run.cancelled is not None
        return is_over or self._is_caller_left_behind

    @property
    def is_decided_without_caller(self) -> bool:
        """Whether the handler has ended, and its outcome stands. A saga goes on after each of its functions."""
        return self.is_closed or (self._is_caller_left_behind and not self._run.task.defaults.is_saga)

    @property
    def _is_caller_left_behind(self) -> bool:
        return asyncio.current_task() in self._left_behind or HANDLER_CALL.get() in self._run.ended_calls

    @property
    def has_handler_cancelled(self) -> bool:
        """Whether the handler's own code has cancelled the caller, as a task group or `asyncio.timeout` does."""
        task = asyncio.current_task()
        return task is not None and task.cancelling() > 0 and not self.is_over_for_caller

    def follow_timers(self) -> None:
        if self._run.branches is not None and not self.is_over_for_caller:
            self.timers.follow(self._run.branches)

    def _holds_timers(self) -> bool:
        if self.fault is not None or self._run.cancelled is not None:
            return False
        return not self._journal.is_read or self.replay.has_notes_left

    def add_call(self, call: WorkflowCall, *, is_new: bool) -> None:
        if self.is_over_for_caller:
            return
        if is_new and (errors := self.failures.errors_under_way(call)) and self.replay.is_beyond_records(call):
            self.retry_first(errors)
        if self.is_retrying:
            return
        self._note_branches()
        self.past.reach(call.name, has_branched=self._has_branched)
        is_ordered = self._has_branched or bool(self.failures) or call.follows_timeout
        if self.replay.may_have_suspended_at(call):
            self._waits.restore_progress()
        self.replay.add_call(call, needs_note=is_new and is_ordered)
        self.failures.add_call(call)
        self._wake()

    def _note_branches(self) -> None:
        if (branches := self._run.branches) is not None and any(branches.others()):
            self._has_branched = True
            branches.on_end = self._changed.set

    async def has_records_ahead(self, call: WorkflowCall) -> bool:
        """Whether an earlier run has come further than this call. The other branches first come to their records."""
        self.check_open()
        self._note_branches()
        if self._has_branched and not self.replay.is_complete:
            await self._block(self._asking, call, None)
        # After a wait that this run has ended, a missing record is one that a deploy has removed.
        return self.past.latest_wait is not None or (bool(self.replay.missing()) and not self._has_ended_wait)

    def retry_first(self, errors: Sequence[Exception]) -> None:
        """A call is about to make these errors final. If one of them has a retry left, end the run with it instead."""
        if self.fault is not None or self.is_retrying or self.is_over_for_caller:
            return
        if (error := next(filter(self._will_retry, errors), None)) is None:
            self._run.findings.given_up += tuple(GivenUp(each, was_unanswered=False) for each in errors)
        else:
            self.is_retrying = True
            self.fail(error)

    async def for_start(self, call: WorkflowCall) -> None:
        """Return when a step without a record may begin."""
        self.check_open()
        is_held = self.fault is not None or self._has_branched or not self.replay.is_complete
        if is_held or self.error_of_past(call.name):
            await self._block(self._starting, call, None)
        else:
            await self._journal.flush()
        self._journal.check_may_begin()
        self.check_open()  # The handler may have ended meanwhile.

    async def for_outcome(self, call: WorkflowCall) -> None:
        """Return when the caller may have its outcome."""
        if self.replay.is_ordered(call) and not self.is_over_for_caller:
            await self._block(self._finished, call, None)

    async def for_end_of(self, call: WorkflowCall, wait: Wait) -> WaitEnd:
        self.check_open()
        end: WaitEnd = await self._block(self._waiting, call, wait)
        return end

    def add_outcome(self, call: WorkflowCall, entry: str | None = None) -> None:
        if not self.is_over_for_caller:
            self.replay.add_outcome(call, entry)

    def fail(self, error: Exception) -> None:
        """End the run with this error, as soon as the running steps have ended."""
        self.fault = self.fault or error
        self._wake()

    async def until_left(self, call: WorkflowCall) -> NoReturn:
        """Block the caller after `fail`."""
        await self.for_start(call)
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

    def check_open(self) -> None:
        self._journal.check_not_lost()
        if self._is_caller_left_behind:
            raise asyncio.CancelledError
        if self._is_leaving:  # The call may come from a `finally` block.
            raise Suspended("a step or wait comes after a wait that has not ended")
        if self.is_closed:
            raise FatalError("a step or wait comes after the end of its handler; await it there")

    async def _block(self, callers: dict[_Caller, Any], call: WorkflowCall, value: object) -> Any:
        caller = _Caller(call, self._worker.loop.create_future())
        callers[caller] = value
        self._start_driver()
        self._wake()
        try:
            return await caller.future
        except asyncio.CancelledError:
            if self._is_leaving:
                raise self._suspended() from None
            raise
        finally:
            del callers[caller]
            self._wake()

    def _wake(self) -> None:
        self._still_seconds = 0.0
        self._changed.set()

    # The driver

    @property
    def _has_work(self) -> bool:
        has_callers = self._starting or self._finished or self._waiting or self._asking
        return bool(has_callers or self.timers.held()) and not self._is_leaving

    def _start_driver(self) -> None:
        self._changed.set()
        if (self._driver is None or self._driver.done()) and self._has_work:
            context = copy_context()
            context.run(IS_IN_CALL.set, True)
            self._driver = context.run(
                self._worker.loop.create_task, self._drive(), name="acemq worker runs a workflow"
            )

    async def _drive(self) -> None:
        try:
            await asyncio.sleep(0)  # An eager task must not fire a timer in the midst of the handler's code.
            while self._has_work:
                self._changed.clear()
                self.timers.restart_held()
                try:
                    if self._has_work:
                        await self._take_turn()
                except JobStoppedError as error:
                    self.timers.close()
                    self._raise_in_all(error)
                except Exception as error:  # The handler would take it for the failure of its step.
                    self.fail(error)
                await asyncio.sleep(0)  # The caller whose turn it was goes on first.
        except asyncio.CancelledError:
            if self._driver is asyncio.current_task():  # The event loop ends.
                self._stop()
            raise

    async def _take_turn(self) -> None:
        if self.fault is not None:
            self.timers.close()
            if self.running:
                await self._changed.wait()
            else:
                self._leave()
        elif not self._journal.is_read:
            await self._journal.read()
        elif self._starting and self.replay.is_complete and not self._error_of_new_steps():
            starting = list(self._starting)
            await self._journal.flush()
            for caller in starting:
                _resume(caller)
        elif due := next((each for each in self._finished if self.replay.is_due(each.call)), None):
            await self._hand_over(due)
        elif self._asking:
            await self._answer_at_rest()
        elif record := self.timers.first_before(self.replay.next_note):
            await self._replay_timer(record)
        elif self.timers.held():
            await self._release_timers()
        elif self._starting or self._finished or not self.replay.is_complete:
            await self._await_missing_calls()
        else:
            await self._end_wait_or_suspend()

    async def _hand_over(self, caller: _Caller, value: object = None) -> None:
        """Give out one outcome alone. A race would otherwise have one winner in the first run, and two in a replay."""
        async with self.timers.paused():
            _resume(caller, value)
            if (branch := caller.call.branch) is not None:
                await asyncio.wait([caller.future])
                await branch.until_end_is_seen()

    async def _answer_at_rest(self) -> None:
        if self.replay.is_complete or await self._is_at_rest():
            for caller in self._asking:
                _resume(caller)

    async def _replay_timer(self, record: RecordedTimers) -> None:
        timers = self.timers
        if not timers.fire_next(self.replay.next_note):
            seconds = timers.seconds_for(record, self._patience) if self._has_free_branches() else 0
            limits_call = any(record.is_around(each.call.branch) for each in self._blocked())
            if self._still_seconds < seconds and not limits_call:
                timers.end_new_sleeps(record)
            if not (await self._stays_still(seconds) and timers.stop_waiting_for(record)):
                return
        self._wake()
        await timers.until_seen()

    async def _release_timers(self) -> None:
        """A call is missing, and may come after a sleep that the earlier runs did not have."""
        unrecorded = [each for each in self.timers.held() if not self.timers.is_recorded(each)]
        seconds = self._seconds_for_call()
        if not await self._stays_still(0 if unrecorded else seconds):
            return
        if self._still_seconds >= seconds and self._blocked() and not self.running:
            await self._give_up_missing_calls()
        else:
            for timer in unrecorded or self.timers.held():
                timer.fire_unrecorded()

    def _seconds_for_call(self) -> float:
        """A call may follow other work, so it gets the time that it has taken before."""
        note = self.replay.next_note
        return self._patience + (note.seconds if note else 0)

    async def _await_missing_calls(self) -> None:
        may_come = self._has_free_branches() or any(each.call.is_from_pool for each in self._blocked())
        if self.running:
            await self._changed.wait()
        elif not may_come or await self._stays_still(self._seconds_for_call()):
            await self._give_up_missing_calls()

    async def _give_up_missing_calls(self) -> None:
        if renamed := [wait for wait in self._waiting.values() if self._waits.replaced_by(wait)]:
            self._journal.forget_path()
            self.snooze = await self._waits.prepare_suspension(renamed)
            self._leave()
        elif error := self._error_of_new_steps():
            raise error
        elif not self.replay.is_lenient:
            await self.pass_unknown_records()
        elif (note := self.replay.next_note) is not None:
            self.replay.excuse(note.name)

    async def pass_unknown_records(self) -> None:
        """Like a raised version, a permission shows that the change is intended."""
        if self.past.is_permitted:
            self.replay.is_lenient = True
        else:
            await pass_unknown_records(self._run, self._worker, self._journal, self.replay)

    async def _end_wait_or_suspend(self) -> None:
        callers = {wait: caller for caller, wait in self._waiting.items()}
        due = await self._waits.first_due(list(callers))
        if self._changed.is_set():
            return
        if due is not None:
            self._has_ended_wait |= bool(due.wait.key)
            await self._hand_over(callers[due.wait], due.end)
        elif self.running:
            await self._pause(self._worker.clock.call_later, LOOK_SECONDS)
        elif await self._is_at_rest():
            if not any(map(self._waits.replaced_by, callers)):
                self.replay.excuse(*self.replay.missing())
            snooze = await self._waits.prepare_suspension(list(callers))
            if not self._changed.is_set():
                self.snooze = snooze
                self._wait_in_timeout = self._find_wait_in_timeout()
                self._leave()

    def _find_wait_in_timeout(self) -> Wait | None:
        """A parent may set its timeout after the start of a branch, as in `asyncio.wait_for(asyncio.gather(…), 60)`."""
        limited = (wait for (call, _), wait in self._waiting.items() if call.branch and call.branch.has_time_limit)
        return next((wait for wait in limited if wait.lacks_limit), None)

    def _has_free_branches(self) -> bool:
        return (plan := self._plan_suspension()) is not None and bool(plan.parents or plan.busy)

    async def _is_at_rest(self) -> bool:
        if (plan := self._plan_suspension()) is None or not (plan.parents or plan.busy):
            return True
        return await self._stays_still(self._patience if self._needs_patience(plan) else 0)

    def _needs_patience(self, suspension: Suspension) -> bool:
        return bool(suspension.busy or self._journal.notes("", "cut off"))

    async def _stays_still(self, seconds: float) -> bool:
        """Whether nothing happens until this time has passed since the last call or outcome.

        The time is added up from short pauses, so that a blocked event loop or a frozen process does not use it up.
        """
        loop = self._worker.loop
        while True:
            pause = _PAUSE_SECONDS if self._still_seconds < seconds else MOMENT_SECONDS
            began_at = loop.time()
            is_still = await self._pause(loop.call_later, pause)
            self._still_seconds += min(loop.time() - began_at, pause)
            if not is_still or self._still_seconds >= seconds:
                return is_still

    async def _pause(self, call_later: Callable[[float, Callable[[], None]], Timer], seconds: float) -> bool:
        """Wait for a change, and return whether the time has passed without one."""
        limit = asyncio.timeout(None)
        timer = call_later(seconds, lambda: limit.reschedule(0))
        try:
            async with limit:
                await self._changed.wait()
        except TimeoutError:
            return not self._changed.is_set()
        finally:
            timer.cancel()
        return False

    # Ends

    def _plan_suspension(self) -> Suspension | None:
        """Returns `None` if a thread waits. The task that awaits it gets the suspension from it."""
        waiting = {caller.call.branch for caller in self._blocked()}
        if self._run.branches is None or None in waiting:
            return None
        self._run.branches.add_unannounced(self._left_behind)
        return Suspension(self._run.branches, set(filter(None, waiting)))

    def _leave(self) -> None:
        if not self._blocked():  # The handler has just cancelled its calls, and goes on.
            self.snooze = None
            return
        self._is_leaving = True
        self.timers.close()
        self._suspension = self._plan_suspension()
        if self._suspension is None:
            self._raise_in_all(self._suspended())
        else:
            self._suspension.begin(lambda: self._raise_in_all(self._suspended()))

    def _suspended(self) -> Suspended:
        return Suspended(f"job {self._journal.job.id} {self.snooze.note if self.snooze else 'cannot go on'}")

    def _blocked(self) -> list[_Caller]:
        callers = (*self._starting, *self._finished, *self._waiting, *self._asking)
        return [caller for caller in callers if not caller.future.done()]

    def _raise_in_all(self, error: BaseException) -> None:
        for caller in self._blocked():
            caller.future.set_exception(error)

    def _stop(self) -> None:
        self.timers.close()
        if self._driver is not None:
            self._driver.cancel()
            self._driver = None
        for caller in self._blocked():
            caller.future.cancel()

    async def end_call(self, branches: Branches, error: BaseException | None) -> None:
        """The handler has ended. The branches that it leaves behind may only finish their running steps."""
        if (suspension := self._suspension) is not None:
            # A cancellation during the check must not leave a suspension that may have cut off a branch.
            snooze = self.snooze
            self.snooze = None
            cut_off = await suspension.finish(error)
            if snooze is not None and (error is None or is_suspension(error) or self._waits.needs_rollback):
                self.snooze = await self._checked(snooze, suspension, cut_off)
        elif error is None and self.snooze is None:
            for wait in self._waiting.values():
                self._waits.leave(wait)
        self._left_behind.update(each.task for each in branches.others())
        self._stop()

    async def _checked(self, snooze: Snooze, suspension: Suspension, cut_off: list[Branch]) -> Snooze | None:
        """Return the outcome of a suspension. If it has come too early, the job runs again at once, with patience."""
        if cut_off and not self._needs_patience(suspension):
            self._journal.note("cut off", "")
            await self._journal.flush()
            return replace(snooze, delay=timedelta())
        if not cut_off and (wait := self._wait_in_timeout) is not None:
            await self._waits.renew(wait.key)
            self.fail(outer_timeout_error(wait))
            return None
        if not (late := cut_off or suspension.busy):
            return snooze
        function = getattr(late[0].task.get_coro(), "__qualname__", "a task")
        text = (
            f"beside a wait, {function if late[0].parent else 'the handler'} has awaited something outside of a step "
            f"for {self._patience:g} s; make that call in job.step(), use job.sleep() instead of asyncio.sleep(), and "
            "join waits with asyncio.gather or a TaskGroup, in batches instead of behind a semaphore. "
            "For a race, use job.wait_for_any() or timeout="
        )
        # The retry of a step brings the job back, and a task that was not cut off may serve the whole program.
        if cut_off and not self._waits.has_step_to_retry:
            self.fail(JobError(text))
            return None
        log.warning("job %s is suspended although, %s", self._journal.job.id, text)
        return snooze

    async def reopen_failures(self, escaped: BaseException) -> None:
        """The handler has raised an error. Only a complete replay shows on which failures it has never acted."""
        if self.is_retrying:
            self.fault = None
        self._journal.forget_path()
        if self.failures and self.replay.is_complete and self._run.cancelled is None:
            await self.failures.withdraw(escaped)

    def take_snooze(self) -> Snooze | None:
        """End the suspension. A saga decides by itself whether its job waits."""
        snooze = self.snooze
        self.snooze = None
        self._is_leaving = False
        return snooze

    def close(self) -> None:
        self.is_closed = True
        self._stop()


def _resume(caller: _Caller, value: object = None) -> None:
    if not caller.future.done():  # Its task may have been cancelled.
        caller.future.set_result(value)

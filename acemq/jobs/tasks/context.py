"""`JobContext`: the running job, as its handler and the middlewares see it."""

from collections.abc import Awaitable, Callable, Generator, Iterable, Mapping, Sequence
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from datetime import datetime, timedelta
from enum import StrEnum
from functools import partial
from itertools import islice
from types import MappingProxyType
from typing import Any, Literal, NamedTuple, Protocol, TypeForm, cast, overload

from msgspec import UNSET
lazy from sqlalchemy import Connection
lazy from sqlalchemy.ext.asyncio import AsyncConnection, AsyncSession
lazy from sqlalchemy.orm import Session

from acemq._util.builders import needs_await
from acemq._util.checks import check_kind
from acemq._util.inspection import is_async, signature_of
from acemq.core.clock import Duration
from acemq.core.retry import RetryPolicy
from acemq.engine.telemetry.logs import RUNNING_JOB
from acemq.errors import ConfigurationError, FatalError, JobFailedError, JobRefusedError, JobStoppedError
from acemq.jobs.limits import BATCH_LIMIT, NOTE_LIMIT, check_text, cut
from acemq.jobs.tasks.calls import TaskOptions
from acemq.jobs.values import GROUP_HEADER, STEP_NAME_LIMIT, FetchedJob, JobRecord, Progress

WAIT_NAME_LIMIT = 100
"""The rest of the name of a recorded step is for the kind and the number of an entry."""

CURRENT_JOB = cast("ContextVar[JobContext | None]", RUNNING_JOB)
_CURRENT_STEP: ContextVar[str | None] = ContextVar("acemq_current_step", default=None)
_SAGA_STEP: ContextVar[str | None] = ContextVar("acemq_saga_step", default=None)
"""The current step, if it is one of a saga. Such a step can wait, as it runs again from its beginning."""


class CancelReason(StrEnum):
    """Why the library cancels a running job."""

    TIMEOUT = "timeout"
    CANCELLED = "cancelled"
    SHUTDOWN = "shutdown"
    HEARTBEAT_LOST = "heartbeat_lost"
    LEASE_LOST = "lease_lost"


class Middleware(Protocol):
    """Wraps each run. What it raises counts as the handler's failure. Without a call of `proceed` no handler runs."""

    async def __call__(self, job: JobContext, proceed: Callable[[], Awaitable[object]], /) -> object: ...


class _Handle[T](Protocol):
    """A `JobHandle`."""

    was_new: bool

    async def result(self) -> T: ...


class _DjangoResult[T](Protocol):
    """A `TaskResult` of `django.tasks`."""

    @property
    def return_value(self) -> T: ...


type _Handles[T] = Iterable[_Handle[T] | _DjangoResult[T]]


class WaitRequest(NamedTuple):
    """A wait, as the handler asks for it. One without signals and jobs is a sleep."""

    name: str
    limit: Duration | None = None
    saga_step: str | None = None
    signals: Mapping[str, object] = frozendict()
    """The type of each signal that ends it."""
    is_single: bool = False
    """It has the name of its signal, and is the only wait for it."""
    jobs: Sequence[object] | None = None
    returns_exceptions: bool = False

    @property
    def is_endless(self) -> bool:
        return self.limit is None and (bool(self.signals) or self.jobs is not None)


class StepControl(Protocol):
    async def run(self, name: str, call: Callable[[], Any], retry: RetryPolicy | None) -> Any: ...
    def run_sync(self, name: str, call: Callable[[], Any], retry: RetryPolicy | None) -> Any: ...
    async def wait(self, request: WaitRequest) -> Any: ...
    def wait_sync(self, request: WaitRequest) -> Any: ...
    async def is_changed(self, step: str) -> bool: ...
    def is_changed_sync(self, step: str) -> bool: ...
    async def now(self) -> datetime: ...
    def now_sync(self) -> datetime: ...


class DeclaredTask(Protocol):
    """A task, as far as its running job knows it."""

    name: str
    defaults: TaskOptions


class RunControl(Protocol):
    """The part of a run that a context uses."""

    @property
    def task(self) -> DeclaredTask: ...
    @property
    def arguments(self) -> Mapping[str, object]: ...
    @property
    def cancelled(self) -> CancelReason | None: ...
    @property
    def results(self) -> Mapping[str, Any]: ...

    @property
    def extra_seconds(self) -> float:
        """The time that a replay has spent on recorded timers, which does not count toward the timeout."""
        ...

    @property
    def restarts(self) -> int: ...
    @property
    def has_new_attempts(self) -> bool: ...
    @property
    def step_results(self) -> Mapping[str, Any]: ...
    @property
    def worker(self) -> str: ...
    @property
    def has_lease(self) -> bool: ...
    @property
    def steps(self) -> StepControl: ...
    def shares_worker_with(self, other: JobRecord) -> bool:
        """Whether the run goes on, in a worker that could also run the other job."""
        ...

    def note_seen_stop(self) -> None: ...
    def report_progress(self, progress: Progress) -> None: ...
    async def finish_in(self, within: AsyncSession | AsyncConnection, result: object) -> None: ...
    def finish_in_sync(self, within: Session | Connection, result: object) -> None: ...


class JobContext:
    """The running job, for its handler. `current_job()` returns it, too."""

    __slots__ = ("_job", "_run", "_started_at")

    def __init__(self, job: FetchedJob, run: RunControl, started_at: datetime) -> None:
        self._job = job
        self._run = run
        self._started_at = started_at

    @property
    def arguments(self) -> Mapping[str, object]:
        """The arguments of the job by parameter name, read-only."""
        return MappingProxyType(self._run.arguments)

    @property
    def deadline(self) -> datetime:
        """When the job is cancelled for its timeout, by the worker's clock."""
        return self._started_at + self._run.task.defaults.timeout + timedelta(seconds=self._run.extra_seconds)

    @property
    def id(self) -> str:
        return self._job.job.id

    @property
    def task(self) -> str:
        return self._job.task

    @property
    def queue(self) -> str:
        return self._job.queue

    @property
    def priority(self) -> int:
        return self._job.priority

    @property
    def group(self) -> str | None:
        return self._job.headers.get(GROUP_HEADER)

    @property
    def worker(self) -> str:
        """Id of the worker that runs the job."""
        return self._run.worker

    @property
    def attempt(self) -> int:
        """Number of this run, from 1. Runs that a shutdown has interrupted do not count.

        The count starts again when a run records a step or wait. If that run then fails, the next has the number 2.
        """
        return self._job.attempt + 1

    @property
    def max_attempts(self) -> int | None:
        """The `attempt` at which the job gives up. It grows when a retry records a step, which renews the attempts."""
        limit = self._run.task.defaults.retry.max_attempts
        return limit + self._job.attempt if limit is not None and self._run.has_new_attempts else limit

    @property
    def fence(self) -> int:
        """The fencing token, which grows with each run of this job, also after a failover. It can skip numbers.

        Write it beside your own data, and update only rows with a smaller or equal one: a run that has lost its job
        then cannot overwrite the next one's work.
        """
        return self._job.job.fence

    @property
    def scheduled_for(self) -> datetime:
        """The time at which the job was first due."""
        return self._job.scheduled_for

    @property
    def created_at(self) -> datetime:
        return self._job.created_at

    @property
    def created_by(self) -> str | None:
        return self._job.created_by

    @property
    def tags(self) -> tuple[str, ...]:
        return self._job.tags

    @property
    def occurrence(self) -> str | None:
        """Id of the schedule's occurrence that made the job."""
        return self._job.occurrence

    @property
    def after(self) -> tuple[str, ...]:
        """Ids of the jobs that this one has waited for, in the order of `after=`."""
        return self._job.after

    @property
    def results(self) -> Mapping[str, Any]:
        """Kept results of the jobs in `after`, by id. Those of dead and of deleted jobs are missing.

        Iterating raises `FatalError` if one is missing, unless the job has `after_end`.
        """
        return self._run.results

    @property
    def step_results(self) -> Mapping[str, Any]:
        """The results of the steps that a saga has completed, by name."""
        return self._run.step_results

    @property
    def headers(self) -> Mapping[str, str]:
        """The headers from `headers=` and `Jobs(context=…)`, and acemq's own, read-only."""
        return MappingProxyType(self._job.headers)

    @property
    def cancelled(self) -> CancelReason | None:
        """Why the job is to stop. To stop, call `raise_if_cancelled()`.

        If the handler has read a reason here and returns `None`, its job is dead, because it may be half done. If it
        has finished or handed on the rest, return `Ack.accept()` or its result.
        """
        if (reason := self._run.cancelled) is not None:
            self._run.note_seen_stop()
        return reason

    @property
    def has_lease(self) -> bool:
        """False while the worker cannot reach the store: another worker may take the job."""
        return self._run.has_lease

    def raise_if_cancelled(self) -> None:
        """Raise `JobStoppedError` if the job is to stop. Plain functions call it, as nothing can cancel a thread."""
        if (reason := self._run.cancelled) is not None:
            raise JobStoppedError(reason)

    def progress(self, percent: int | None = None, note: str | None = None) -> None:
        """Report progress, from any thread. The newest report is stored within about a second, and with the success.

        After a wait, a workflow keeps its last report. Those that its replay repeats do not count.
        """
        if percent is not None and not (isinstance(percent, int | float) and 0 <= percent <= 100):  # pyright: ignore[reportUnnecessaryIsInstance]
            raise ConfigurationError(f"percent={percent!r} must be a number from 0 to 100")
        if note is not None:
            check_kind("note", note, str)
        self._run.report_progress(Progress(None if percent is None else int(percent), note and cut(note, NOTE_LIMIT)))

    @overload
    async def step[**P, T](
        self, name: str, call: Callable[P, Awaitable[T]], /, *args: P.args, **kwargs: P.kwargs
    ) -> T: ...
    @overload
    async def step[*Ts, T](
        self, name: str, call: Callable[[*Ts], Awaitable[T]], /, *args: *Ts, retry: RetryPolicy
    ) -> T: ...
    @overload
    async def step[*Ts, T](self, name: str, call: Callable[[*Ts], T], /, *args: *Ts, retry: RetryPolicy) -> T: ...
    @overload
    async def step[**P, T](self, name: str, call: Callable[P, T], /, *args: P.args, **kwargs: P.kwargs) -> T: ...
    @needs_await("step_sync(…)")  # type: ignore[misc]
    async def step(self, name: str, call: Callable[..., Any], /, *args: Any, **kwargs: Any) -> Any:
        """Make a call, and record its result. A later run of this job gets that result without the call.

        `name` must be unique within the job. The other arguments go to `call`, which runs in a thread unless it is
        `async`. Its result can have at most 1 MB, and is decoded by its return annotation.

        If `call` writes to your database, decorate it with `once`, so that its writes commit together with its record.
        Any other effect can happen twice after a crash, so give other services `step_key` as an idempotency key.

        `retry=RetryPolicy(…)` gives the step its own attempts, and the job is suspended between them. You get only the
        last error, which ends the job unless you catch it. If `call` itself has a parameter `retry`, the policy is
        passed to it instead.

        Raises the error of `call`. If you catch it and go on to another step or wait, the error is recorded, and later
        runs get it again with its class, text and plain attributes. Raises `LeaseLostError` if another worker has taken
        over the job.
        """
        with within_step(name, call):
            retry = _take_policy(call, kwargs)
            return await self._run.steps.run(name, partial(call, *args, **kwargs), retry)

    @overload
    def step_sync[**P, T](self, name: str, call: Callable[P, T], /, *args: P.args, **kwargs: P.kwargs) -> T: ...
    @overload
    def step_sync[*Ts, T](self, name: str, call: Callable[[*Ts], T], /, *args: *Ts, retry: RetryPolicy) -> T: ...
    def step_sync(self, name: str, call: Callable[..., Any], /, *args: Any, **kwargs: Any) -> Any:  # type: ignore[misc]
        """Run a step as `step` does, in a handler that is a plain function. The call runs in the handler's thread."""
        if is_async(call):
            raise FatalError(
                f"step {name!r} must be awaited; pass a plain function, such as task.enqueue_sync or a method of "
                "BlockingJobs, or make the handler async, and use `await job.step(…)`"
            )
        with within_step(name, call):
            retry = _take_policy(call, kwargs)
            return self._run.steps.run_sync(name, partial(call, *args, **kwargs), retry)

    @needs_await("changed_sync(…)")
    async def changed(self, name: str) -> bool:
        """Whether the job takes the new path of a deploy here: `if await job.changed(f"fee {month}"): …`.

        It is false where the job has been before, as its records lie ahead. Otherwise it is true, and recorded as the
        step `changed {name}`. Later runs get the same answer. A name occurs once in a run, and not in a step or saga.
        """
        step = _step_of_change(name)
        return await self._run.steps.is_changed(step) and await self.step(step, _true)

    def changed_sync(self, name: str) -> bool:
        """`changed` for a handler that is a plain function."""
        step = _step_of_change(name)
        return self._run.steps.is_changed_sync(step) and self.step_sync(step, _true_sync)

    @needs_await("now_sync(…)")
    async def now(self, name: str) -> datetime:
        """Record the time of the job store as a step, in UTC. In a harness, that is the time of its clock."""
        return await self.step(name, self._run.steps.now)

    def now_sync(self, name: str) -> datetime:
        """`now` for a handler that is a plain function."""
        return self.step_sync(name, self._run.steps.now_sync)

    @needs_await("sleep_sync(…)")
    async def sleep(self, name: str, duration: Duration) -> None:
        """Suspend the job for a time, at most ten years. It holds no worker meanwhile, and uses no attempt.

        After the time, the handler runs again from its beginning, and its recorded steps and waits return at once.
        The task's `timeout` counts for each run, and `max_age` anew after each wait. A suspended job keeps its lock,
        its idempotency key, and a dedupe key with `Until.DONE`. With several branches, the job is suspended when each
        of them waits.
        """
        await self._run.steps.wait(_wait(name, duration))

    @overload
    async def wait_for[T](
        self, name: str, kind: TypeForm[T], /, *, signal: str | None = None, timeout: Duration | None = None
    ) -> T: ...
    @overload
    async def wait_for(
        self, name: str, kind: object, /, *, signal: str | None = None, timeout: Duration | None = None
    ) -> Any: ...
    @needs_await("wait_for_sync(…)")
    async def wait_for(
        self, name: str, kind: object, /, *, signal: str | None = None, timeout: Duration | None = None
    ) -> Any:
        """Suspend the job as `sleep` does, until `Jobs.signal` sends it a value of type `kind`.

        With `signal`, the wait takes the oldest unread signal of that name, so many waits can share it. Otherwise the
        signal has the name of the wait, and only the first one counts.

        Raises `WaitTimeoutError`, a `TimeoutError`. The timeout counts from the first time that the job came here.
        """
        _, value = await self._run.steps.wait(_wait_for_one(name, kind, signal, timeout))
        return value

    @needs_await("wait_for_any_sync(…)")
    async def wait_for_any(
        self, name: str, signals: Mapping[str, object], /, *, timeout: Duration | None = None
    ) -> tuple[str, Any]:
        """Wait for the oldest unread one of several signals, and return its name and value. The others stay unread.

        `signals` has the type of each: `{"approved": Approval, "withdrawn": None}`. Raises `WaitTimeoutError`.
        """
        found: tuple[str, Any] = await self._run.steps.wait(_wait_for_any(name, signals, timeout))
        return found

    @overload
    async def wait_for_jobs[T](
        self,
        name: str,
        handles: _Handles[T],
        /,
        *,
        timeout: Duration | None = None,
        return_exceptions: Literal[False] = False,
    ) -> list[T]: ...
    @overload
    async def wait_for_jobs[T](
        self, name: str, handles: _Handles[T], /, *, timeout: Duration | None = None, return_exceptions: bool
    ) -> list[T | JobFailedError]: ...
    @needs_await("wait_for_jobs_sync(…)")
    async def wait_for_jobs(
        self, name: str, handles: _Handles[Any], /, *, timeout: Duration | None = None, return_exceptions: bool = False
    ) -> list[Any]:
        """Suspend the job until these jobs have ended, at most 10,000. Return their results in the same order.

        A job that a step has enqueued needs no `keep_result`. Without that option, the result is `None` if it cannot be
        stored, or if the job uses `finish_in`. If any job is dead, the call raises `JobFailedError` for the first of
        them, once all have ended. With `return_exceptions=True`, the list has that error in the place of each dead job.

        After `timeout`, it raises `WaitTimeoutError`. The other jobs continue after that timeout, and also if this job
        is cancelled without `children=True`.
        """
        results: list[Any] = await self._run.steps.wait(_wait_for_jobs(name, handles, timeout, return_exceptions))
        return results

    def sleep_sync(self, name: str, duration: Duration) -> None:
        """`sleep` for a handler that is a plain function."""
        self._run.steps.wait_sync(_wait(name, duration))

    @overload
    def wait_for_sync[T](
        self, name: str, kind: TypeForm[T], /, *, signal: str | None = None, timeout: Duration | None = None
    ) -> T: ...
    @overload
    def wait_for_sync(
        self, name: str, kind: object, /, *, signal: str | None = None, timeout: Duration | None = None
    ) -> Any: ...
    def wait_for_sync(
        self, name: str, kind: object, /, *, signal: str | None = None, timeout: Duration | None = None
    ) -> Any:
        """`wait_for` for a handler that is a plain function."""
        _, value = self._run.steps.wait_sync(_wait_for_one(name, kind, signal, timeout))
        return value

    def wait_for_any_sync(
        self, name: str, signals: Mapping[str, object], /, *, timeout: Duration | None = None
    ) -> tuple[str, Any]:
        """`wait_for_any` for a handler that is a plain function."""
        found: tuple[str, Any] = self._run.steps.wait_sync(_wait_for_any(name, signals, timeout))
        return found

    @overload
    def wait_for_jobs_sync[T](
        self,
        name: str,
        handles: _Handles[T],
        /,
        *,
        timeout: Duration | None = None,
        return_exceptions: Literal[False] = False,
    ) -> list[T]: ...
    @overload
    def wait_for_jobs_sync[T](
        self, name: str, handles: _Handles[T], /, *, timeout: Duration | None = None, return_exceptions: bool
    ) -> list[T | JobFailedError]: ...
    def wait_for_jobs_sync(
        self, name: str, handles: _Handles[Any], /, *, timeout: Duration | None = None, return_exceptions: bool = False
    ) -> list[Any]:
        """`wait_for_jobs` for a handler that is a plain function."""
        results: list[Any] = self._run.steps.wait_sync(_wait_for_jobs(name, handles, timeout, return_exceptions))
        return results

    @property
    def step_key(self) -> str:
        """`{job id}/{name}` of the running step: an idempotency key for the service that the step calls.

        After a `JobRestart`, it is `{job id}.{number of restarts}/{name}`.
        """
        if (name := _CURRENT_STEP.get()) is None:
            raise LookupError("no step runs here; read step_key inside the function that step() calls")
        restarts = self._run.restarts
        return f"{self.id}.{restarts}/{name}" if restarts else f"{self.id}/{name}"

    @needs_await("finish_in_sync(…)")
    async def finish_in(self, within: AsyncSession | AsyncConnection, *, result: object = UNSET) -> None:
        """Record the job as succeeded in your own transaction, so that its work and its end commit together.

        A task with `keep_result` gives its `result` here, as the handler returns after the commit.
        Raises `LeaseLostError` if another worker has the job: let the transaction roll back.
        """
        await self._run.finish_in(within, result)

    def finish_in_sync(self, within: Session | Connection, *, result: object = UNSET) -> None:
        """Finish the job as `finish_in` does, in a handler that is a plain function."""
        self._run.finish_in_sync(within, result)

    def __repr__(self) -> str:
        return f"<JobContext {self.task} {self.id}, attempt {self.attempt}>"


def run_of(job: JobContext) -> RunControl:
    return job._run  # pyright: ignore[reportPrivateUsage]


def check_wait_name(field: str, name: object) -> str:
    if not (checked := check_text(field, name, WAIT_NAME_LIMIT)).isprintable():
        raise JobRefusedError(field, name, "has a line break or a control character; remove it")
    return str.__str__(checked)  # For the member of an enum, this is its text and not its name.


def _name(field: str, name: object) -> str:
    try:
        return check_wait_name(field, name)
    except JobRefusedError as error:
        raise FatalError(str(error)) from None


def _step_of_change(name: str) -> str:
    if (step := _CURRENT_STEP.get()) is not None:
        raise FatalError(f"changed({name!r}) is inside step {step!r}; call it between the steps of a workflow")
    return f"changed {_name('name of the change', name)}"


async def _true() -> bool:
    return True


def _true_sync() -> bool:
    return True


def is_in_step() -> bool:
    return _CURRENT_STEP.get() is not None


def _wait(name: str, limit: Duration | None) -> WaitRequest:
    if (step := _CURRENT_STEP.get()) != _SAGA_STEP.get():
        raise FatalError(f"wait {name!r} is inside step {step!r}, which would run twice; wait between two steps")
    return WaitRequest(_name("wait name", name), limit, step)


def _wait_for_one(name: str, kind: object, signal: object, timeout: Duration | None) -> WaitRequest:
    if isinstance(signal, list | tuple | set):
        raise FatalError(f"wait {name!r}: signal= takes one name; for several, use wait_for_any()")
    wait = _wait(name, timeout)
    if signal is None:
        return wait._replace(signals={wait.name: kind}, is_single=True)
    return wait._replace(signals={_name("signal name", signal): kind})


def _wait_for_any(name: str, signals: Mapping[str, object], timeout: Duration | None) -> WaitRequest:
    if not signals or not hasattr(signals, "items"):
        raise FatalError(f"wait {name!r} needs the type of each signal by its name: {{'paid': int, 'cancel': None}}")
    return _wait(name, timeout)._replace(signals={_name("signal name", each): kind for each, kind in signals.items()})


def _wait_for_jobs(
    name: str, handles: Iterable[object], timeout: Duration | None, returns_errors: object
) -> WaitRequest:
    jobs = list(islice(handles, BATCH_LIMIT + 1)) if hasattr(handles, "__iter__") else None
    if jobs is None or not all(hasattr(each, "was_new") or hasattr(each, "backend") for each in jobs):
        raise FatalError(
            f"wait {name!r} needs a list of handles, also for one job; for an id, use task.handle(id), "
            "or task.get_result(id) with django.tasks"
        )
    if len(jobs) > BATCH_LIMIT:
        raise FatalError(f"wait {name!r} has more than {BATCH_LIMIT:,} jobs; split it into several waits")
    if not isinstance(returns_errors, bool):
        raise FatalError(f"wait {name!r}: return_exceptions={returns_errors!r} must be True or False")
    return _wait(name, timeout)._replace(jobs=jobs, returns_exceptions=returns_errors)


def _take_policy(call: Callable[..., object], keywords: dict[str, Any]) -> RetryPolicy | None:
    """Remove the step's own `retry=` from the keywords. Many clients have a parameter of that name, and keep theirs."""
    if not isinstance(policy := keywords.get("retry"), RetryPolicy):
        return None
    with suppress(ValueError):  # A function that is written in C may have no signature.
        if "retry" in signature_of(call).parameters:
            return None
    del keywords["retry"]
    return policy


@contextmanager
def within_step(name: str, call: object, *, of_saga: bool = False) -> Generator[None]:
    """Make `name` the step of `step_key`."""
    try:
        check_text("step name", name, STEP_NAME_LIMIT)
    except JobRefusedError as error:
        raise FatalError(str(error)) from None
    if not callable(call):
        raise FatalError(f"step {name!r} got a {type(call).__name__}; pass the function, and then its arguments")
    token = _CURRENT_STEP.set(name)
    saga_token = _SAGA_STEP.set(name if of_saga else None)
    try:
        yield
    finally:
        _CURRENT_STEP.reset(token)
        _SAGA_STEP.reset(saga_token)


def current_job() -> JobContext:
    """Return the job that this code runs in. Raises `LookupError` outside of one."""
    job = CURRENT_JOB.get()
    if job is None:
        raise LookupError("no job runs here; current_job() works in a task's function and in what it awaits")
    return job

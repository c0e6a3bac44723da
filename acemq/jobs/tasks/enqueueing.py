"""Stores calls of tasks as jobs."""

import asyncio
import copy
import math
from collections.abc import AsyncGenerator, Awaitable, Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, asynccontextmanager, suppress
from contextvars import ContextVar
from datetime import datetime
from graphlib import CycleError, TopologicalSorter
from itertools import count
from operator import attrgetter
from typing import TYPE_CHECKING, Any, cast

from msgspec.structs import replace

from acemq._util.aio.portal import is_in_a_loop
from acemq._util.builders import needs_await
from acemq._util.checks import checks_option_names
from acemq._util.guesses import advising
from acemq.core.clock import Duration, check_duration
from acemq.core.direct_calls import DIRECT_CALL_WATCHER
from acemq.errors import (
    CapabilityError,
    ConfigurationError,
    FatalError,
    JobFailedError,
    JobRefusedError,
    LoopError,
    StoreUnavailableError,
    UnknownTaskError,
)
from acemq.jobs.formats.headers import CHILD_HEADER, check_headers
from acemq.jobs.formats.ids import new_job_ids
from acemq.jobs.limits import check_batch, check_id
from acemq.jobs.stores import JobStore, TransactionalJobWriter
from acemq.jobs.tasks.advice import FOR_GET, HANDLE_METHODS
from acemq.jobs.tasks.calls import Call
from acemq.jobs.tasks.client_runtime import ClientRuntime
from acemq.jobs.tasks.context import CURRENT_JOB, is_in_step, run_of
from acemq.jobs.tasks.once import ONCE_TRANSACTION
from acemq.jobs.tasks.signals import KeySignal
from acemq.jobs.tasks.store_calls import try_again
from acemq.jobs.tasks.telemetry import error_line
from acemq.jobs.tasks.watching import JobUpdate, JobWatch
from acemq.jobs.values import CancelResult, Inserted, JobRecord, JobState, NewJob
from acemq.jobs.values.limits import cost_of, largest_cost, own_group_rate
lazy from acemq._drivers.sql.joining import AsyncTransaction, SyncTransaction

type HeaderSource = Callable[[], Mapping[str, str | None]]
"""Returns headers for the jobs that are being enqueued."""

_ENDED = (JobState.SUCCEEDED, JobState.DEAD)
_POLL_SECONDS = (0.02, 1.0)
"""First and longest pause between two reads of a job for which a caller waits."""
MAX_DEPENDENCIES_PER_BATCH = 100_000

IDS_OF_STEP: ContextVar[Callable[[Sequence[NewJob]], Awaitable[Sequence[NewJob]]] | None] = ContextVar(
    "acemq_ids_of_step", default=None
)
"""Within a step: gives new jobs the ids that an earlier run of the step has given them."""


class JobHandle[R = Any]:
    """A stored job."""

    __slots__ = ("_created_at", "_runtime", "id", "queue", "task", "was_new")

    def __init__(
        self, runtime: ClientRuntime, id: str, task: str, queue: str, was_new: bool, created_at: datetime | None = None
    ) -> None:
        self._runtime = runtime
        self._created_at = created_at
        self.id = id
        self.task = task
        self.queue = queue
        self.was_new = was_new
        """False if another job has the dedupe key. `id` is that job."""

    @checks_option_names(FOR_GET)
    async def get(self) -> JobRecord | None:
        """Return the stored job, or `None` if it has ended and was deleted since."""
        return await self._runtime.get(self.id)

    @needs_await("BlockingJobs(jobs).cancel(handle.id, by=…)")
    async def cancel(self, *, by: str = "code", note: str = "", children: bool = False) -> CancelResult:
        """Cancel the job, as `Jobs.cancel` does. A running one is asked to stop, wherever it runs."""
        return await self._runtime.cancel(self.id, by, note, children=children)

    async def wait(self, timeout: Duration | None = None) -> JobRecord:
        """Return the job once it has succeeded or is dead, also after retries and outages. Raises `TimeoutError`.

        Within a job, it raises `FatalError` for an unfinished job that the same worker could run, because waiting jobs
        could leave that worker no room for it. Use `JobContext.wait_for_jobs` there. Under `once`, it raises
        `FatalError` for a job that the same transaction has enqueued or changed.
        """
        async with self._waiting(timeout):
            return await self._poll(self._read_if_ended)

    async def result(self, timeout: Duration | None = None) -> R:
        """Wait for the end of the job, and return what its handler has returned. The task needs `keep_result`.

        Raises `JobFailedError` if the job is dead, `LookupError` if the store has no result, and as `wait` does.
        Raises `UnreadableResultError` if the result does not fit the return annotation; give new fields a default.

        Annotate the contents too: in a `dict[str, Any]`, a date comes back as text. The call polls, so it can return
        up to one second late.

        Without an annotation, return only JSON types, or a single UUID, date, time, `Decimal` or `bytes`. If the task
        returns a subclass of its annotation, you get that subclass, provided that this process has imported it. This
        does not work inside a list or another object. There, annotate the exact class, or a union of tagged classes.
        """
        tasks = self._runtime.tasks
        if (task := tasks.get(self.task)) is None:
            raise UnknownTaskError(self.task)
        if task.result_codec is None:
            raise ConfigurationError(f"task {self.task!r} keeps no result; give it keep_result=, or use wait()")
        async with self._waiting(timeout):
            record = await self._poll(self._read_if_ended)
            if tasks.get(record.task) is not task:
                raise LookupError(f"job {self.id} belongs to task {record.task!r}, not to {self.task!r}")
            if record.state is JobState.DEAD and record.reason is not None:
                raise JobFailedError(self.id, record.reason, error_line(record.error_type, record.last_error))
            found = await self._poll(lambda store: store.results([self.id]))
        if not found:
            raise LookupError(
                f"job {self.id} has succeeded, but the store has no result: keep_result={task.defaults.keep_result} "
                "is over, or the run kept none"
            )
        return cast("R", task.result_codec.decode(found[self.id].value, f"the result of job {self.id}"))

    def watch(self) -> AsyncGenerator[JobUpdate]:
        """Yield how far the job has come, at once and after each change, until it has succeeded or is dead.

        It polls as `wait` does, after a few seconds only once a second. So it can be one second late, and can miss a
        state that lasts less. It raises as `wait` does, and `LookupError` if the job is not in the store.
        """
        pauses = _growing_pauses()
        next_read = -math.inf

        async def poll(read: Callable[[JobStore], Awaitable[JobUpdate | None]]) -> JobUpdate:
            nonlocal next_read
            async with self._waiting(None):
                if (left := next_read - self._runtime.clock.monotonic()) > 0:
                    await self._runtime.pause_between_reads(left)
                update = await self._poll(read, pauses)
            next_read = self._runtime.clock.monotonic() + next(pauses)
            return update

        return JobWatch(self._read, poll)

    @asynccontextmanager
    async def _waiting(self, timeout: Duration | None) -> AsyncGenerator[None]:
        """Within a job, one read comes before the timeout, so that a slow store cannot hide a forbidden wait."""
        seconds = None if timeout is None else check_duration("timeout", timeout).total_seconds()
        if (joined := self._runtime.transaction_to_join()) and joined.is_open and self.id in joined.changed_jobs:
            raise FatalError(
                f"{joined.name!r} waits for job {self.id}, which it has enqueued or changed under once(). "
                "That takes effect only with its commit, so the wait would not end. Continue in a job with "
                "after=[handle], and after a cancel with after_end=True"
            )
        if seconds is not None and CURRENT_JOB.get() is not None:
            with suppress(StoreUnavailableError):  # The next read tells whether that lasts.
                await self._read_if_ended(await self._runtime.opened())
        async with asyncio.timeout(seconds):
            yield

    async def _poll[T](
        self, read: Callable[[JobStore], Awaitable[T | None]], pauses: Iterator[float] | None = None
    ) -> T:
        """Repeat a read until it returns a value, also while the store is away."""
        pauses = pauses or _growing_pauses()
        while True:
            try:
                if (found := await read(await self._runtime.opened())) is not None:
                    return found
            except StoreUnavailableError as error:
                if not error.transient:
                    raise
            await self._runtime.pause_between_reads(next(pauses))

    async def _read_if_ended(self, store: JobStore) -> JobRecord | None:
        is_state_enough = CURRENT_JOB.get() is None
        if is_state_enough and await store.state_of_job(self.id) not in (None, *_ENDED):
            return None
        record = await self._read(store, is_waiting=True)
        return record if record.state in _ENDED else None

    async def _read(self, store: JobStore, is_waiting: bool) -> JobRecord:
        if (record := await self.get()) is None:
            raise LookupError(f"job {self.id} is not in the store; ended jobs are deleted after a time")
        if record.state in _ENDED or not is_waiting or (caller := CURRENT_JOB.get()) is None:
            return record
        # A queue of another store may have the same name.
        if run_of(caller).shares_worker_with(record) and await store.get(caller.id) is not None:
            raise FatalError(
                f"a job of {caller.task!r} must not wait for one of {record.task!r}, because waiting jobs could fill "
                f"each worker of queue {record.queue!r}; give the function a first parameter `job: "
                "acemq.jobs.JobContext`, and write `handles = await job.step('start', jobs.enqueue_many, "
                "[task.call(…), …])` and `results = await job.wait_for_jobs('parts', handles)`. Or continue in a job "
                f"with after=[handle], or give {record.task!r} a queue and a worker of its own"
            )
        return record

    def __repr__(self) -> str:
        return f"<job {self.id} of {self.task!r}>"

    if not TYPE_CHECKING:
        __getattr__ = advising(HANDLE_METHODS)


def _growing_pauses() -> Iterator[float]:
    pause, longest = _POLL_SECONDS
    while True:
        yield pause
        pause = min(pause * 1.5, longest)


class Enqueuer:
    """Writes the calls of tasks into the store."""

    def __init__(self, runtime: ClientRuntime, context: HeaderSource | None = None) -> None:
        self.runtime = runtime
        self._telemetry = runtime.telemetry
        self._context = context
        self.enqueue_of_framework: Callable[..., JobHandle] | None = None
        """Takes the task and the arguments of each `enqueue_sync`, to store the job in the framework's transaction."""
        self.signal_of_framework: Callable[[KeySignal], bool] | None = None
        """Sends the signal of each `signal_sync` in that transaction."""

    def with_context_read(self) -> Enqueuer:
        """Return an enqueuer that has this thread's context, for a call in another one: it may be thread-local."""
        if self._context is None:
            return self
        changed = copy.copy(self)
        headers = self._context()
        changed._context = lambda: headers
        return changed

    def handle(self, job_id: str, task: str, queue: str) -> JobHandle:
        return JobHandle(self.runtime, check_id(job_id), task, queue, was_new=False)

    async def enqueue(self, call: Call) -> JobHandle:
        return (await self.enqueue_all((call,)))[0]

    def check_may_block(self, call: str = "enqueue") -> None:
        """Raise `LoopError` in an event loop. The transaction of `once` cannot be used from another thread."""
        joined = self.runtime.transaction_to_join()
        if is_in_a_loop() and (joined is None or joined.loop is not None):
            other_way = "" if joined else ", or call this function in a thread: `await asyncio.to_thread(…)`"
            raise LoopError(
                f"{call}_sync() would block the event loop that runs in this thread; "
                f"write `await task.{call}(…)`{other_way}"
            )

    def enqueue_sync(self, call: Call) -> JobHandle:
        enqueuer = self.with_context_read()
        return self.runtime.write_from_thread(lambda: enqueuer.enqueue(call))

    async def enqueue_as(self, job_id: str, call: Call) -> JobHandle:
        """Store a call under this id, unless the store has that job in any state."""
        with self._span(call):
            jobs = [replace(job, id=job_id) for job in self._jobs((call,))]
            return self._handles(jobs, await (await self.runtime.opened()).insert(jobs, repeated=True))[0]

    async def enqueue_many(self, calls: Iterable[Call]) -> list[JobHandle]:
        """Store the calls in one transaction, all or none."""
        given = checked_calls(calls)
        return await self.enqueue_all(given) if given else []

    async def enqueue_all(self, calls: Sequence[Call]) -> list[JobHandle]:
        joined = None
        watcher = DIRECT_CALL_WATCHER.get()  # Each run under `once` has one, so other calls need no second look-up.
        if watcher is not None and (joined := self.runtime.transaction_to_join()) is None:
            # A store without transactions cannot join, and a step that runs again gives each call its earlier id.
            has_ids = IDS_OF_STEP.get() is not None and not self.runtime.store.capabilities.transactional
            for call in calls:
                watcher.before_enqueue(call.task, has_key=call.options.dedupe is not None or has_ids)
        with self._span(calls[0]):
            jobs = self._jobs(calls)
            ordered = _dependencies_first(jobs)
            if joined is None:
                stored = await self._insert(await self.runtime.opened(), ordered)
            else:
                writer = self._transactional("once()")
                stored = await joined.write(lambda within: writer.insert_in_sync(within, ordered))
                joined.changed_jobs.update(each.id for each in stored)
            return self._handles(jobs, _in_order_of(jobs, ordered, stored))

    async def enqueue_in(self, within: AsyncTransaction, calls: Sequence[Call], method: str) -> list[JobHandle]:
        """Store calls in the caller's transaction. `method` is the name of the public call, for errors."""
        writer = self._transactional(method)
        if not calls:
            return []
        with self._span(calls[0]):
            jobs = self._jobs(calls)
            ordered = _dependencies_first(jobs)
            return self._handles(jobs, _in_order_of(jobs, ordered, await writer.insert_in(within, ordered)))

    def enqueue_in_sync(self, within: SyncTransaction, calls: Sequence[Call], method: str) -> list[JobHandle]:
        writer = self._transactional(method)
        if not calls:
            return []
        with self._span(calls[0]):
            jobs = self._jobs(calls)
            ordered = _dependencies_first(jobs)
            return self._handles(jobs, _in_order_of(jobs, ordered, writer.insert_in_sync(within, ordered)))

    def _span(self, call: Call) -> AbstractContextManager[object]:
        return self._telemetry.enqueue_span(call.task, call.options.queue or call.defaults.queue, self.runtime.report)

    def _transactional(self, option: str) -> TransactionalJobWriter:
        store = self.runtime.store
        if store.capabilities.transactional:
            return cast("TransactionalJobWriter", store)
        advice = "Use enqueue_many()" if option.startswith("enqueue_many") else "Use enqueue()"
        raise CapabilityError(f"the {store.name} job store", "transactions of the caller", option, advice)

    def _jobs(self, calls: Sequence[Call]) -> list[NewJob]:
        headers = self._telemetry.headers()
        if self._context is not None:
            headers = {**check_headers("the result of context=", self._context()), **headers}
        if is_in_step():
            headers = {**headers, CHILD_HEADER: "1"}
        if any(call.options.after for call in calls):
            jobs = jobs_of_graph(calls, headers)
        else:
            jobs = [call.job(id, headers) for call, id in zip(calls, new_job_ids(len(calls)), strict=True)]
        common = _size_of(headers)
        most = min(self.runtime.limits.payload, self.runtime.store.capabilities.max_payload)
        for number, job in enumerate(jobs):
            around = common
            if job.headers is not headers or job.dedupe is not None:
                check_cost(job, self.runtime)
                around = _size_of(job.headers)
            # A character has at most four bytes, so that most need no count.
            if len(job.payload) * 4 + around > most and (size := len(job.payload.encode()) + around) > most:
                which = "payload" if len(jobs) == 1 else f"payload of call {number}"
                raise JobRefusedError(
                    which,
                    job.task,
                    f"has {size:,} bytes with its headers, and may have {most:,}; "
                    "use a claim check: store the data elsewhere, and pass its key",
                )
        return jobs

    def _handles(self, jobs: Sequence[NewJob], stored: Sequence[Inserted]) -> list[JobHandle]:
        if (transaction := ONCE_TRANSACTION.get()) is not None and transaction.store is self.runtime.store_loop:
            transaction.children += (each.id for each in stored)
        if self._telemetry.metering:
            for job, each in zip(jobs, stored, strict=True):
                self._telemetry.enqueued(job.queue, job.task, is_new=each.was_new)
        return [
            JobHandle(self.runtime, each.id, job.task, job.queue, each.was_new, each.created_at)
            for job, each in zip(jobs, stored, strict=True)
        ]

    async def _insert(self, store: JobStore, jobs: Sequence[NewJob]) -> list[Inserted]:
        tries = count()
        if (with_ids := IDS_OF_STEP.get()) is not None and (known := await with_ids(jobs)) != jobs:
            jobs = known
            tries = count(1)
        try:
            return await try_again(lambda: store.insert(jobs, repeated=next(tries) > 0), self.runtime.clock)
        except StoreUnavailableError as error:
            ids = tuple(job.id for job in jobs)
            raise StoreUnavailableError(str(error), transient=error.transient, job_ids=ids) from error


def checked_calls(calls: Iterable[Call]) -> list[Call]:
    """Return the calls of one batch, or raise `JobRefusedError`."""
    given = check_batch(calls)
    for number, call in enumerate(given):
        if type(call) is not Call:
            raise JobRefusedError(f"call {number}", type(call).__name__, "is not a call; make one with task.call(…)")
    return given


def _dependencies_first(jobs: list[NewJob]) -> list[NewJob]:
    """Return the jobs in the order that a store needs. It differs if a call waits for a later one."""
    return sorted(jobs, key=attrgetter("id"))


def _in_order_of(jobs: list[NewJob], ordered: list[NewJob], stored: list[Inserted]) -> list[Inserted]:
    """Return the store's answers for `ordered` in the order of `jobs`."""
    if ordered == jobs:
        return stored
    by_id = {job.id: each for job, each in zip(ordered, stored, strict=True)}
    return [by_id[job.id] for job in jobs]


def check_cost(job: NewJob, runtime: ClientRuntime) -> None:
    """It is not a check of `task.call`, which a workflow repeats in each replay, perhaps under a lower rate."""
    if (cost := cost_of(job.headers)) == 1:
        return
    of_task = runtime.rates.get(job.task)
    rates = {
        "group_rate": own_group_rate(job.headers) or runtime.group_rates.get(job.task),
        "rate": None if of_task is None else of_task.rate,
    }
    for option, rate in rates.items():
        if rate is not None and cost > (most := largest_cost(rate)):
            raise JobRefusedError(
                "cost",
                cost,
                f"would use up the {option} of task {job.task!r}, {rate}, for more than a day; "
                f"give at most {most:,}, or divide the work among several jobs",
            )


def _size_of(headers: Mapping[str, str]) -> int:
    return sum(len(name) + len(value.encode()) for name, value in headers.items())


def jobs_of_graph(calls: Sequence[Call], headers: Mapping[str, str]) -> list[NewJob]:
    """Return a job for each call. Sorted by id, each job comes after its dependencies, as a store needs it."""
    if (count := sum(len(call.options.after) for call in calls)) > MAX_DEPENDENCIES_PER_BATCH:
        rule = (
            f"are too many; one batch has at most {MAX_DEPENDENCIES_PER_BATCH:,}. Put one job between two wide stages"
        )
        raise JobRefusedError("dependencies", count, rule)
    ids = dict(zip(_in_order(calls), new_job_ids(len(calls)), strict=True))
    return [
        replace(
            call.job(ids[position], headers),
            after=tuple(ids[each] if isinstance(each, int) else each for each in call.options.after),
            after_end=call.options.after_end and bool(call.options.after),
        )
        for position, call in enumerate(calls)
    ]


def _in_order(calls: Sequence[Call]) -> Sequence[int]:
    before = [[each for each in call.options.after if isinstance(each, int)] for call in calls]
    if all(each < position for position, named in enumerate(before) for each in named):
        return range(len(calls))
    latest: dict[object, int] = {}
    for position, (call, named) in enumerate(zip(calls, before, strict=True)):
        if len(calls) == 1:
            raise JobRefusedError("after", named[0], "is a position, which needs other calls in enqueue_many()")
        if named and max(named) >= len(calls):
            rule = f"is no position in this batch; name one from 0 to {len(calls) - 1}"
            raise JobRefusedError(f"call {position}: after", max(named), rule)
        # Calls with one lock or dedupe key keep their order.
        for key in filter(None, (call.options.lock, call.options.dedupe and (call.task, call.options.dedupe.key))):
            if key in latest:
                named.append(latest[key])
            latest[key] = position
    try:
        return list(TopologicalSorter(dict(enumerate(before))).static_order())
    except CycleError as error:
        rule = "wait for each other in a circle, by after= or by the order of a lock or dedupe key; remove one wait"
        raise JobRefusedError("calls", error.args[1][::-1], rule) from None

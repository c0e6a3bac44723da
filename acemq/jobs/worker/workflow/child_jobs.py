"""The jobs that a step enqueues, and the wait for their ends."""

from __future__ import annotations

import asyncio
import json
import logging
from collections import defaultdict
from collections.abc import Generator, Sequence
from contextlib import contextmanager, suppress
from datetime import datetime, timedelta
from functools import partial
from hashlib import blake2b
from typing import TYPE_CHECKING, Any, NamedTuple, cast

import msgspec
from msgspec.structs import replace

from acemq._util.inspection import implements
from acemq.errors import (
    DecodeError,
    JobRefusedError,
    NotWaitingError,
    StoreFullError,
    UnreadableResultError,
)
from acemq.jobs.deaths import error_line
from acemq.jobs.enqueueing import IDS_OF_STEP, Enqueuer, JobHandle
from acemq.jobs.headers import is_reserved
from acemq.jobs.ids import derived_job_id
from acemq.jobs.limits import JOB_RETRY, TIMEOUT
from acemq.jobs.notes import WaitEnd
from acemq.jobs.results import ResultCodec
from acemq.jobs.stores import JobStateReader, JobStore, SignalReceiver
from acemq.jobs.stores.signals import ENQUEUED, PREFIX, WAKE_TASK, as_entry, receipt_of, signal_entry, signals_for
from acemq.jobs.task import Task, TaskOptions
from acemq.jobs.values import EncodedResult, JobRecord, JobState, NewJob, Signal
from acemq.jobs.worker.workflow.journal import Journal

if TYPE_CHECKING:
    from acemq.jobs.worker.context import WorkerContext
    from acemq.jobs.worker.job_run import JobRun

log = logging.getLogger("acemq")

MAX_IDS_PER_ENTRY = 600
SAME_TIME_SECONDS = 60
"""Due times that are so close count as the same, since a step may compute them from the clock."""
LONGEST_INTERVAL = timedelta(hours=12)
"""How often a waiting job collects the ends so far. The retention must not delete an early child before that."""
_SHORTEST_INTERVAL = timedelta(seconds=5)
_RESULT = f"{PREFIX}result "
_NO_RESULT = EncodedResult("", "none")


class _EnqueuedCall(NamedTuple):
    key: str
    id: str
    due_at: int
    delay: int
    """Both are in seconds. A step that runs again keeps one of them, depending on how it computes the time."""

    def is_due_like(self, other: _EnqueuedCall) -> bool:
        return min(abs(self.due_at - other.due_at), abs(self.delay - other.delay)) < SAME_TIME_SECONDS


class ChildIds:
    """Gives each call that a step enqueues the same id in each run of the step. The id is recorded before the job.

    A call is known by its task, arguments and options. By its position, a run that enqueues in another order would
    lose jobs. So a call that differs is another job, unless it has a dedupe key, which stands for the differences.
    """

    def __init__(self, step: str, worker: WorkerContext, journal: Journal) -> None:
        self._step, self._worker, self._journal = step, worker, journal
        self._earlier: dict[str, list[_EnqueuedCall]] | None = None
        """The calls that earlier runs have recorded, and that this one has not repeated yet."""
        self._latest: dict[str, _EnqueuedCall] = {}
        self._is_over = False
        self._has_new_calls = False
        self._has_equal_calls = False

    @contextmanager
    def in_force(self) -> Generator[None]:
        token = IDS_OF_STEP.set(self._with_ids)
        try:
            yield
        finally:
            self._is_over = True  # A task that the step has started keeps the context.
            IDS_OF_STEP.reset(token)
            self._warn_of_unclear_calls()

    def _warn_of_unclear_calls(self) -> None:
        """Only the program knows whether these calls repeat earlier ones."""
        if self._earlier and any(self._earlier.values()) and self._has_new_calls:
            log.warning(
                "step %r of job %s has run again, and has enqueued calls with other arguments or options as "
                "further jobs; if they stand for its earlier calls, compute those values in a step before it",
                self._step, self._journal.job.id,
            )  # fmt: skip
        if self._has_equal_calls:
            log.warning(
                "step %r of job %s enqueues equal calls, so a later run that skips finished work would enqueue too "
                "few; give each call its own argument or dedupe key",
                self._step, self._journal.job.id,
            )  # fmt: skip

    async def _with_ids(self, jobs: Sequence[NewJob]) -> Sequence[NewJob]:
        loop = self._worker.loop
        if self._is_over:
            return jobs
        if asyncio.get_running_loop() is not loop:
            return await asyncio.wrap_future(asyncio.run_coroutine_threadsafe(self._with_ids(jobs), loop))
        prefix = f"{ENQUEUED}{_digest(self._step)} "
        if self._earlier is None:
            found = (entry for name, entry in self._journal.entries.items() if name.startswith(prefix))
            calls = (call for entry in found for call in msgspec.json.decode(entry.payload, type=list[_EnqueuedCall]))
            self._earlier = defaultdict(list)
            for call in sorted(calls):
                self._earlier[call.key].append(call)
        changed: dict[str, NewJob] = {}
        new: list[_EnqueuedCall] = []
        for job in jobs:
            after = tuple(changed[each].id if each in changed else each for each in job.after)
            call = self._call_of(job, after)
            if not job.dedupe and call.key in self._latest and self._latest[call.key].is_due_like(call):
                self._has_equal_calls = True
            self._latest[call.key] = call
            equals = self._earlier.get(call.key, [])
            if earlier := next((each for each in equals if job.dedupe or each.is_due_like(call)), None):
                equals.remove(earlier)
            else:
                new.append(call)
                self._has_new_calls = True
            changed[job.id] = replace(job, id=(earlier or call).id, after=after)
        parts = [new[first : first + MAX_IDS_PER_ENTRY] for first in range(0, len(new), MAX_IDS_PER_ENTRY)]
        await self._journal.write_all({prefix + part[0].id: as_entry(part) for part in parts})
        return list(changed.values())

    def _call_of(self, job: NewJob, after: tuple[str, ...]) -> _EnqueuedCall:
        headers = sorted(each for each in job.headers.items() if not is_reserved(each[0]))
        subject = job.dedupe.key if job.dedupe else (self._arguments_of(job), headers, job.priority, sorted(job.tags))
        key = _digest(job.task, subject, job.queue, job.node, job.lock, job.group, after)
        now = self._worker.clock.now()
        due_at = job.run_at or now + job.delay
        return _EnqueuedCall(key, job.id, round(due_at.timestamp()), max(round((due_at - now).total_seconds()), 0))

    def _arguments_of(self, job: NewJob) -> object:
        """Return the arguments in a form that is the same in each process."""
        decoded = None
        if task := self._worker.runtime.tasks.get(job.task):
            with suppress(DecodeError):  # Another `Jobs` may have a task of the same name.
                decoded = task.arguments.decode(job.payload, job.content_type)
        if decoded is None:
            return job.payload
        # An encrypted payload is never the same.
        text = job.payload if job.content_type == "application/json" else msgspec.json.encode(decoded, enc_hook=repr)
        return _in_one_order(json.loads(text), decoded)


class AwaitedJobs:
    """Copies the results of jobs into the journal. A job of `WAKE_TASK` with `after=` signals when all have ended."""

    def __init__(
        self, wait: str, handles: Sequence[JobHandle], run: JobRun, worker: WorkerContext, journal: Journal
    ) -> None:
        self._wait, self._handles, self._run, self._worker, self._journal = wait, handles, run, worker, journal
        self._signal = f"{PREFIX}jobs {_digest(wait)}"
        self._wakes = 0
        self.end: WaitEnd | None = None
        keeps = filter(None, (self._keep_of(task) for task in {each.task for each in handles}))
        self.interval = max(min((LONGEST_INTERVAL, *(keep / 2 for keep in keeps))), _SHORTEST_INTERVAL)

    def _keep_of(self, name: str) -> timedelta | None:
        task = self._worker.runtime.tasks.get(name)
        return None if task is None else task.defaults.keep_result

    def _left(self) -> list[str]:
        return list(dict.fromkeys(each.id for each in self._handles if _RESULT + each.id not in self._journal.entries))

    @property
    def ended_at(self) -> datetime | None:
        return receipt_of(signal_entry(self._signal, self._wakes), self._journal.entries).at if self._wakes else None

    async def collect(self, now: datetime, since: datetime) -> None:
        """Record the jobs that have succeeded, and set `end` if no job is unfinished."""
        self._wakes = len(signals_for(self._signal, self._journal.entries))
        await self._copy_results(self._left())
        ended: list[JobRecord] = []
        for job_id in (left := self._left()):
            if (job := await self._journal.ask(partial(self._read_if_ended, job_id))) is not None:
                ended.append(job)
            elif now - since < LONGEST_INTERVAL:  # The others cost a read each, and will not be deleted so soon.
                break
        await self._record_successes([job for job in ended if job.state is JobState.SUCCEEDED], now)
        if len(ended) < len(left):
            self.end = None
        elif dead := next((job for job in ended if job.state is JobState.DEAD), None):
            self.end = WaitEnd(dead_job=(dead.id, str(dead.reason), error_line(dead.error_type, dead.last_error)))
        else:
            self.end = WaitEnd()

    async def _read_if_ended(self, job_id: str, store: JobStore) -> JobRecord | None:
        ends = (JobState.SUCCEEDED, JobState.DEAD)
        if implements(store, JobStateReader) and await store.state_of_job(job_id) not in (None, *ends):
            return None
        if (job := await store.get(job_id)) is None:
            raise UnreadableResultError(
                f"wait {self._wait!r}: job {job_id} is not in the store, so its end is unknown; "
                "wait for jobs before they are deleted"
            )
        return job if job.state in ends else None

    async def _copy_results(self, ids: Sequence[str]) -> None:
        if ids:
            kept = await self._journal.ask(lambda store: store.results(ids))
            await self._journal.write_all({_RESULT + job_id: each.value for job_id, each in kept.items()})

    async def _record_successes(self, jobs: Sequence[JobRecord], now: datetime) -> None:
        await self._copy_results([job.id for job in jobs])  # They may have ended since the first read.
        without = [job for job in jobs if _RESULT + job.id not in self._journal.entries]
        for job in without:
            if (keep := self._keep_of(job.task)) and job.finished_at and job.finished_at + keep <= now:
                raise UnreadableResultError(
                    f"wait {self._wait!r}: the result of job {job.id} is no longer kept; "
                    f"give task {job.task!r} a longer keep_result="
                )
        await self._journal.write_all({_RESULT + job.id: _NO_RESULT for job in without})

    async def ask_for_wake(self) -> str:
        """Store the job that will wake this one, unless it exists. Returns the name of its signal."""
        parent = self._run.job
        # After a wake, a dead job may be requeued, and then needs another one.
        job_id = derived_job_id(f"{parent.job.id} {self._signal} {self._wakes}", parent.created_at)
        task = self._worker.wake_task.options(queue=parent.queue, priority=parent.priority)
        job = task.call(parent.job.id, self._signal, self._wakes).job(job_id, {})
        job = replace(job, after=tuple(self._left()), after_end=True)
        if len(signals_for(self._signal, self._journal.entries)) > self._wakes:  # It has come since `collect`.
            self.interval = timedelta()
        try:
            await self._journal.ask(lambda store: store.insert([job], repeated=True))
        except StoreFullError:
            self.interval = _SHORTEST_INTERVAL
        return self._signal

    def results(self) -> list[object]:
        if left := self._left():
            raise UnreadableResultError(
                f"wait {self._wait!r} has ended without job {left[0]}; enqueue the jobs in a step that returns them"
            )
        return [self._result_of(handle) for handle in self._handles]

    def _result_of(self, handle: JobHandle) -> object:
        if (entry := self._journal.entries[_RESULT + handle.id]) == _NO_RESULT:
            return None
        task = self._worker.runtime.tasks.get(handle.task)
        codec = (task and task.result_codec) or ResultCodec(Any, self._worker.runtime.codecs)
        return codec.decode(entry, f"the result of job {handle.id}")


def make_wake_task(worker: WorkerContext) -> Task[..., Any]:
    async def wake(job_id: str, signal: str, number: int) -> None:
        with suppress(NotWaitingError, JobRefusedError):  # The job has ended, or looks by itself after its interval.
            await cast("SignalReceiver", worker.store).signal(
                Signal(job_id=job_id, name=signal, value=as_entry(number))
            )

    options = TaskOptions(
        queue="default", priority=0, retry=JOB_RETRY, max_age=None, timeout=TIMEOUT, retry_after_crash=True
    )
    return Task(WAKE_TASK, wake, options, Enqueuer(worker.runtime))


def _in_one_order(plain: Any, value: Any) -> object:
    """Sort the keys and sets in the JSON form of a value. A set of texts has another order in each process."""
    if plain.__class__ is dict:
        read = value.get if value.__class__ is dict else partial(getattr, value)
        return {key: _in_one_order(plain[key], read(key, None)) for key in sorted(plain)}
    if plain.__class__ is list and value.__class__ in (set, frozenset):
        return sorted(plain, key=repr)
    if plain.__class__ is list and value.__class__ in (list, tuple) and len(value) == len(plain):
        return list(map(_in_one_order, plain, value))
    return plain


def _digest(*parts: object) -> str:
    return blake2b(msgspec.json.encode(parts, enc_hook=repr), digest_size=12).hexdigest()

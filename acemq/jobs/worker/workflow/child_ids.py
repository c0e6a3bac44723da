"""Keeps a step that runs again from enqueueing its jobs twice."""

import asyncio
import json
import logging
from collections import defaultdict
from collections.abc import Callable, Generator, Iterable, Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import is_dataclass
from functools import partial
from itertools import batched
from typing import Any, NamedTuple, NoReturn

import msgspec
from msgspec.structs import replace

from acemq.errors import DecodeError, EncodeError, FatalError
from acemq.jobs.formats.builds import version_of
from acemq.jobs.formats.headers import is_reserved
from acemq.jobs.formats.ids import digest
from acemq.jobs.stores.signals import ENQUEUED, as_entry
from acemq.jobs.tasks.arguments import is_default, read_untyped
from acemq.jobs.tasks.children import enqueued_by
from acemq.jobs.tasks.enqueueing import IDS_OF_STEP
from acemq.jobs.tasks.task import Task
from acemq.jobs.values import JobRecord, NewJob
from acemq.jobs.worker.context import WorkerContext
from acemq.jobs.worker.workflow.journal import Journal

log = logging.getLogger("acemq")

MAX_IDS_PER_ENTRY = 300
SAME_TIME_SECONDS = 60
"""Due times that are so close count as the same, since a step may compute them from the clock."""

type _Fields = dict[str, list[str]]
"""The values in the arguments of a call, by the path of their field."""


class ChildIds:
    """Gives each call that a step enqueues the same id in each run of the step. The id is recorded before the job."""

    def __init__(
        self, step: str, version: int, worker: WorkerContext, journal: Journal, refuse: Callable[[Exception], NoReturn]
    ) -> None:
        """`refuse` ends the run with an error that the handler cannot catch."""
        self._step = step
        self._version = version
        self._worker = worker
        self._journal = journal
        self._refuse = refuse
        self._earlier: EarlierCalls | None = None
        self._latest: dict[tuple[str, str, str, int], EnqueuedCall] = {}
        self._matching = asyncio.Lock()
        self._is_over = False
        self._is_inspected = False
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
        if self._earlier and self._earlier.left and self._has_new_calls:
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
        prefix = enqueued_by(self._step)
        if self._earlier is None:
            found = (entry for name, entry in self._journal.entries.items() if name.startswith(prefix))
            calls = (call for entry in found for call in msgspec.json.decode(entry.payload, type=list[EnqueuedCall]))
            self._earlier = EarlierCalls(calls, self._version, self._worker, self._journal)
        async with self._matching:
            known, new = await self._match(jobs, self._earlier)
        parts = batched(new, MAX_IDS_PER_ENTRY, strict=False)
        await self._journal.write_all({prefix + part[0].id: as_entry(part) for part in parts})
        return known

    async def _match(self, jobs: Sequence[NewJob], earlier: EarlierCalls) -> tuple[list[NewJob], list[EnqueuedCall]]:
        """Return the jobs with their final ids, and the calls that repeat no earlier one."""
        known: dict[str, NewJob] = {}
        new: list[EnqueuedCall] = []
        for given in jobs:
            job = replace(given, after=tuple(known[each].id if each in known else each for each in given.after))
            call = earlier.describe(job)
            if not job.dedupe:
                self._note_if_equal(call)
            if (earlier_id := await earlier.take(job, call)) is None:
                new.append(call)
            known[job.id] = replace(job, id=earlier_id or job.id)
        for call in new:
            if not self._is_inspected and (original := earlier.possible_original(known[call.id])):
                await self._require_inspection(known[call.id], original)
        self._has_new_calls |= bool(new)
        return list(known.values()), new

    def _note_if_equal(self, call: EnqueuedCall) -> None:
        key = (call.task_and_options, call.arguments, call.queue, call.priority)
        if key in self._latest and self._latest[key].is_scheduled_like(call):
            self._has_equal_calls = True
        self._latest[key] = call

    async def _require_inspection(self, job: NewJob, original: str) -> None:
        """End the run, unless the job has died here before and was requeued."""
        journal = self._journal
        stop = f"{ENQUEUED}stop {digest(self._step, self._version)} "
        deaths = (run for run in await journal.earlier_runs() if run.outcome == "dead")
        self._is_inspected = any(f"{stop}{run.fence}" in journal.entries for run in deaths)
        if not self._is_inspected:
            await journal.write(f"{stop}{journal.job.fence}", as_entry(None))
            text = (
                f"step {self._step!r} runs again after a deploy, and its new call of {job.task!r} may repeat a job "
                f"that it has enqueued before, such as {original}. A requeue enqueues the new calls as further jobs; "
                "if that would do work twice, first deploy a step that repeats or skips its earlier calls"
            )
            self._refuse(FatalError(text))


class EnqueuedCall(NamedTuple):
    """The record of a call. Its texts other than the id are digests."""

    id: str
    task_and_options: str
    arguments: str
    queue: str
    has_default_queue: bool
    priority: int
    has_default_priority: bool
    due_at: int
    delay: int
    """Both are in seconds. A step that runs again keeps one of them, depending on how it computes the time."""
    workflow_version: int
    field_names: str

    def is_scheduled_like(self, other: EnqueuedCall) -> bool:
        return (
            self.has_queue_of(other)
            and (self.priority == other.priority or (self.has_default_priority and other.has_default_priority))
            and min(abs(self.due_at - other.due_at), abs(self.delay - other.delay)) < SAME_TIME_SECONDS
        )

    def has_queue_of(self, other: EnqueuedCall) -> bool:
        return self.queue == other.queue or (self.has_default_queue and other.has_default_queue)


class EarlierCalls:
    """Finds a call among those that earlier runs of its step have enqueued, also if a deploy has changed its task.

    The jobs of the recorded calls are read only once a call fits no record.

    A call is known by its task, arguments and options. By its position, a run that enqueues in another order would lose
    jobs. So a call that differs is another job, unless it has a dedupe key, which stands for the differences.
    """

    def __init__(self, calls: Iterable[EnqueuedCall], version: int, worker: WorkerContext, journal: Journal) -> None:
        self._version = version
        self._worker = worker
        self._journal = journal
        self._tasks = worker.runtime.tasks
        self.left = {call.id: call for call in sorted(calls)}
        """The calls that this run has not repeated yet."""
        self._by_key: defaultdict[tuple[str, str], list[EnqueuedCall]] = defaultdict(list)
        for call in self.left.values():
            self._by_key[call.task_and_options, call.arguments].append(call)
        self._unread = list(self.left)
        self._of_other_version = {call.id for call in self.left.values() if call.workflow_version != version}
        self._with_other_fields: defaultdict[str | None, _SimilarCalls] = defaultdict(_SimilarCalls)
        """The key is the name of their task, or `None` if this build lacks it, as after the rollback of a rename."""

    def describe(self, job: NewJob) -> EnqueuedCall:
        task = self._tasks.get(job.task)
        now = self._worker.clock.now()
        due_at = job.run_at or now + job.delay
        return EnqueuedCall(
            id=job.id,
            task_and_options=_task_and_options(job.task, job),
            arguments="" if job.dedupe else _arguments(task, job.payload, job.content_type),
            queue=digest(job.queue, size=6),
            has_default_queue=task is not None and job.queue == task.defaults.queue,
            priority=job.priority,
            has_default_priority=task is not None and job.priority == task.defaults.priority,
            due_at=round(due_at.timestamp()),
            delay=max(round((due_at - now).total_seconds()), 0),
            workflow_version=self._version,
            field_names=_field_names(task),
        )

    async def take(self, job: NewJob, call: EnqueuedCall) -> str | None:
        """Return the id of the earlier call that this one repeats. Each id is given out once."""
        if not self.left:
            return None
        if (found := self._take_equal(job, call)) or job.dedupe:
            return found
        await self._read_jobs()
        task = self._tasks.get(job.task)
        arguments = _arguments(task, *_rewritten(task, job.payload, job.content_type))
        return self._take_equal(job, call._replace(arguments=arguments))

    def possible_original(self, job: NewJob) -> str | None:
        """Return the id of an earlier call that may differ from this new one only because of a deploy."""
        if self._of_other_version:
            return min(self._of_other_version)
        for task in self._with_other_fields.keys() & {job.task, None}:
            for job_id in self._with_other_fields[task].find(self._fields_of(job.payload, job.content_type)):
                if job_id in self.left:
                    return job_id
        return None

    def _take_equal(self, job: NewJob, call: EnqueuedCall) -> str | None:
        task = self._tasks.get(job.task)
        fits = call.has_queue_of if job.dedupe else call.is_scheduled_like
        for name in task.names if task else (job.task,):
            equals = self._by_key.get((_task_and_options(name, job), call.arguments), [])
            if found := next((each for each in equals if each.id in self.left and fits(each)), None):
                equals.remove(found)
                del self.left[found.id]
                self._of_other_version.discard(found.id)
                return found.id
        return None

    async def _read_jobs(self) -> None:
        while self._unread:
            call = self.left.get(self._unread[-1])
            if call and (job := await self._journal.ask(lambda store: store.get(self._unread[-1]))):
                self._add_job(call, job)
            self._unread.pop()

    def _add_job(self, call: EnqueuedCall, job: JobRecord) -> None:
        task = self._tasks.get(job.task)
        payload = job.original_payload or job.payload
        current = _rewritten(task, payload, job.content_type)
        if (arguments := _arguments(task, *current)) != call.arguments:
            self._by_key[call.task_and_options, arguments].append(call)
        if task and version_of(job.headers) != task.defaults.version:
            self._of_other_version.add(job.id)
        if call.field_names != _field_names(task):
            fields = _with_new_names(self._fields_of(payload, job.content_type), self._fields_of(*current))
            self._with_other_fields[task.name if task else None].add(job.id, fields)

    def _fields_of(self, payload: str, content_type: str) -> _Fields:
        fields: _Fields = {}
        with suppress(DecodeError):
            for path, value in sorted(_leaves(read_untyped(self._worker.runtime.codecs, payload, content_type))):
                fields.setdefault(path, []).append(value)
        return fields


class _SimilarCalls:
    """Finds the calls that agree with another one in all fields that both have."""

    def __init__(self) -> None:
        self._calls: defaultdict[frozenset[str], dict[str, _Fields]] = defaultdict(dict)
        self._indexes: dict[tuple[frozenset[str], frozenset[str]], dict[str, list[str]]] = {}

    def add(self, job_id: str, fields: _Fields) -> None:
        self._calls[frozenset(fields)][job_id] = fields
        self._indexes.clear()

    def find(self, fields: _Fields) -> Iterator[str]:
        for paths, calls in self._calls.items():
            shared = paths.intersection(fields)
            if not (index := self._indexes.setdefault((paths, shared), {})):
                for job_id, each in calls.items():
                    index.setdefault(_values_at(shared, each), []).append(job_id)
            yield from index.get(_values_at(shared, fields), ())


def _with_new_names(stored: _Fields, current: _Fields) -> _Fields:
    moved = [values for path, values in stored.items() if path not in current]
    return stored | {path: values for path, values in current.items() if values in moved}


def _values_at(paths: Iterable[str], fields: _Fields) -> str:
    return digest([fields[path] for path in sorted(paths)])


def _leaves(value: Any, path: str = "") -> Iterator[tuple[str, str]]:
    if value.__class__ is dict:
        for name, each in value.items():
            yield from _leaves(each, f"{path}.{name}")
    elif value.__class__ is list:
        for each in value:
            yield from _leaves(each, path)
    else:
        yield path, repr(value)


def _task_and_options(name: str, job: NewJob) -> str:
    headers = sorted(each for each in job.headers.items() if not is_reserved(each[0]))
    subject = job.dedupe.key if job.dedupe else (headers, sorted(job.tags))
    return digest(name, subject, job.node, job.lock, job.group, job.after)


def _field_names(task: Task[..., Any] | None) -> str:
    return digest(task.arguments.field_names, size=6) if task else ""


def _rewritten(task: Task[..., Any] | None, payload: str, content_type: str) -> tuple[str, str]:
    if task is not None:
        with suppress(DecodeError, EncodeError):
            return task.arguments.rewrite(payload, content_type)
    return payload, content_type


def _arguments(task: Task[..., Any] | None, payload: str, content_type: str) -> str:
    """Return a digest of the arguments that is the same in each process."""
    decoded = None
    if task is not None:
        with suppress(DecodeError):  # Another `Jobs` may have a task of the same name.
            decoded = task.arguments.decode(payload, content_type)
    if decoded is None:
        return digest(payload)
    # An encrypted payload is never the same.
    text = payload if content_type == "application/json" else msgspec.json.encode(decoded, enc_hook=repr)
    return digest(_in_one_order(json.loads(text), decoded))


def _in_one_order(plain: Any, value: Any) -> object:
    """Sort the keys and sets in the JSON form of a value. A set of texts has another order in each process."""
    if plain.__class__ is dict:
        read = value.get if value.__class__ is dict else partial(getattr, value)
        return {
            key: _in_one_order(plain[key], read(key, None)) for key in sorted(plain) if not _has_default(value, key)
        }
    if plain.__class__ is list and value.__class__ in (set, frozenset):
        return sorted(plain, key=repr)
    if plain.__class__ is list and value.__class__ in (list, tuple) and len(value) == len(plain):
        return list(map(_in_one_order, plain, value, strict=True))
    return plain


def _has_default(value: object, field: str) -> bool:
    """A dataclass that was decoded without a field is also encoded without it, so such a field must not count."""
    kind = type(value)
    return is_dataclass(kind) and hasattr(kind, field) and is_default(getattr(value, field), getattr(kind, field))

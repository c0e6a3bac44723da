"""Finds a call among those that earlier runs of its step have enqueued, also if a deploy has changed its task.

A call is known by its task, arguments and options. By its position, a run that enqueues in another order would lose
jobs. So a call that differs is another job, unless it has a dedupe key, which stands for the differences.
"""

import json
from collections import defaultdict
from collections.abc import Iterable, Iterator
from contextlib import suppress
from dataclasses import is_dataclass
from functools import partial
from typing import Any, NamedTuple

import msgspec

from acemq.errors import DecodeError, EncodeError
from acemq.jobs.formats.builds import version_of
from acemq.jobs.formats.headers import is_reserved
from acemq.jobs.formats.ids import digest
from acemq.jobs.tasks.arguments import is_default, read_untyped
from acemq.jobs.tasks.task import Task
from acemq.jobs.values import JobRecord, NewJob
from acemq.jobs.worker.workflow.journal import Journal
lazy from acemq.jobs.worker.context import WorkerContext

SAME_TIME_SECONDS = 60
"""Due times that are so close count as the same, since a step may compute them from the clock."""

type _Fields = dict[str, list[str]]
"""The values in the arguments of a call, by the path of their field."""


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
    """The recorded calls of one step. Their jobs are read only once a call fits no record."""

    def __init__(self, calls: Iterable[EnqueuedCall], version: int, worker: WorkerContext, journal: Journal) -> None:
        self._version, self._worker, self._journal = version, worker, journal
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

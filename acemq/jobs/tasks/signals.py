"""Signals, from their senders to the waits that read them."""

from collections.abc import Container, Sequence
from contextlib import suppress
from datetime import datetime
from functools import partial
from typing import Any, cast

import msgspec
from msgspec.structs import replace

from acemq._util.inspection import implements
from acemq.codec import Codecs
from acemq.codec.changes import TEXT_ADVICE, are_equal, find_changes
from acemq.core.message import IN_BATCH, current_message, is_in_handler
from acemq.errors import (
    CapabilityError,
    ChangedArgumentError,
    DecodeError,
    EncodeError,
    FatalError,
    JobRefusedError,
    NotWaitingError,
)
from acemq.jobs.formats.ids import digest, new_job_id
from acemq.jobs.formats.notes import end_of_wait, name_of_wait
from acemq.jobs.formats.step_failures import STALLED
from acemq.jobs.limits import KEY_LIMIT, actor_of, check_id, check_text
from acemq.jobs.stores import JobStore, TransactionalSignals
from acemq.jobs.stores.port import JoiningJobStore
from acemq.jobs.stores.signals import (
    ENDED,
    PREFIX,
    SIGNAL,
    TIMED_OUT,
    Entries,
    Restarts,
    begun_waits,
    has_failed,
    is_open,
    name_and_number,
    receipt_of,
)
from acemq.jobs.tasks.arguments import read_untyped
from acemq.jobs.tasks.client_runtime import ClientRuntime
from acemq.jobs.tasks.context import CURRENT_JOB, check_wait_name
from acemq.jobs.tasks.results import with_class, write_fields
from acemq.jobs.values import MAX_ENTRY_BYTES, Actor, AttemptRecord, EncodedResult, JobFilter, JobRecord, Place, Signal
lazy from acemq._drivers.sql.joining import AsyncTransaction, SyncTransaction

STALLED_WAITS = "stalled waits"
"""The target of the audit records of jobs whose recorded waits do not fit the code."""


class JobWait(msgspec.Struct, frozen=True):
    """A wait of a job that has begun, and not ended."""

    name: str
    type: str | None
    """Name of the signal's type. `None`: the job sleeps, or waits for jobs."""
    since: datetime
    until: datetime | None
    """The end of the sleep, or the timeout."""
    signals: tuple[str, ...] = ()
    """The signals that it has named with `signal=` or `wait_for_any`."""
    jobs: int | None = None
    """The number of jobs for which it waits."""
    done: int = 0
    """The number of these jobs that have succeeded."""
    dead: int = 0
    """The number of these jobs that are dead."""

    @property
    def signal_names(self) -> tuple[str, ...]:
        """The names under which a signal ends this wait."""
        return () if self.type is None else self.signals or (self.name,)


def open_waits(steps: Entries) -> list[JobWait]:
    waits = (
        JobWait(name_of_wait(key), each.type, each.since, each.until, tuple(each.signals), each.jobs)
        for key, each in begun_waits(steps).items()
        if is_open(key, steps)
    )
    return sorted(waits, key=lambda each: (each.since, each.name))


def awaited_signals(steps: Entries) -> tuple[str, ...]:
    return tuple(dict.fromkeys(name for wait in open_waits(steps) for name in wait.signal_names))


def taken_signals(entries: Entries) -> set[str]:
    """Return the entries of the signals that are recorded as the end of a wait."""
    waits = (name.removeprefix(ENDED) for name in entries if name.startswith(ENDED))
    taken = {signal for wait in waits if (signal := end_of_wait(wait, entries).signal)}
    return taken.union(Restarts.of(entries).taken)


def unread_signals(entries: Entries, taken: Container[str] = ()) -> list[str]:
    """Return the entries of the program's signals that are not among these, the oldest first."""
    sent = (name for name in entries if name.startswith(SIGNAL) and not name.startswith(SIGNAL + PREFIX))
    unread = [name for name in sent if name not in taken and entries[name] != TIMED_OUT]
    return sorted(unread, key=lambda name: (receipt_of(name, entries).position, name))


def unread_after_success(entries: Entries) -> list[str]:
    """A job that succeeds does not record how its last waits have ended. Each has taken its oldest punctual signal."""
    times = {entry: receipt_of(entry, entries).at for entry in unread_signals(entries, taken_signals(entries))}
    unread = sorted(times, key=times.__getitem__)
    for wait in open_waits(entries):
        for entry in unread:
            is_late = wait.signals and wait.until is not None and times[entry] > wait.until
            if name_and_number(entry)[0] in wait.signal_names and not is_late:
                unread.remove(entry)
                break
    return unread


def names_of_signals(entries: Sequence[str]) -> list[str]:
    return sorted({name_and_number(entry)[0] for entry in entries})


def describe_unread(entries: Sequence[str]) -> str:
    shown = ", ".join(map(repr, names_of_signals(entries)[:10]))
    return f"the job has ended without reading {len(entries)} of its signals: {shown}"


def is_stalled(runs: Sequence[AttemptRecord]) -> bool:
    return any(run.outcome == "snoozed" and STALLED in (run.text or "") for run in runs[-1:])


def transactional(store: JobStore, call: str) -> TransactionalSignals:
    if not store.capabilities.transactional:
        raise CapabilityError(f"the {store.name} job store", "transactions of the caller", call, "Use signal()")
    return cast("TransactionalSignals", store)


async def send_signal(runtime: ClientRuntime, signal: Signal) -> bool:
    """Store a signal, in the transaction of the caller's `once` if the jobs are in its database."""
    if (joined := runtime.transaction_to_join()) is not None:
        writer = transactional(runtime.store, "once()")
        if is_new := await joined.write(lambda within: writer.signal_in_sync(within, signal)):
            joined.changed_jobs.add(signal.job_id)
        return is_new
    if (watcher := runtime.watcher) is not None:
        watcher.before_signal(can_join=runtime.store.capabilities.transactional, has_id=signal.id is not None)
    store = await runtime.opened()
    return await store.signal(signal)


def new_signal(
    runtime: ClientRuntime, job_id: str, name: str, value: object, id: str | None, by: str | Actor | None = None
) -> Signal:
    """Check and encode a signal. Raises `JobRefusedError`."""
    job_id = check_id(job_id)
    name = check_wait_name("signal name", name)
    if id is not None:
        check_text("signal id", id, KEY_LIMIT)
    try:
        encoded = write_fields(with_class(value), runtime.codecs, "has a value that", MAX_ENTRY_BYTES, "send")
    except FatalError as error:
        kind = ChangedArgumentError if isinstance(error.__cause__, EncodeError) else JobRefusedError
        raise kind("signal", name, str(error)) from error
    return Signal(
        job_id=job_id,
        name=name,
        value=encoded,
        plain=_in_json_types(value),
        as_text=_part_as_text(name, value, encoded, runtime.codecs),
        actor=None if by is None else actor_of(by),
        id=id,
        origin=digest(_origin()) if id is None else None,
        has_value=None if encoded.content_type == "application/json" else partial(_are_alike, runtime.codecs, encoded),
    )


def _origin() -> object:
    """Return what stays the same when acemq itself runs the sender again. Each other call gets a new value."""
    if (job := CURRENT_JOB.get()) is not None:
        with suppress(LookupError):  # No step runs.
            return job.step_key
        return job.id
    if not is_in_handler():
        return new_job_id()
    messages = (IN_BATCH.get() or ()) if (message := current_message()) is None else [message]
    return sorted(each.id or new_job_id() for each in messages)


def _are_alike(codecs: Codecs, *values: EncodedResult) -> bool:
    """The sender decodes both, because a stored hash would give an encrypted value away."""
    try:
        one, other = (read_untyped(codecs, each.payload, each.content_type) for each in values)
    except DecodeError:
        return False
    return are_equal(one, other)


def _part_as_text(name: str, value: object, encoded: EncodedResult, codecs: Codecs) -> str | None:
    """The outermost keys pass, because a stored wait does not tell `dict` from `dict[int, Any]`."""
    try:
        read = read_untyped(codecs, encoded.payload, encoded.content_type)["result"]
    except DecodeError:  # A sender's codec may be unable to decode.
        return None
    changes = find_changes("value", value, read, name, dict[str, Any] if isinstance(read, dict) else Any)
    return next((f"{change.text}; {TEXT_ADVICE}" for change in changes if change.kind == "text"), None)


def _in_json_types(value: object) -> object:
    try:
        return msgspec.json.decode(Codecs.default().encode({"result": value}))["result"]
    except EncodeError, msgspec.DecodeError:  # Only the program's own codec can write the value.
        return msgspec.UNSET


# Signals whose sender knows the dedupe key of their job, and not its id


class KeySignal:
    """A checked signal for the job that has a key under one of the names of its task."""

    def __init__(
        self,
        runtime: ClientRuntime,
        tasks: Sequence[str],
        key: str,
        name: str,
        value: object,
        id: str,
        by: str | Actor | None = None,
    ) -> None:
        self._tasks = tasks
        self._key = check_text("dedupe key", key, KEY_LIMIT)
        self._signal = new_signal(runtime, "unknown", name, value, check_text("signal id", id, KEY_LIMIT), by)

    async def send(self, runtime: ClientRuntime) -> bool:
        return await send_signal(runtime, await self._addressed(await runtime.joined()))

    async def send_in(self, runtime: ClientRuntime, within: AsyncTransaction) -> bool:
        writer = transactional(runtime.store, "signal_in")
        signal = await _joining(runtime.store, "signal_in").call_in(within, self._addressed)
        return await writer.signal_in(within, signal)

    def send_in_sync(self, runtime: ClientRuntime, within: SyncTransaction) -> bool:
        writer = transactional(runtime.store, "signal_in_sync")
        signal = _joining(runtime.store, "signal_in_sync").call_in_sync(within, self._addressed)
        return writer.signal_in_sync(within, signal)

    async def _addressed(self, store: JobStore) -> Signal:
        return replace(self._signal, job_id=await receiver_of(store, self._tasks, self._key, self._signal.name))


async def receiver_of(store: JobStore, tasks: Sequence[str], key: str, name: str) -> str:
    """Return the id of the job that is to get the signal `name`. Raises `NotWaitingError` if no job has had the key.

    A job that no requeue is expected for is returned last. It refuses the signal, and tells its sender of a repeat.
    """
    if (holder := await holder_of(store, tasks, key)) is not None:
        return holder
    dead = _newest(await _last_ended(store, Place.DEAD, tasks, key))
    if dead is not None and has_failed(dead.reason):
        return dead.id
    if (holder := await holder_of(store, tasks, key)) is not None:  # It was requeued between the first two reads.
        return holder
    if (ended := _newest([dead, *await _last_ended(store, Place.ARCHIVE, tasks, key)])) is not None:
        return ended.id
    why = (
        "is not in the store; check the key and the task's name. "
        "A job has its key until its end if you enqueue it with Dedupe(key, until=Until.DONE)"
    )
    raise NotWaitingError(f"{key!r} of task {tasks[0]!r}", name, why)


async def holder_of(store: JobStore, tasks: Sequence[str], key: str) -> str | None:
    """Return the id of the job that has a dedupe key, under one of the names of its task."""
    for task in tasks:
        if (job_id := await store.key_holder(task, key)) is not None:
            return job_id
    return None


async def _last_ended(store: JobStore, place: Place, tasks: Sequence[str], key: str) -> list[JobRecord]:
    """A store that was written before this field of the filter would return the job of another key."""
    pages = [await store.page(place, JobFilter(task=task, dedupe_key=key), None, 1) for task in tasks]
    return [job for page in pages for job in page.rows if job.dedupe_key == key]


def _newest(jobs: Sequence[JobRecord | None]) -> JobRecord | None:
    return max(filter(None, jobs), key=lambda job: (job.finished_at or job.created_at, job.id), default=None)


def _joining(store: JobStore, call: str) -> JoiningJobStore:
    if not implements(store, JoiningJobStore):
        advice = "Use task.find(key), and jobs.signal_in() with its id"
        raise CapabilityError(f"the {store.name} job store", "reads in transactions of the caller", call, advice)
    return store

"""The history of one job or message, as far as the sources know it."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Awaitable, Callable, Iterator
from contextlib import suppress
from datetime import UTC, datetime, timedelta
from functools import partial

import msgspec

from acemq._util.inspection import implements
from acemq.core import headers as h
from acemq.core.clock import Duration, check_duration
from acemq.core.connection import Connection
from acemq.core.topology import dead_letter_queue_of, parked_queue_of
from acemq.errors import ConfigurationError, JobRefusedError
from acemq.jobs import JobRecord, Jobs, JobState, JobView
from acemq.jobs.jobs import opened_store, tasks_of
from acemq.jobs.stores.rules import ATTEMPTS_KEPT, storable
from acemq.jobs.tracking import tracked_job_id
from acemq.mq import AceMQ
from acemq.ops.attention.broker import step_for
from acemq.ops.attention.entries import NextStep
from acemq.ops.broker_survey import BrokerSurvey, survey_broker
from acemq.ops.dead_letters import MAX_MESSAGES, DeadLetter, peek
from acemq.ops.facts import awaited
from acemq.ops.sources import SOURCE_LIMIT, NamedOutbox, SourceName, Sources, SourceStatus, read_each, read_outboxes
from acemq.ops.wording import counted
from acemq.patterns.control.messages import plain
from acemq.patterns.replay.copies import replayed_at
from acemq.stores import OutboxFinding, OutboxRecord
from acemq.stores.outbox import describe_target

MAX_ID_CHARACTERS = 1_000
NO_RECORD_TEXT = "A message that waits in a queue, is being handled or was handled leaves no record."
_SHARE_FOR_PROCESSES = 0.4
"""Share of the broker's time in which processes may answer. The rest is for the dead-letter queues."""
_SHARE_FOR_SURVEY = 0.7
_SHARE_FOR_JOB = 0.6
"""Share of the broker's time after which dead-letter queues are searched, although the id may be that of a job."""


class Event(msgspec.Struct, frozen=True):
    """Something that has happened to a job or a message, or its present state."""

    at: datetime | None
    """`None`: the present state, or an event whose time is not recorded."""
    kind: str
    where: str
    """A queue, a job or an outbox."""
    detail: str = ""
    by: str | None = None
    attempt: int | None = None


class Trace(msgspec.Struct, frozen=True, kw_only=True):
    """The part of an id's history that one source knows."""

    source: SourceName
    looked: tuple[str, ...]
    """The places that were searched."""
    events: tuple[Event, ...] = ()
    gaps: tuple[str, ...] = ()
    """Notes on the parts of the history that cannot be known."""
    next_steps: tuple[NextStep, ...] = ()


class Explanation(msgspec.Struct, frozen=True):
    id: str
    events: tuple[Event, ...]
    """Events of all sources, oldest first; those without a time come last. An id that was not found has none."""
    gaps: tuple[str, ...]
    traces: tuple[Trace, ...]
    sources: tuple[SourceStatus, ...]


async def explain(sources: Sources, id: str, *, within: Duration = SOURCE_LIMIT) -> Explanation:
    """Look for a whole id in each source, for at most `within`.

    Unless a job has this id, the first 1,000 messages of each dead-letter and parked queue are fetched and requeued.
    """
    if not id.strip() or len(id) > MAX_ID_CHARACTERS or storable(id) != id:
        raise ConfigurationError(f"the id must be a text of 1 to {MAX_ID_CHARACTERS:,} characters; give a whole id")
    within = check_duration("within", within)
    began = time.monotonic()
    is_job = False
    has_tried_job = asyncio.Event()

    async def in_jobs(jobs: Jobs) -> Trace:
        nonlocal is_job
        try:
            await (await opened_store(jobs)).check()
            job = await _job(jobs, id)
            is_job = job is not None
        finally:
            has_tried_job.set()
        return await _trace_of_jobs(jobs, [job] if job else await _tracked(jobs, id))

    async def in_broker(connect: Callable[[], Awaitable[AceMQ]]) -> Trace:
        mq = await connect()
        left = within - timedelta(seconds=time.monotonic() - began)
        survey = await survey_broker(mq, sources, wait=left * _SHARE_FOR_PROCESSES, within=left * _SHARE_FOR_SURVEY)
        # The broker may count each fetch as a delivery, so none is made in vain.
        if sources.jobs is not None:
            with suppress(TimeoutError):
                async with asyncio.timeout(began + within.total_seconds() * _SHARE_FOR_JOB - time.monotonic()):
                    await has_tried_job.wait()
        return Trace(source="broker", looked=()) if is_job else await _trace_in_broker(mq, survey, id)

    readers: dict[SourceName, Callable[[], Awaitable[Trace]]] = {}
    if sources.broker is not None:
        readers["broker"] = partial(in_broker, sources.broker)
    if sources.jobs is not None:
        readers["job store"] = partial(in_jobs, sources.jobs)
    outboxes, others = await asyncio.gather(
        read_outboxes(sources, partial(_trace_in_outbox, id=id), within), read_each(sources, readers, within)
    )
    readings = [*(reading for _, reading in outboxes), *others]
    traces = tuple(each.value for each in readings if each.value is not None)
    statuses = tuple(dict.fromkeys(each.status for each in readings))
    events = sorted((event for each in traces for event in each.events), key=_order)
    gaps = (
        *(f"The {each.name} has not answered: {each.detail}" for each in statuses if each.state == "no answer"),
        *(gap for each in traces for gap in each.gaps if each.events or not is_job),
        *(() if is_job else (NO_RECORD_TEXT,)),
    )
    return Explanation(id, tuple(events), tuple(dict.fromkeys(gaps)), traces, statuses)


def _order(event: Event) -> datetime:
    return event.at or datetime.max.replace(tzinfo=UTC)


# Jobs


async def _job(jobs: Jobs, id: str) -> JobRecord | None:
    try:
        return await jobs.get(id)
    except JobRefusedError:  # no job has an id of this form
        return None


async def _tracked(jobs: Jobs, message_id: str) -> list[JobRecord]:
    """Return the jobs that tasks of this program or of a worker have made of a message."""
    tasks = set(tasks_of(jobs)).union(*(worker.tasks for worker in await jobs.workers.all()))
    return [job for task in sorted(tasks) if (job := await jobs.get(tracked_job_id(task, message_id)))]


async def _trace_of_jobs(jobs: Jobs, found: list[JobRecord]) -> Trace:
    events: list[Event] = []
    gaps = (
        []
        if found
        else ["Ended jobs are deleted after a time. A tracked message needs its task in the app or a worker."]
    )
    for job in found:
        where = f"job {job.id}"
        history = await jobs.read.explain(job.id)
        events += [Event(each.at, each.kind, where, each.detail, each.by, each.attempt) for each in history]
        group = "" if job.group is None else f", group {job.group!r}"
        events.append(Event(None, "now", where, f"{_state_of(job)}; task {job.task} in queue {job.queue}{group}"))
        for wait in await jobs.read.waits(job.id):
            until = "without a timeout" if wait.until is None else f"until {_time(wait.until)}"
            events.append(Event(None, "waits", where, f"for {awaited(wait)}, since {_time(wait.since)}, {until}"))
        if saga := await jobs.read.saga(job.id):
            events.append(Event(None, "saga", where, f"half done: {saga}" if saga.is_half_done else str(saga)))
        if len(await jobs.read.attempts(job.id)) >= ATTEMPTS_KEPT:
            gaps.append(f"Only the newest {ATTEMPTS_KEPT} runs of a job are kept.")
    steps = tuple(NextStep("jobs show", (job.id,)) for job in found)
    return Trace(
        source="job store",
        looked=("jobs and tracked messages",),
        events=tuple(events),
        gaps=tuple(gaps),
        next_steps=steps,
    )


def _time(at: datetime) -> str:
    return at.isoformat(timespec="seconds")


def _state_of(job: JobRecord) -> str:
    if job.state is JobState.DEAD:
        return f"dead: {job.reason}"
    until = "" if job.until is None or job.view is JobView.SUSPENDED else f" until {_time(job.until)}"
    progress = f", {job.progress} %" if job.state is JobState.RUNNING and job.progress is not None else ""
    return f"{job.view or job.outcome or job.state}{until}{progress}"


# The outbox


async def _trace_in_outbox(outbox: NamedOutbox, id: str) -> Trace:
    store = outbox.store
    await store.check()
    if not implements(store, OutboxFinding):
        return Trace(source="outbox", looked=(), gaps=(f"Outbox {outbox.name} cannot look for an id.",))
    looked = (f"outbox {outbox.name}",)
    if (found := await store.find(id)) is None:
        return Trace(source="outbox", looked=looked, gaps=("An outbox deletes a published record after a time.",))
    record, ended_at = found
    is_retired = ended_at is None and record.attempts >= store.max_attempts
    steps = (NextStep("outbox release", (id,), outbox.options),) if is_retired else ()
    events = tuple(_events_of_record(record, ended_at, looked[0], is_retired=is_retired))
    return Trace(source="outbox", looked=looked, events=events, next_steps=steps)


def _events_of_record(
    record: OutboxRecord, ended_at: datetime | None, where: str, *, is_retired: bool
) -> Iterator[Event]:
    yield Event(record.created_at, "written", where, f"for {describe_target(record.exchange, record.routing_key)}")
    error = record.last_error or ""
    failures = counted(record.attempts, "failed attempt")
    if ended_at is None:
        behind = f" or for an earlier record with key {record.key!r}" if record.key and not record.attempts else ""
        state = "retired" if is_retired else f"waits for a relay{behind}"
        yield Event(None, "now", where, f"{state}, after {failures}: {error}" if record.attempts else state)
    elif error.startswith("discarded: "):
        yield Event(ended_at, "discarded", where, error.removeprefix("discarded: "))
    else:
        yield Event(ended_at, "published", where, f"after {failures}" if record.attempts else "")


# The broker


async def _trace_in_broker(mq: Connection, survey: BrokerSurvey, id: str) -> Trace:
    events = list[Event]()
    steps = list[NextStep]()
    gaps = list(survey.notes)
    if survey.unread:
        gaps.append(f"The dead letters of these queues were not read: {', '.join(survey.unread)}.")
    for halt in survey.processes.halts:
        if halt.message_id == plain(id):
            where = f"{halt.name}, partition {halt.partition}"
            events.append(Event(halt.since, "halted", where, halt.error, attempt=halt.attempts))
            steps.append(step_for(halt))
    depths = {
        source: count
        for each in survey.queues
        for source, count in ((dead_letter_queue_of(each.queue), each.dead), (parked_queue_of(each.queue), each.parked))
        if count is not None
    }
    filled = [source for source, count in depths.items() if count]
    # Each ends by itself, also after the failure of another, and so requeues what it has fetched.
    peeked = await asyncio.gather(*(peek(mq, each, limit=MAX_MESSAGES) for each in filled), return_exceptions=True)
    for source, messages in zip(filled, peeked, strict=True):
        if isinstance(messages, BaseException):
            raise messages
        if matching := [message for message in messages if message.id == id]:
            events += [event for message in matching for event in _events_of_message(message, source)]
            steps.append(NextStep("dlq show", (source, id)))
            gaps.append("Headers keep only the last failure and the last replay of a message.")
        if depths[source] > len(messages):
            gaps.append(f"Only the first {len(messages):,} of {depths[source]:,} messages of {source} are searched.")
    answers = len(survey.processes.answers)
    noun = "process" if answers == 1 else "processes"
    halts = [f"halted partitions of {answers:,} {noun}"] if answers else []
    return Trace(
        source="broker",
        looked=(*halts, *depths),
        events=tuple(events),
        gaps=tuple(dict.fromkeys(gaps)),
        next_steps=tuple(steps),
    )


def _events_of_message(message: DeadLetter, source: str) -> Iterator[Event]:
    queue = message.failed_queue or source.rpartition(".")[0]
    if message.first_seen is not None:
        yield Event(message.first_seen, "first seen", queue, f"type {message.type}" if message.type else "")
    if message.replays:
        origin = h.text(message.headers.get(h.REPLAYED_FROM)) or source
        yield Event(replayed_at(message.headers), "replayed", origin, f"replay {message.replays:,}")
    error = message.error if (message.error_type or "") in message.error else f"{message.error_type}: {message.error}"
    yield Event(message.failed_at, "failed", queue, error, message.failed_by, message.attempt)
    yield Event(None, "now", source, f"at place {message.place:,}")

"""Dead letters: the faults of jobs and messages, the rows of one fault, and one message."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Mapping
from contextlib import nullcontext

from starlette.exceptions import HTTPException
from starlette.responses import Response

from acemq.core.topology import dead_letter_queue_of, parked_queue_of
from acemq.deck.fields import FILTER_FIELDS
from acemq.deck.visit import PAGE_ROWS, Visit
from acemq.jobs.values import Fault, Place
from acemq.ops import dead_letters
from acemq.ops.bulk_messages import MessageSelection
from acemq.ops.dead_letters import DeadLetter, MessageFault, faults_of
from acemq.ops.facts import format_body, message_facts
from acemq.ops.sources import SOURCE_LIMIT, SourceName, extra_seconds_of, read_each

MESSAGES_FETCHED = 200
JOBS_GROUPED = 5_000
CAUSE_FIELDS = ("how", "error-type")
"""Those of `ops.filters` that make a fault of messages. An empty one matches a message that lacks it."""


async def show(visit: Visit) -> Response:
    if visit.fields.only("fault", "reason"):
        async with asyncio.timeout(SOURCE_LIMIT.total_seconds()):
            return await _show_job_fault(visit)
    if source := visit.fields.text("source"):
        return await _show_source(visit, source)
    return await _show_faults(visit)


async def _show_faults(visit: Visit) -> Response:
    if not (visit.has("broker") or visit.has("job store")):
        raise HTTPException(404, "This Deck has no broker and no job store, which this address needs.")
    of_jobs, of_messages, depths = list[Fault](), list[MessageFault](), dict[str, int]()
    notes: list[str] = []

    async def read_jobs() -> None:
        of_jobs.extend(await visit.jobs.dead.faults(newest=JOBS_GROUPED))

    async def read_broker() -> None:
        # Each ends by itself, also after the failure of another, and so requeues what it has fetched.
        fetched = await asyncio.gather(*(_fetch(visit, each) for each in depths), return_exceptions=True)
        for source, messages in zip(depths, fetched, strict=True):
            if isinstance(messages, BaseException):
                raise messages
            of_messages.extend(faults_of(source, messages))

    async def read(name: SourceName, reader: Callable[[], Awaitable[None]]) -> list[str]:
        if not visit.has(name):
            return []
        if name == "broker":
            found = await visit.snapshot()
            if silence := found.silence_of(name):
                return [each.detail for each in silence]
            notes.extend(found.overview.broker.notes if found.overview.broker else ())
            for queue, each in found.broker_queues.items():
                counts = {dead_letter_queue_of(queue): each.dead, parked_queue_of(queue): each.parked}
                depths.update({source: count for source, count in counts.items() if count})
        async with visit.readings.turn("fetch") if name == "broker" and depths else nullcontext():
            (reading,) = await read_each(visit.sources, {name: reader}, SOURCE_LIMIT)
        return [f"{name}: {reading.status.detail}"] if reading.status.state == "no answer" else []

    silent = await asyncio.gather(read("broker", read_broker), read("job store", read_jobs))
    dead_jobs = sum(each.count for each in of_jobs)
    return visit.page(
        "dead.html",
        faults=visit.window([*of_messages, *of_jobs]),
        dead_jobs=dead_jobs,
        depths=depths,
        notes=notes,
        silent=[text for each in silent for text in each],
        fetched=MESSAGES_FETCHED,
        grouped=JOBS_GROUPED if dead_jobs >= JOBS_GROUPED else None,
    )


async def _show_job_fault(visit: Visit) -> Response:
    jobs, match = visit.jobs, visit.fields.job_filter()
    page = await jobs.dead.page(match, visit.fields.cursor(), PAGE_ROWS)
    count = await jobs.read.count(Place.DEAD, match)
    return visit.page("job_fault.html", page=page, count=count, match=match, filter=visit.fields.only(*FILTER_FIELDS))


async def _show_source(visit: Visit, source: str) -> Response:
    async with visit.readings.turn("fetch"), asyncio.timeout(await _fetch_seconds(visit)):
        messages = await _fetch(visit, source)
    cause = cause_of(visit.fields.given)
    matching = [each for each in messages if _has_cause(cause, each)]
    return visit.page(
        "message_fault.html",
        source=source,
        cause=cause,
        faults=faults_of(source, matching),
        messages=visit.window(matching),
        fetched=MESSAGES_FETCHED,
        is_cut=len(messages) == MESSAGES_FETCHED,
    )


async def show_message(visit: Visit, source: str, id: str) -> Response:
    _check_fetch(visit, source)
    async with visit.readings.turn("fetch"), asyncio.timeout(await _fetch_seconds(visit)):
        message = await dead_letters.find(await visit.mq(), source, id)
    body = format_body(message.body) if visit.operator.may("operate") else None
    return visit.page("message.html", source=source, message=message, facts=message_facts(message), body=body)


async def _fetch_seconds(visit: Visit) -> float:
    async with asyncio.timeout(SOURCE_LIMIT.total_seconds()):
        return SOURCE_LIMIT.total_seconds() + extra_seconds_of(await visit.mq())


def cause_of(fields: Mapping[str, str]) -> dict[str, str]:
    return {name: fields[name] for name in CAUSE_FIELDS if name in fields}


def _has_cause(cause: Mapping[str, str], message: DeadLetter) -> bool:
    return cause.items() <= {"how": message.how or "", "error-type": message.error_type or ""}.items()


async def _fetch(visit: Visit, source: str) -> list[DeadLetter]:
    """Callers take turns: a message that one has fetched is hidden from the other. That wait is not the broker's."""
    _check_fetch(visit, source)
    return await dead_letters.peek(await visit.mq(), source, limit=MESSAGES_FETCHED)


def _check_fetch(visit: Visit, source: str) -> None:
    MessageSelection(source)  # refuses a queue of live messages
    if visit.is_refresh:
        raise HTTPException(400, "Messages are fetched only when an operator opens the view.")

"""What is known of a broker: the processes that answer, and the depths of all queues that anything names."""

from __future__ import annotations

import asyncio
from collections.abc import Iterable
from datetime import datetime, timedelta

import msgspec

from acemq.core.connection import Connection, runtime_of
from acemq.core.transport import TransportError
from acemq.errors import AcemqError, AuthenticationError, ConfigurationError, ConnectionFailedError
from acemq.ops.control import ANSWER_WAIT, Processes, read_processes
from acemq.ops.queues import MAX_QUEUES, consumed_queues
from acemq.ops.sources import Sources, reason_of

_LOCKED = 405
"""RabbitMQ's code for a queue that is private to another connection."""


class BrokerQueue(msgspec.Struct, frozen=True):
    """Numbers of one queue, at most 5 s old. `None`: the broker does not count, or the queue does not exist."""

    queue: str
    ready: int | None
    dead: int | None
    parked: int | None
    consumers: int | None
    held: int | None = None
    """Unacknowledged messages."""
    drains_in: timedelta | None = None
    """When the ready messages will be gone, at the pace between two counts. `None`: not counted twice, or never."""


class BrokerSurvey(msgspec.Struct, frozen=True):
    at: datetime
    processes: Processes
    queues: tuple[BrokerQueue, ...]
    notes: tuple[str, ...]
    """What the survey has left out."""
    unread: tuple[str, ...] = ()
    """Queues that were not counted: the time was over, the broker refused, or they were too many."""


async def survey_broker(mq: Connection, sources: Sources, *, wait: timedelta) -> BrokerSurvey:
    """`wait`: the time that processes have to answer, if that is less than 2 s."""
    notes: list[str] = []
    longest = sources.answer_wait or ANSWER_WAIT

    async def ask_processes() -> Processes:
        try:
            processes = await read_processes(mq, wait=min(max(wait, timedelta.resolution), longest))
        except AcemqError as error:  # for example a user who may declare no queue
            if isinstance(error, ConnectionFailedError) and not isinstance(error, AuthenticationError):
                raise
            notes.append(f"Processes cannot be asked, so halts and pauses are unknown: {reason_of(error)}")
            return Processes()
        if not processes.answers:
            notes.append("No process has answered, so halts and pauses are unknown; see control=.")
        return processes

    named = list(dict.fromkeys((*consumed_queues(sources.topology), *sources.queues)))
    asking = asyncio.create_task(ask_processes())
    try:
        queues = await _count(mq, named[:MAX_QUEUES])
        processes = await asking
    finally:
        asking.cancel()
        await asyncio.gather(asking, return_exceptions=True)
    if missing := [name for name in named[:MAX_QUEUES] if name not in queues]:
        notes.append(f"These queues are missing, or closed to this user: {', '.join(missing)}.")
    names = list(dict.fromkeys((*named, *processes.queues)))
    queues |= await _count(mq, names[len(named) : MAX_QUEUES])
    if len(names) > MAX_QUEUES:
        notes.append(f"Only the first {MAX_QUEUES} of {len(names):,} queues are checked.")
    if not names:
        notes.append("No queue of the broker is known, as no app, topology or process names one.")
    return BrokerSurvey(runtime_of(mq).clock.now(), processes, tuple(queues.values()), tuple(notes))


async def _count(mq: Connection, names: Iterable[str]) -> dict[str, BrokerQueue]:
    found: dict[str, BrokerQueue] = {}
    for name in names:
        try:
            stats = await mq.stats(name)
        except (ConfigurationError, AuthenticationError):  # it is missing, or private to another connection
            continue
        except TransportError as error:
            if error.code != _LOCKED:
                raise
            continue
        ready, dead, parked = (None if each is None else each.ready for each in (stats.depth, stats.dead, stats.parked))
        found[name] = BrokerQueue(name, ready, dead, parked, None if stats.depth is None else stats.depth.consumers)
    return found

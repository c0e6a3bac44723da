"""The one reader of a queue's messages, and the count of those that a look or an act has not seen.

A look holds what it has fetched until it ends. So a queue that seems drained may only be held by another process.
"""

import inspect
from collections.abc import Awaitable, Callable, Generator
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from datetime import timedelta

import msgspec

from acemq.core.message import Message
from acemq.engine.connection import Connection, runtime_of
from acemq.errors import AcemqError, ConnectionFailedError, ReplayError, TopologyError
from acemq.ops.messages.filters import failed_before
from acemq.ops.messages.queues import queues_named
from acemq.patterns.replay import DEAD_LETTER_SUFFIXES, MAX_SEARCHED_MESSAGES, Replay, ReplayResult, ReplayStopReason
from acemq.patterns.replay.run import ReplayRun
from acemq.patterns.replay.sources import source_depths

HIDDEN = "another process is reading them, or has just removed them"


class Extent(msgspec.Struct, frozen=True):
    """The numbers of messages that a look has read, and has left unread."""

    read: int
    unread: int
    hidden: bool = False
    """Whether there are unread messages although the broker had no more to give."""

    @property
    def total(self) -> int:
        return self.read + self.unread


_listener: ContextVar[Callable[[str, Extent], None] | None] = ContextVar("acemq listener to looks", default=None)


@contextmanager
def reporting_to(listener: Callable[[str, Extent], None]) -> Generator[None]:
    """Tell the listener how far each queue is read, by the looks and acts that begin within the block."""
    token = _listener.set(listener)
    try:
        yield
    finally:
        _listener.reset(token)


def report_progress(so_far: ReplayResult, total: int) -> None:
    if (listener := _listener.get()) is not None:
        listener(so_far.source, Extent(so_far.looked_at, max(total - so_far.looked_at, 0)))


class _Enough(Exception):
    """Ends a run from its filter."""


async def look(
    mq: Connection,
    source: str,
    see: Callable[[int, Message[bytes]], Awaitable[None] | bool | None],
    *,
    most: int = MAX_SEARCHED_MESSAGES,
    within: timedelta | None = None,
    known: int = 0,
) -> Extent:
    """Pass each message and its place to `see`, until that returns true. They are fetched, then requeued.

    It reads 250,000 at most. `known`: see `count`. Raises `TopologyError` if the queue does not exist.
    """
    read = 0

    def refuse(message: Message[bytes]) -> Awaitable[bool] | bool:
        nonlocal read
        read += 1
        answer = see(read, message)
        if inspect.isawaitable(answer):
            return _refuse_after(answer)
        if answer:
            raise _Enough
        return False

    total = await count(mq, source, known)
    is_drained = False
    with suppress(_Enough):
        reader = Replay(mq, source, filters=(refuse,), hold=min(most, MAX_SEARCHED_MESSAGES), deadline=within)
        reader = reader.reporting(lambda so_far: report_progress(so_far, total))
        is_drained = (await run_without_copies(reader, None, dry=True)).stopped is ReplayStopReason.DRAINED
    if is_drained:
        total = await _count_again(mq, source, total, removed=0)
    return Extent(read, max(total - read, 0), hidden=is_drained and total > read)


async def _refuse_after(seeing: Awaitable[None]) -> bool:
    await seeing
    return False


async def run_and_count_missed(
    mq: Connection, source: str, run: Callable[[], Awaitable[ReplayResult]], *, known: int
) -> tuple[ReplayResult, int]:
    """Return the result of a run, and how many messages it has not seen although it ended as drained."""
    is_old = failed_before(runtime_of(mq).clock.now())
    before = await count(mq, source, known)
    ended = await run()
    if ended.stopped is not ReplayStopReason.DRAINED:
        return ended, 0
    removed = 0 if ended.dry else ended.replayed
    total = await _count_again(mq, source, before, removed)
    left = ended.looked_at - removed
    old = list[bool]()
    if total > max(before, ended.looked_at):
        # Either hidden messages are back, or new ones have failed. Those lie behind all that the run has left.
        with suppress(AcemqError):
            await look(mq, source, lambda _, each: old.append(is_old(each)), most=left + 1)
            total = total if sum(old) > left else before
    return ended, max(total - ended.looked_at, 0)


async def count(mq: Connection, source: str, known: int = 0) -> int:
    """Count the messages, also those that a process holds. RabbitMQ omits these, so there it is at least `known`."""
    try:
        total, has_held = await _count(mq, source)
    except TopologyError:
        await queues_to_read(mq, source)  # This raises the error with advice for an operator.
        raise
    return total if has_held else max(total, known)


async def _count_again(mq: Connection, source: str, before: int, removed: int) -> int:
    """Correct the count of a run's start by that of its end."""
    try:
        total, has_held = await _count(mq, source)
    except AcemqError:  # the run itself has succeeded
        return before
    return (min if has_held else max)(before, total + removed)


async def _count(mq: Connection, source: str) -> tuple[int, bool]:
    depths = (await source_depths(mq, source)).values()
    return sum(each.ready + (each.held or 0) for each in depths), all(each.held is not None for each in depths)


async def queues_to_read(mq: Connection, source: str) -> list[str]:
    """Return the queue, or those of all partitions for `ledger.dlq`. Raises `TopologyError` for other names."""
    queues = await queues_named(mq, source)
    # The partitions themselves are not read: a message that is fetched there could be passed by a later one.
    if queues != [source] and not source.endswith(DEAD_LETTER_SUFFIXES):
        raise TopologyError(f"{source!r} is an ordered queue", advice=f"Name {source}.dlq") from None
    return queues


async def run_without_copies(
    reader: Replay, most: int | None, *, dry: bool, slice: timedelta | None = None
) -> ReplayResult:
    """Read as a replay does. Unless the run is `dry`, the messages that pass its filters are deleted."""
    try:
        return await ReplayRun(reader, reader.queue, most, dry, copies=False, slice=slice).go()
    except ReplayError as error:  # The text of this error speaks of copies, which a look does not make.
        raise ConnectionFailedError(error.result.last_error) from error

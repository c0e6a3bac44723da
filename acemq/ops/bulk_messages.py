"""Previews of acts on dead-lettered and parked messages, and these acts. All read as a replay does."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from datetime import datetime
from functools import partial
from typing import TYPE_CHECKING, Literal

import msgspec

from acemq.core.connection import runtime_of
from acemq.core.message import Message
from acemq.errors import ConfigurationError
from acemq.jobs.values import Acted, Actor
from acemq.mq import AceMQ
from acemq.ops import filters
from acemq.ops.audit import audit_act
from acemq.ops.bulk import MAX_EXAMPLES, MAX_ITEMS, UNLIMITED, BulkResult, BulkScope, Pace, Preview, Tally
from acemq.ops.dead_letters import DeadLetter, dead_letter_of, run_without_copies
from acemq.patterns.replay import DEAD_LETTER_SUFFIXES, Replay, ReplayResult, ReplayStopReason, target_of

if TYPE_CHECKING:
    from acemq.jobs import Jobs

MESSAGES_PER_CALL = 100


class MessageSelection(msgspec.Struct, frozen=True):
    """The messages of a bulk act. A wrong filter, or a queue of live messages, raises `ConfigurationError`."""

    source: str
    where: tuple[str, ...] = ()
    """Filters as `filters.parse` reads them. A message must pass all of them."""
    ids: frozenset[str] = frozenset()
    """Ticked rows. Empty: any id."""

    def __post_init__(self) -> None:
        if not self.source.endswith(DEAD_LETTER_SUFFIXES):
            raise ConfigurationError(
                f"{self.source!r} does not end in {', '.join(DEAD_LETTER_SUFFIXES)}, so its messages may still be "
                "needed; `acemq dlq ls` lists the queues of failed messages"
            )
        for text in self.where:
            filters.parse(text)
            if text.partition("~")[1:] == ("~", "") and "=" not in text:  # a shell variable that is not set
                raise ConfigurationError(f"filter {text!r} matches every message; give a text, or leave it out")

    def reader(self, mq: AceMQ, before: datetime) -> Replay:
        reader = mq.replay(self.source).in_batches(MESSAGES_PER_CALL).where(filters.failed_before(before))
        for text in self.where:
            reader = reader.where(filters.parse(text))
        return reader.where(lambda message: message.id in self.ids) if self.ids else reader


async def preview(mq: AceMQ, verb: Literal["purge", "replay"], selection: MessageSelection) -> Preview[DeadLetter]:
    """Count the matches among the first 10,000 messages. They are fetched, then requeued to their places."""
    now, examples, place = runtime_of(mq).clock.now(), list[DeadLetter](), 0

    def count(message: Message[bytes]) -> bool:
        nonlocal place
        place += 1
        return True

    def keep(message: Message[bytes]) -> bool:
        if len(examples) < MAX_EXAMPLES:
            examples.append(dead_letter_of(place, message))
        return True

    reader = selection.reader(mq, now)
    reader = msgspec.structs.replace(reader, filters=(count, *reader.filters, keep))
    waiting = await reader.pending()
    found = await run_without_copies(reader, MAX_ITEMS, dry=True)
    more = found.stopped is not ReplayStopReason.DRAINED and found.looked_at < waiting
    return Preview(verb=verb, scope=BulkScope(most=found.replayed, before=now), examples=examples, more=more)


async def purge(
    mq: AceMQ,
    selection: MessageSelection,
    scope: BulkScope,
    *,
    by: Actor,
    pace: Pace = UNLIMITED,
    jobs: Jobs | None = None,
) -> BulkResult:
    """Acknowledge the messages, which deletes them. The others keep their places. `jobs` keep the audit record."""
    tally = Tally(scope.most, pace)
    try:
        await _change(
            selection.reader(mq, scope.before), tally, pace, partial(run_without_copies, most=scope.most, dry=False)
        )
    finally:
        detail = " and ".join(selection.where)
        await audit_act(by, "purge_messages", selection.source, tally.result.acted, detail=detail, jobs=jobs)
    return tally.result


async def replay(
    mq: AceMQ,
    selection: MessageSelection,
    scope: BulkScope,
    *,
    rate: float | None = None,
    by: Actor,
    pace: Pace = UNLIMITED,
    jobs: Jobs | None = None,
) -> BulkResult:
    """Replay the messages into the queues that they failed in, at most `rate` a second."""
    tally, reader = Tally(scope.most, pace), selection.reader(mq, scope.before)
    reader = reader if rate is None else reader.at_rate(rate)
    try:
        await _change(reader, tally, pace, lambda each: each.run(scope.most))
    finally:
        detail = "; ".join((f"into {target_of(selection.source)}", *selection.where))
        await audit_act(by, "replay", selection.source, tally.result.acted, detail=detail, jobs=jobs)
    return tally.result


async def _change(reader: Replay, tally: Tally, pace: Pace, run: Callable[[Replay], Awaitable[ReplayResult]]) -> None:
    chosen = list[str]()

    def note(message: Message[bytes]) -> bool:
        chosen.append(message.id)
        return True

    def report(so_far: ReplayResult) -> None:
        done = tally.result.affected
        sure = so_far.replayed - so_far.in_doubt  # falls if the broker may not have read acknowledgements
        tally.add(Acted(affected=sure - done, sample=tuple(chosen[done:sure])), in_doubt=so_far.in_doubt)

    reader = reader.where(note).reporting(report, every=1)
    try:
        ended = await run(reader if pace.within is None else reader.until(pace.within))
    finally:  # so that the next overview does not list what is gone
        runtime_of(reader.connection).statistics.depths.forget(reader.queue)
    if ended.stopped is not ReplayStopReason.DEADLINE:
        tally.add(Acted(skipped={"missing_target": min(sum(ended.missing_targets.values()), tally.result.left)}))
        tally.no_more_found()

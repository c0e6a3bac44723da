"""Previews of acts on dead-lettered and parked messages, and these acts. All read as a replay does."""

from collections import Counter
from collections.abc import Awaitable, Callable
from datetime import timedelta
from functools import partial
from typing import Literal

import msgspec
from msgspec.structs import force_setattr

from acemq.core.claims.replay_marks import doubt_of
from acemq.core.message import Message
from acemq.engine.connection import runtime_of
from acemq.errors import ConfigurationError
from acemq.jobs.limits import optional_span
from acemq.jobs.values import Acted, Actor
from acemq.mq import AceMQ
from acemq.ops.base.audit import audit_act
from acemq.ops.base.bulk import MAX_EXAMPLES, MAX_ITEMS, UNLIMITED, BulkResult, BulkScope, Pace, Preview, Tally
from acemq.ops.messages import filters, looks
from acemq.ops.messages.dead_letters import DeadLetter, dead_letter_of
from acemq.ops.messages.looks import run_without_copies
from acemq.ops.messages.references import NamedMessages, fingerprint_of, id_in, reference_to
from acemq.ops.messages.replays import audit_detail
from acemq.patterns.replay import (
    DEAD_LETTER_SUFFIXES,
    MAX_SEARCHED_MESSAGES,
    Replay,
    ReplayResult,
    ReplayStopReason,
    target_of,
)
from acemq.patterns.replay.run import ReplayRun
lazy from acemq.jobs import Jobs

MESSAGES_PER_CALL = 100
SKIP_REASONS = {"not_reached": f"{looks.HIDDEN}, or {MAX_SEARCHED_MESSAGES:,} others lie before them; look again"}


class MessageSelection(msgspec.Struct, frozen=True):
    """The messages of a bulk act. A wrong filter, or a queue of live messages, raises `ConfigurationError`."""

    source: str
    where: tuple[str, ...] = ()
    """Filters as `filters.parse` reads them. A message must pass all of them."""
    ids: tuple[str, ...] = ()
    """The references of the ticked rows, or ids. Empty: any message."""
    older_than: timedelta | None = None
    """Counts from the last failure, or else from the sending. A message whose headers have no time is not selected."""

    def __post_init__(self) -> None:
        force_setattr(self, "older_than", optional_span("--older-than", self.older_than))
        if not self.source.endswith(DEAD_LETTER_SUFFIXES):
            raise ConfigurationError(
                f"{self.source!r} does not end in {', '.join(DEAD_LETTER_SUFFIXES)}, so its messages may still be "
                "needed; `acemq dlq ls` lists the queues of failed messages"
            )
        for text in self.where:
            filters.parse(text)
            if text.partition("~")[1:] == ("~", "") and "=" not in text:  # a shell variable that is not set
                raise ConfigurationError(f"filter {text!r} matches every message; give a text, or leave it out")

    def accepts(self, scope: BulkScope) -> filters.MessageFilter:
        """Return the filter for one pass through the queue."""
        tests = [filters.failed_before(scope.before), *map(filters.parse, self.where)]
        if self.older_than is not None:
            tests += [filters.has_time, filters.failed_before(scope.before - self.older_than)]
        if (covered := scope.covered) is not None:
            tests.append(lambda message: fingerprint_of(message) in covered)
        if self.ids:
            tests.append(NamedMessages(self.ids))
        return lambda message: all(test(message) for test in tests)

    def reader(self, mq: AceMQ, scope: BulkScope, *, force: bool) -> Replay:
        """`force`: whether it also takes the messages whose work may be done or cancelled."""
        return Replay(mq, self.source, force=force).in_batches(MESSAGES_PER_CALL).where(self.accepts(scope))


async def preview(
    mq: AceMQ, verb: Literal["purge", "replay"], selection: MessageSelection, *, known: int = 0
) -> Preview[DeadLetter]:
    """Count the first 10,000 matches. The scope binds the act to them."""
    scope = BulkScope(most=0, before=runtime_of(mq).clock.now())
    accepts = selection.accepts(scope)
    examples = list[DeadLetter]()
    covered = list[str]()
    ticked = list[str]()
    needs_force = Counter[str]()

    def see(place: int, message: Message[bytes]) -> bool:
        if accepts(message):
            covered.append(fingerprint_of(message))
            if selection.ids:
                ticked.append(reference_to(message))
            if verb == "replay" and (doubt := doubt_of(message.wire_headers)) is not None:
                needs_force[doubt.reason] += 1
            if len(examples) < MAX_EXAMPLES:
                examples.append(dead_letter_of(place, message))
        return len(covered) == MAX_ITEMS

    extent = await looks.look(mq, selection.source, see, known=known)
    scope = msgspec.structs.replace(scope, most=len(covered), covered=frozenset(covered))
    hidden = extent.unread if extent.hidden else 0
    return Preview(
        verb=verb,
        scope=scope,
        examples=examples,
        more=extent.unread > 0,
        hidden=hidden,
        ids=tuple(ticked),
        needs_force=needs_force,
    )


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
    delete = partial(run_without_copies, most=scope.most, dry=False, slice=pace.within)
    try:
        await _change(selection.reader(mq, scope, force=True), tally, delete)
    finally:
        age = () if selection.older_than is None else (f"older than {selection.older_than}",)
        detail = " and ".join((*map(filters.for_audit, selection.where), *age))
        acted = msgspec.structs.replace(tally.result.acted, sample=())  # The id of a message may name a person, too.
        await audit_act(by, "purge_messages", selection.source, acted, detail=detail, jobs=jobs)
    return tally.result


async def replay(
    mq: AceMQ,
    selection: MessageSelection,
    scope: BulkScope,
    *,
    rate: float | None = None,
    force: bool = False,
    by: Actor,
    pace: Pace = UNLIMITED,
    jobs: Jobs | None = None,
) -> BulkResult:
    """Replay the messages into the queues that they failed in, at most `rate` a second."""
    tally = Tally(scope.most, pace)
    reader = selection.reader(mq, scope, force=force)
    reader = reader if rate is None else reader.at_rate(rate)
    target = target_of(selection.source)
    try:
        await _change(
            reader, tally, lambda each: ReplayRun(each, target, scope.most, dry=False, slice=pace.within).go()
        )
    finally:
        detail = audit_detail(target, selection.where, force=force)
        await audit_act(by, "replay", selection.source, tally.result.acted, detail=detail, jobs=jobs)
    return tally.result


async def _change(reader: Replay, tally: Tally, run: Callable[[Replay], Awaitable[ReplayResult]]) -> None:
    chosen = list[str]()
    total = await looks.count(reader.connection, reader.queue)

    def note(message: Message[bytes]) -> bool:
        if reader.force or doubt_of(message.wire_headers) is None:
            chosen.append(reference_to(message))
        return True

    def report(so_far: ReplayResult) -> None:
        looks.report_progress(so_far, total)
        done = tally.result.affected
        sure = so_far.replayed - so_far.in_doubt  # falls if the broker may not have read acknowledgements
        changed = chosen[done:sure]
        acted = Acted(affected=sure - done, sample=tuple(map(id_in, changed)))
        tally.add(acted, in_doubt=so_far.in_doubt, references=changed)

    reader = reader.where(note, hold=MAX_SEARCHED_MESSAGES).reporting(report, every=1)
    try:
        ended, missed = await looks.run_and_count_missed(
            reader.connection, reader.queue, partial(run, reader), known=tally.result.asked
        )
    finally:  # The next overview must not list messages that are gone.
        runtime_of(reader.connection).statistics.depths.forget(reader.queue)
    if ended.stopped is not ReplayStopReason.DEADLINE:
        tally.add(Acted(skipped={"missing_target": min(sum(ended.missing_targets.values()), tally.result.left)}))
        tally.add(Acted(skipped={"needs_force": min(sum(ended.needs_force.values()), tally.result.left)}))
        missed = tally.result.left if ended.stopped is ReplayStopReason.HELD else min(missed, tally.result.left)
        tally.add(Acted(skipped={"not_reached": missed}))
        tally.no_more_found()

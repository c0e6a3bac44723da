"""The part of a history that the records of an outbox tell.

No index has the ids in the headers, because a healthy message must not pay for one. So the search reads the table in
windows, and keeps what it has found when its time is over. The effects of a message were written after it, and mostly
soon. So the search goes forward from the record of an id. For any other text, it goes back from the newest record.
"""

import asyncio
from collections.abc import AsyncIterator, Awaitable, Collection, Iterable, Iterator, Sequence
from datetime import datetime, timedelta
from typing import NamedTuple

from msgspec.structs import replace

from acemq._util.inspection import implements
from acemq._util.urls import without_secrets
from acemq.core import headers as h
from acemq.core.envelope import correlation_id_in, to_millis
from acemq.errors import AcemqError
from acemq.jobs import Jobs
from acemq.jobs.stores.rules import PAGE_LIMIT
from acemq.jobs.values import AuditRecord
from acemq.ops.attention.entries import NextStep
from acemq.ops.base.audit import CORRECTION
from acemq.ops.base.sources import NamedOutbox, reason_of
from acemq.ops.base.wording import counted, without_code
from acemq.ops.explain.history import (
    CLOCK_MARGIN,
    DELETED_RECORDS_TEXT,
    MAX_MATCHES,
    OPTIONAL_SHARE,
    Event,
    SourceResult,
)
from acemq.ops.explain.message_rows import MessageRow
from acemq.ops.explain.parts import DISCARDED_REPEAT, PartOutcome
from acemq.ops.messages.dead_letters import MAX_MESSAGES
from acemq.stores import OutboxRecord
from acemq.stores.outbox import (
    ALL_ATTEMPTS,
    DISCARDED,
    LINKING_HEADERS,
    OutboxKeeper,
    OutboxTable,
    PlacedRecord,
    describe_target,
    is_unconfirmed,
)

WINDOW_RECORDS = 50_000
MAX_RECORDS = 200
"""Most records of one tree. Of a key, only `MAX_MATCHES` are followed."""


async def result_of_record(outbox: NamedOutbox, id: str) -> SourceResult:
    """Return the history of the record with this id."""
    store = outbox.store
    await store.check()
    looked = (f"outbox {outbox.name}",)
    if (found := await store.find(id)) is None:
        return SourceResult(source="outbox", looked=looked, gaps=(DELETED_RECORDS_TEXT,))
    return replace(result_of_records(outbox, [found]), looked=looked)


def result_of_records(outbox: NamedOutbox, found: Sequence[tuple[OutboxRecord, datetime | None]]) -> SourceResult:
    """Return the history of several records.

    `found`: records, each with the time at which it was published or discarded.
    """
    where = f"outbox {outbox.name}"
    events = list[Event]()
    rows = list[MessageRow]()
    for record, ended_at in found:
        is_retired = ended_at is None and record.attempts >= outbox.store.max_attempts
        for event in _events_of_record(record, ended_at, where, is_retired=is_retired):
            events.append(replace(event, message=record.id))
        rows.append(_row_of(record, _outcome_of(record, ended_at, outbox, is_retired=is_retired)))
    steps = tuple(each.outcome.next_step for each in rows if each.outcome.next_step is not None)
    return SourceResult(source="outbox", looked=(), events=tuple(events), next_steps=steps, rows=tuple(rows))


def message_id_of(record: OutboxRecord) -> str:
    return h.text(record.headers.get(h.ID)) or record.id


def _row_of(record: OutboxRecord, outcome: PartOutcome) -> MessageRow:
    id = message_id_of(record)
    return MessageRow(
        source="outbox",
        id=id,
        exchange=record.exchange,
        queue=record.routing_key,
        headers=record.headers,
        body=record.body,
        content_type=record.content_type,
        key=record.key if id == record.id else None,  # The key of a hop is acemq's own.
        written_at=record.created_at if record.due_at is None else None,
        outcome=outcome,
    )


def _outcome_of(
    record: OutboxRecord, ended_at: datetime | None, outbox: NamedOutbox, *, is_retired: bool
) -> PartOutcome:
    where = f"outbox {outbox.name}"
    error = without_code(without_secrets(record.last_error or ""))
    if ended_at is not None and error.startswith(DISCARDED):
        # The reason of the discard has replaced the mark of a repeat, so only its attempts still tell.
        state = DISCARDED_REPEAT if record.attempts == ALL_ATTEMPTS else "discarded"
        return PartOutcome(state, "dropped", f"Discarded from {where}", ended_at, error.removeprefix(DISCARDED))
    if ended_at is not None:
        return PartOutcome("published", "unknown", f"Published from {where}", ended_at)
    if is_retired:
        step = NextStep("outbox retired", (record.id,), outbox.options)
        return PartOutcome("retired", "stopped", f"Retired in {where}", record.created_at, error=error, next_step=step)
    if record.due_at is not None:
        return PartOutcome(
            "delayed", "under way", f"Waiting in {where}", record.due_at, "it stays in the outbox until then"
        )
    note = "the broker has not confirmed it" if is_unconfirmed(record) else f"it {_wait_of(record)}"
    return PartOutcome("in outbox", "under way", f"Waiting in {where}", record.created_at, note, error)


def _wait_of(record: OutboxRecord) -> str:
    if record.attempts:
        return f"waits for a relay, after {counted(record.attempts, 'failed attempt')}"
    return "waits for a relay" + (" or for an earlier record of its key" if record.key else "")


def _events_of_record(
    record: OutboxRecord, ended_at: datetime | None, where: str, *, is_retired: bool
) -> Iterator[Event]:
    yield Event(record.created_at, "written", where, f"for {describe_target(record.exchange, record.routing_key)}")
    error = record.last_error or ""
    if ended_at is None and is_unconfirmed(record):
        yield Event(None, "now", where, error, quoted_error=error)
    elif is_retired:
        yield Event(None, "now", where, f"retired: {error}", quoted_error=error)
    elif ended_at is None and record.attempts:
        yield Event(None, "now", where, f"{_wait_of(record)}: {error}", quoted_error=error)
    elif ended_at is None:
        yield Event(None, "now", where, _wait_of(record))
    elif error.startswith(DISCARDED):
        yield Event(ended_at, "discarded", where, error.removeprefix(DISCARDED))
    else:
        failures = counted(record.attempts, "failed attempt")
        yield Event(ended_at, "published", where, f"after {failures}" if record.attempts else "")


# The search from record to record


class OutboxSearch:
    """The records that have the text as their key, or name it or one of their ids as id, cause or correlation."""

    def __init__(self, outbox: NamedOutbox, text: str, within: timedelta) -> None:
        self._outbox = outbox
        self._text = text
        self._seconds = within.total_seconds()
        self._found: dict[str, PlacedRecord] = {}
        self._of_key = 0
        self._unsearched: list[str] = []
        self._gaps: list[str] = []
        self._other_ids: set[str] = set()
        """The ids of messages that were found in other outboxes."""
        self._retired_before: dict[str, str] = {}
        """For the id of a waiting message, the retired record that holds up its key."""

    @property
    def keep(self) -> timedelta | None:
        """The time after which the store deletes a published record, if it does."""
        return getattr(self._outbox.store, "keep", None)

    @property
    def result(self) -> SourceResult:
        """The record whose id is the text is left out, because `result_of_record` has it."""
        found = sorted(self._found.values(), key=lambda each: each.position)
        others = [(each.record, each.ended_at) for each in found if each.record.id != self._text]
        result = result_of_records(self._outbox, others)
        return replace(result, unsearched=tuple(self._unsearched), gaps=tuple(self._gaps))

    async def run(self) -> None:
        """The search for the text has the time limit, and that for the effects of its records has it once more."""
        store = self._outbox.store
        try:
            if implements(store, OutboxTable):
                await self._find_text(store)
                await self._find_effects(store)
            else:
                async with asyncio.timeout(self._seconds):
                    await self._find_related(store)
        except Exception as error:  # This includes the errors of drivers, which an outbox does not translate.
            missed = f"Outbox {self._outbox.name} was not searched for keys and correlation ids"
            self._unsearched.append(f"{missed}: {reason_of(error, self._seconds)}")

    async def follow(self, ids: Collection[str]) -> None:
        """Add the effects of messages of other outboxes."""
        store = self._outbox.store
        new = set(ids) - self._ids()
        if not new or self._unsearched or not implements(store, OutboxTable):
            return
        self._other_ids |= new
        count = len(self._found)

        async def read() -> None:
            async for window in _backward(store, None):
                self._keep(await store.find_linked(new, None, window, MAX_RECORDS + 1))

        try:
            await self._read_effects(read())
            if len(self._found) > count:
                await self._find_effects(store)
        except Exception as error:
            reason = reason_of(error, self._seconds)
            self._unsearched.append(f"Outbox {self._outbox.name} was not searched for all effects: {reason}")

    async def catch_up(self) -> None:
        """Add the records that were committed since the search. A claim that was read meanwhile may have such ones."""
        store = self._outbox.store
        if self._unsearched or not implements(store, OutboxTable):
            return
        try:
            async with asyncio.timeout(self._seconds):
                if (newest := await store.position_before(None)) is not None:
                    first = min((each.position for each in self._found.values()), default=0)
                    await self._follow_in(store, range(max(first, newest - WINDOW_RECORDS + 1), newest + 1))
        except Exception as error:
            reason = reason_of(error, self._seconds)
            self._unsearched.append(f"The newest records of outbox {self._outbox.name} may be missing: {reason}")

    async def find_retired(self) -> None:
        """Find the retired records behind which the found ones wait."""
        pending = (each.record for each in self._found.values() if each.ended_at is None)
        waiting = [each for each in pending if each.key is not None]
        if not waiting:
            return
        try:
            async with asyncio.timeout(self._seconds):
                retired = await self._outbox.store.retired(MAX_MESSAGES)
        except Exception as error:
            reason = reason_of(error, self._seconds)
            self._unsearched.append(f"The retired records of outbox {self._outbox.name} were not read: {reason}")
            return
        oldest = {each.key: each for each in reversed(retired)}
        for record in waiting:
            if (first := oldest.get(record.key)) is not None and first.created_at <= record.created_at:
                self._retired_before[message_id_of(record)] = first.id

    def with_retired_records(self, result: SourceResult) -> SourceResult:
        """Return a result whose waiting records lead to what `find_retired` has found."""

        def led_on(row: MessageRow) -> MessageRow:
            if row.outcome.state != "in outbox" or (id := self._retired_before.get(row.id)) is None:
                return row
            step = NextStep("outbox retired", (id,), self._outbox.options)
            outcome = replace(row.outcome, note=f"it waits behind the retired record {id}", next_step=step)
            return replace(row, outcome=outcome)

        return replace(result, rows=tuple(map(led_on, result.rows)))

    async def _find_text(self, store: OutboxTable) -> None:
        """Records from before the id's own can only have the same text as their key or correlation id."""
        found = list[PlacedRecord]()

        async def read(windows: AsyncIterator[range]) -> None:
            async for window in windows:
                found.extend(await store.find_linked({self._text}, self._text, window, MAX_RECORDS + 1))
                found[:] = sorted(found, key=self._urgency)[: MAX_RECORDS + 1]

        name = self._outbox.name
        async with asyncio.timeout(self._seconds):
            own = await store.position_of(self._text)
        if own is None:
            if not await _ends_in(self._seconds, read(_backward(store, None))):
                self._unsearched.append(f"The time was over before the older records of outbox {name} were searched.")
        elif not await _ends_in(self._seconds, read(_forward(store, own))):
            self._unsearched.append(f"The time was over before the newer records of outbox {name} were searched.")
        elif not await _ends_in(self._seconds * OPTIONAL_SHARE, read(_backward(store, own))):
            self._gaps.append(f"Older records of outbox {name} may have this id as their key or correlation id.")
        self._keep(found)

    async def _find_effects(self, store: OutboxTable) -> None:
        """Even if the text is their correlation id, an effect may have been given another one."""

        async def read() -> None:
            async for window in _forward(store, min(each.position for each in self._found.values())):
                await self._follow_in(store, window)

        if self._ids() != {self._text}:
            await self._read_effects(read())

    async def _read_effects(self, reading: Awaitable[None]) -> None:
        if not await _ends_in(self._seconds, reading):
            self._unsearched.append(f"The time was over before all effects were found in outbox {self._outbox.name}.")

    async def _follow_in(self, store: OutboxTable, window: range) -> None:
        """Each round finds the effects of the records of the round before."""
        asked = set[str]()
        while (ids := self._ids() - asked) and len(self._found) < MAX_RECORDS:
            asked |= ids
            self._keep(await store.find_linked(ids, None, window, MAX_RECORDS + 1))

    async def _find_related(self, store: OutboxKeeper) -> None:
        """Search a store without positions. It knows no causes, but an effect has the correlation id of its cause."""

        async def related(text: str) -> list[PlacedRecord]:
            found = await store.find_related(text, MAX_RECORDS + 1)
            return [PlacedRecord(to_millis(record.created_at), record, end) for record, end in reversed(found)]

        if (own := await store.find(self._text)) is not None:
            record, ended_at = own
            self._keep([PlacedRecord(to_millis(record.created_at), record, ended_at)])
        self._keep(await related(self._text))
        correlations = {correlation_id_in(each.record.headers) for each in self._found.values()}
        candidates = [each for text in correlations - {self._text} if text for each in await related(text)]
        count = 0
        while count < len(self._found) < MAX_RECORDS:
            count = len(self._found)
            self._keep(candidates)

    def _ids(self) -> set[str]:
        return {self._text, *self._other_ids, *(message_id_of(each.record) for each in self._found.values())}

    def _keep(self, matches: Iterable[PlacedRecord]) -> None:
        """Keep the most urgent records within the limits. A store compares only roughly, so each is checked here."""
        ids = self._ids()
        is_cut = False
        for each in sorted(matches, key=self._urgency):
            record = each.record
            is_linked = record.id in ids or any(h.text(record.headers.get(name)) in ids for name in LINKING_HEADERS)
            if record.id in self._found or not (is_linked or record.key == self._text):
                continue
            self._of_key += not is_linked
            if len(self._found) >= MAX_RECORDS or (not is_linked and self._of_key > MAX_MATCHES):
                is_cut = True
            else:
                self._found[record.id] = each
        if is_cut or len(self._found) >= MAX_RECORDS:
            most = MAX_RECORDS if len(self._found) >= MAX_RECORDS else MAX_MATCHES
            self._unsearched.append(f"Only {most} of the records in outbox {self._outbox.name} were followed.")

    def _urgency(self, each: PlacedRecord) -> tuple[bool, int, int]:
        """The id's own record comes first, then failed ones, pending ones, and the newest."""
        attempts = each.record.attempts if each.ended_at is None else -1
        return each.record.id != self._text, -attempts, -each.position


async def _ends_in(seconds: float, work: Awaitable[None]) -> bool:
    try:
        async with asyncio.timeout(seconds):
            await work
    except TimeoutError:
        return False
    return True


async def _forward(store: OutboxTable, first: int) -> AsyncIterator[range]:
    """Yield the windows from this position on. Each begins at a record, as a purge leaves long gaps."""
    start: int | None = first
    while start is not None:
        yield range(start, start + WINDOW_RECORDS)
        start = await store.position_after(start + WINDOW_RECORDS - 1)


async def _backward(store: OutboxTable, before: int | None) -> AsyncIterator[range]:
    while (last := await store.position_before(before)) is not None:
        before = last - WINDOW_RECORDS + 1
        yield range(before, last + 1)


# Corrections


class FoundCorrections(NamedTuple):
    """Who has corrected a dead letter, according to the audit. Its outbox record keeps the old body."""

    acts: Sequence[AuditRecord] = ()
    """The newest first. The sample of each is the id with which its message has gone on."""
    result: SourceResult = SourceResult(source="job store", looked=())


async def read_corrections(jobs: Jobs, rows: Sequence[MessageRow], within: timedelta) -> FoundCorrections:
    """Read the audit back to the first of these records that was published."""
    published = {each.id: each.outcome.at for each in reversed(rows) if each.is_published and each.outcome.at}
    if not published:
        return FoundCorrections()
    since = min(published.values()) - CLOCK_MARGIN
    acts = list[AuditRecord]()
    unsearched = tuple[str, ...]()
    try:
        async with asyncio.timeout(within.total_seconds()):
            page = await jobs.audit.page(None, PAGE_LIMIT)
            acts += page.rows
            while page.next is not None and page.next.at >= since:
                page = await jobs.audit.page(page.next, PAGE_LIMIT)
                acts += page.rows
    except (AcemqError, TimeoutError) as error:
        unsearched = (f"The audit was not searched for corrections: {reason_of(error, within.total_seconds())}",)

    def is_of_record(act: AuditRecord) -> bool:
        return any(id in published and act.at >= published[id] - CLOCK_MARGIN for id in act.sample)

    acts = [each for each in acts if each.action == CORRECTION and is_of_record(each)]
    events = tuple(Event(each.at, "corrected", each.target, by=each.by, message=each.sample[0]) for each in acts)
    return FoundCorrections(acts, SourceResult(source="job store", looked=(), events=events, unsearched=unsearched))

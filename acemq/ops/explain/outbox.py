"""The part of a history that an outbox knows."""

from collections.abc import Iterator, Sequence
from datetime import datetime

from msgspec.structs import replace

from acemq._util.urls import without_secrets
from acemq.core import headers as h
from acemq.ops.attention.entries import NextStep
from acemq.ops.base.sources import NamedOutbox
from acemq.ops.base.wording import counted, without_code
from acemq.ops.explain.history import DELETED_RECORDS_TEXT, Event, SourceResult
from acemq.ops.explain.message_rows import MessageRow
from acemq.ops.explain.parts import DISCARDED_REPEAT, PartOutcome
from acemq.stores import OutboxRecord
from acemq.stores.outbox import ALL_ATTEMPTS, DISCARDED, describe_target, is_unconfirmed


async def result_of_record(outbox: NamedOutbox, id: str) -> SourceResult:
    """Return the history of the record with this id."""
    store = outbox.store
    await store.check()
    looked = (f"outbox {outbox.name}",)
    if (found := await store.find(id)) is None:
        return SourceResult(source="outbox", looked=looked, gaps=(DELETED_RECORDS_TEXT,))
    return replace(result_of_records(outbox, [found]), looked=looked)


def result_of_records(outbox: NamedOutbox, found: Sequence[tuple[OutboxRecord, datetime | None]]) -> SourceResult:
    """`found`: records, each with the time at which it was published or discarded."""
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

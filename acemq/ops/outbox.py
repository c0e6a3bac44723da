"""Pending and retired records of an outbox: reading, releasing, discarding and cancelling them.

It works on any store that retires records (`OutboxKeeper`). The store decides which records are retired, since it knows
its largest number of attempts.
"""

from collections.abc import Awaitable, Callable, Collection, Mapping, Sequence
from datetime import UTC, datetime, timedelta
from functools import partial

import msgspec

from acemq._util.inspection import implements
from acemq.core import headers as h
from acemq.core.headers import HeaderValue
from acemq.errors import ConfigurationError
from acemq.jobs.values import Acted, Actor
from acemq.ops.base.audit import audit_act
from acemq.ops.base.bulk import MAX_EXAMPLES, UNLIMITED, BulkResult, BulkScope, Pace, Preview, Tally
from acemq.ops.base.wording import counted
from acemq.ops.messages.dead_letters import MAX_MESSAGES, check_limit
from acemq.patterns.outbox.relay import OLD_RECORD_AGE
from acemq.stores import OutboxKeeper, OutboxRecord
from acemq.stores.outbox import OutboxTable, may_be_repeat
lazy from acemq.jobs import Jobs
lazy from acemq.stores.sql import DbOutboxStore

RECORDS_PER_RELEASE = 500


class FailingRecord(msgspec.Struct, frozen=True):
    """Target and last error of a record that a relay tries again."""

    id: str
    target: str
    attempts: int
    error: str


class OutboxSummary(msgspec.Struct, frozen=True):
    """Counts of one outbox, as its store has them now."""

    outbox: str
    pending: int
    """Unpublished records, retired ones included."""
    retired: int
    oldest: timedelta | None
    """Age of the oldest record that is pending and not retired. `None`: no such record."""
    failing: FailingRecord | None = None
    """The oldest record that has failed and is tried again."""
    is_unattended: bool = False
    """A record has been due for over a minute, and no relay is at work."""
    delayed: int = 0
    """Pending records that wait for the end of their delay."""

    @property
    def needs_attention(self) -> bool:
        """True if records are retired or one has waited for over a minute."""
        return self.retired > 0 or (self.oldest is not None and self.oldest > OLD_RECORD_AGE)


class RetiredRecord(msgspec.Struct, frozen=True):
    """One record that has failed. After as many attempts as its store allows, the relay does not try it again."""

    id: str
    type: str
    exchange: str
    routing_key: str
    key: str | None
    """Other records with this key wait behind it."""
    attempts: int
    """A store retires a record by setting this to its limit, so it then does not tell how many were made."""
    written_at: datetime
    error: str
    content_type: str | None
    size: int
    headers: Mapping[str, HeaderValue]
    body: bytes

    @property
    def target(self) -> str:
        """The destination of the record: a queue, or an exchange and its routing key."""
        return f"{self.exchange} on {self.routing_key!r}" if self.exchange else self.routing_key

    @property
    def may_be_repeat(self) -> bool:
        """Whether its send had a known id with another body or due time. It is released only by its own id."""
        return may_be_repeat(self.error)


async def summarize(store: OutboxKeeper) -> OutboxSummary:
    """Return how many records are pending and how many are retired, and why they wait."""
    status = await store.status()
    is_late = status.oldest is not None and status.oldest > OLD_RECORD_AGE
    is_unattended = is_late and await store.is_unattended(OLD_RECORD_AGE)
    failing = None
    for record in await list_failing(store, limit=1):
        failing = FailingRecord(record.id, record.target, record.attempts, record.error)
    return OutboxSummary(
        store.name, status.pending, status.retired, status.oldest, failing, is_unattended, status.delayed
    )


async def list_retired(store: OutboxKeeper, *, limit: int = 20) -> list[RetiredRecord]:
    """Return retired records, the oldest first."""
    return [_retired_record(record) for record in await store.retired(check_limit(limit))]


async def list_failing(store: OutboxKeeper, *, limit: int = 20) -> list[RetiredRecord]:
    """Return records that have failed and are tried again, the oldest first."""
    return [_retired_record(record) for record in await store.failing(check_limit(limit))]


async def count_held_back(store: OutboxKeeper, failed: Sequence[RetiredRecord]) -> int:
    """Return how many other records wait behind these, or 0 if the store cannot count them."""
    if not implements(store, OutboxTable):
        return 0
    keys = [record.key for record in failed if record.key is not None]
    return max(sum([await store.pending_with_key(key) for key in set(keys)]) - len(keys), 0)


async def find(store: OutboxKeeper, id: str, *, completes: bool = False) -> RetiredRecord:
    """Return the retired or failing record with this id, among the oldest 1,000 of each kind.

    With `completes`, a unique beginning of an id is enough.
    """
    return _retired_record(_matching(await _failed(store), id, store.name, completes=completes))


async def whole_ids(store: OutboxKeeper, ids: Sequence[str]) -> list[str]:
    """Return the complete ids, each once. Raises `ConfigurationError` if one of the records has not failed."""
    there = await _failed(store)
    return list(dict.fromkeys(_matching(there, id, store.name, completes=False).id for id in ids))


async def all_to_release(store: OutboxKeeper) -> tuple[list[str], str | None]:
    """Return the ids of the oldest 1,000 retired records that cannot be repeats, and a sentence about the others."""
    found, repeats = await _chosen(store, ())
    return [record.id for record in found], _left_out(repeats)


async def _chosen(store: OutboxKeeper, ids: Collection[str]) -> tuple[list[OutboxRecord], int]:
    """Return the retired records of an act, and the number of possible repeats that it leaves for lack of ids."""
    if ids:
        return [each for each in await store.retired(MAX_MESSAGES) if each.id in ids], 0
    most = MAX_MESSAGES
    while True:
        retired = await store.retired(most)
        found = [each for each in retired if not may_be_repeat(each.last_error)]
        if len(retired) < most or len(found) >= MAX_MESSAGES:
            return found[:MAX_MESSAGES], len(retired) - len(found)
        most *= 2  # Old repeats must not hide the records behind them.


def _left_out(repeats: int) -> str | None:
    if not repeats:
        return None
    return (
        f"This leaves {counted(repeats, 'record')} that may repeat an earlier message. Release such a record by its "
        "id if it is other work, and otherwise discard it."
    )


async def preview(store: OutboxKeeper, verb: str, ids: Collection[str] = ()) -> Preview[RetiredRecord]:
    """Count the retired records that have these ids. Without ids, count those of `all_to_release`."""
    found, repeats = await _chosen(store, ids)
    # Use the records' own times, because the clock of their writers may be ahead of this one.
    newest = max((each.created_at for each in found), default=datetime.now(UTC))
    scope = BulkScope(most=len(found), before=newest + timedelta.resolution)
    examples = [_retired_record(each) for each in found[:MAX_EXAMPLES]]
    more = not ids and len(found) == MAX_MESSAGES
    ticked = tuple(each.id for each in found if ids)
    return Preview(verb=verb, scope=scope, examples=examples, more=more, ids=ticked, left_out=_left_out(repeats))


async def ids_in(store: OutboxKeeper, scope: BulkScope, ids: Collection[str] = ()) -> list[str]:
    """Return the ids of those records of a preview that are still retired."""
    found, _ = await _chosen(store, ids)
    return [each.id for each in found if each.created_at < scope.before][: scope.most]


async def release(
    store: OutboxKeeper, ids: Sequence[str], *, by: Actor, pace: Pace = UNLIMITED, jobs: Jobs | None = None
) -> BulkResult:
    """Set the attempts of these records to 0. A relay then tries them again. `jobs` keep the audit record."""
    tally = Tally(len(ids), pace)
    try:
        return await _for_each(ids, store.release, tally)
    finally:
        await audit_act(by, "release_records", store.name, tally.result.acted, jobs=jobs)


async def release_published(
    store: DbOutboxStore,
    since: datetime,
    until: datetime,
    count: int,
    *,
    by: Actor,
    pace: Pace = UNLIMITED,
    jobs: Jobs | None = None,
) -> BulkResult:
    """Let the relays publish again the `count` records that they published in this time, in the order of each key."""
    tally = Tally(count, pace)
    position = 0

    async def change(most: int) -> Acted:
        nonlocal position
        released = await store.release_published(since, until, position, most)
        if not released:
            return Acted(skipped={"gone": tally.result.left})
        position = released[-1]
        return Acted(affected=len(released))

    try:
        while tally.goes_on:
            most = min(tally.result.left, RECORDS_PER_RELEASE)
            await tally.change(most, partial(change, most))
        return tally.result
    finally:
        detail = f"published since {since.isoformat(timespec='seconds')}"
        await audit_act(by, "release_records", store.name, tally.result.acted, detail=detail, jobs=jobs)


async def cancel(
    store: DbOutboxStore, ids: Sequence[str], *, by: Actor, pace: Pace = UNLIMITED, jobs: Jobs | None = None
) -> BulkResult:
    """Delete these delayed records. The others are skipped as `too_late`, or as `unknown` to the store."""
    tally = Tally(len(ids), pace)

    async def change(id: str) -> Acted:
        if await store.cancel_now(id):
            return Acted(affected=1, sample=(id,))
        return Acted(skipped={"unknown" if await store.find(id) is None else "too_late": 1})

    try:
        for id in ids:
            await tally.change(1, partial(change, id))
        return tally.result
    finally:
        await audit_act(by, "cancel_records", store.name, tally.result.acted, jobs=jobs)


async def discard(
    store: OutboxKeeper, ids: Sequence[str], reason: str, *, by: Actor, pace: Pace = UNLIMITED, jobs: Jobs | None = None
) -> BulkResult:
    """Give these records up. They are kept with the reason and never published; the records behind them are."""
    if not reason.strip():
        raise ConfigurationError("the reason is empty; say why, as it is kept with the discarded record")
    tally = Tally(len(ids), pace)
    try:
        return await _for_each(ids, lambda id: store.discard(id, reason), tally)
    finally:
        await audit_act(by, "discard_records", store.name, tally.result.acted, detail=reason, jobs=jobs)


async def _for_each(ids: Sequence[str], act: Callable[[str], Awaitable[bool]], tally: Tally) -> BulkResult:
    """Change one record in each transaction, in order. The last `left` ids remain for the next slice."""

    async def change(id: str) -> Acted:
        # Skipped: another program has released, discarded or published it, or a relay is trying it now.
        return Acted(affected=1, sample=(id,)) if await act(id) else Acted(skipped={"not_retired": 1})

    for id in ids:
        if not tally.goes_on:
            break
        await tally.change(1, partial(change, id))
    return tally.result


async def _failed(store: OutboxKeeper) -> list[OutboxRecord]:
    # Retired ones last, so that a record that is retired meanwhile is not missed.
    records = [*await store.failing(MAX_MESSAGES), *await store.retired(MAX_MESSAGES)]
    return list({record.id: record for record in records}.values())


def _matching(there: Sequence[OutboxRecord], id: str, outbox: str, *, completes: bool) -> OutboxRecord:
    found = [each for each in there if each.id == id]
    if completes and not found:
        found = [each for each in there if each.id.startswith(id)]
    if len(found) == 1:
        return found[0]
    if found:
        raise ConfigurationError(f"{len(found)} failed records of {outbox} begin with {id!r}; give more of the id")
    among = f"the {'oldest ' if len(there) >= MAX_MESSAGES else ''}{len(there):,} failed records"
    raise ConfigurationError(
        f"no record {id!r} is among {among} of {outbox}: it has not failed, was published or discarded, "
        "or is in another outbox"
    )


def _retired_record(record: OutboxRecord) -> RetiredRecord:
    return RetiredRecord(
        id=record.id,
        type=h.text(record.headers.get(h.TYPE)) or "",
        exchange=record.exchange,
        routing_key=record.routing_key,
        key=record.key,
        attempts=record.attempts,
        written_at=record.created_at,
        error=record.last_error or "",
        content_type=record.content_type,
        size=len(record.body),
        headers=record.headers,
        body=record.body,
    )

"""Fetches messages: the oldest first, each leased to one consumer at a time."""

import asyncio
from collections.abc import Sequence
from datetime import timedelta
from operator import itemgetter
from typing import Any

import msgspec
import sqlalchemy as sa
from msgspec.structs import replace

from acemq._drivers.sql.compiled import execute_compiled
from acemq._drivers.sql.dialects import Dialect
from acemq._drivers.sql.idle_limit import with_idle_limit
from acemq._drivers.sql.statements import Row, Statements, decode_text
from acemq.errors import AcemqError

from .declarations import SqlTopology
from .floors import QueueFloor, TableFloors
from .reconnector import Reconnector
from .routes import NO_TOPOLOGY
from .settle import SettleCommand, SqlSettler, renew
from .wake_ups import WakeUps

MAX_EXPIRY_ROUNDS = 5
"""How often a fetch that finds expired messages looks for others."""
_LOWEST_RANK = -(2**15)

_queue_order = itemgetter(9, 0)
"""Sorts fetched rows by rank and number. Their columns: seq, token, expires_at, enqueued_at, exchange, routing_key,
headers, properties, body, rank_key."""
UNDO_TIMEOUT_SECONDS = 2.0
"""How long a stop waits for the undo of a fetch. After that, its messages are requeued with their count."""
_MICROSECONDS_PER_SECOND = 1_000_000
LOCKED_RETRY_SECONDS = 0.01
"""Pause before the next look at messages that other consumers have locked."""
COMPLETE_FETCH_SECONDS = 0.25
"""How often a busy consumer also looks for messages that are due or were requeued, besides new ones."""


class FetchRequest(msgspec.Struct, frozen=True, kw_only=True):
    """The queue, the consumer and the limits of one fetch."""

    queue: int
    limit: int
    lease_microseconds: int
    fetch_id: str
    """Id of this fetch. While no answer has come, the next fetch keeps it, and so finds the messages that this one has
    taken."""
    is_retry: bool = False
    """An earlier fetch with this id has had no answer."""
    consumer_id: str = ""
    fence: int | None = None
    """Fencing token of an exclusive consumer, which gets nothing once another one has taken over."""
    include_due: bool = True
    """Whether to look also for delayed messages that are due, and for those whose lease has ended."""
    first_seq: int = 0
    """Skip rows before this one, in a queue without priorities. It is a guess."""
    floor: QueueFloor | None = None
    """Where a complete fetch begins on PostgreSQL, while an old snapshot keeps dead rows."""
    levels: int = 0
    """Priority levels of the queue."""
    dead_letter_queue_id: int | None = None
    """Dead-letter queue for expired messages; `None` deletes them."""


class FetchResult(msgspec.Struct):
    rows: list[Row]
    topology_version: str
    """Version of the topology that the fetch has seen."""
    next_due_seconds: float | None
    """Seconds until the next delay or lease ends; `None`: nothing waits."""
    due_count: int = 0
    """Number of due messages that were found, if they were looked for."""
    expired_count: int = 0
    lost_exclusivity: bool = False
    """Another consumer has taken over the exclusive queue."""
    table_version: int = 0
    seconds: float = 0.0
    """How long PostgreSQL has searched."""
    has_lost_floor: bool = False
    """The floor has ended, or was found in another version of the table. The fetch has taken nothing from then on."""


def fetch_messages(
    connection: sa.Connection, now: int, dialect: Dialect, statements: Statements, request: FetchRequest
) -> FetchResult:
    take = _fetch_by_arrays if dialect.array_statements else _fetch_by_steps
    found = _fetch_again(connection, now, dialect, statements, request) if request.is_retry else []
    taken = FetchResult([], NO_TOPOLOGY, None)
    for _ in range(MAX_EXPIRY_ROUNDS):
        limit = request.limit - len(taken.rows) - len(found)
        if limit <= 0 and not found:
            break
        fresh, at = take(connection, now, dialect, statements, request, max(limit, 0), taken)
        rows = [*found, *fresh]
        found = []
        late = [row for row in rows if row[2] is not None and row[2] <= at]
        if not late:
            taken.rows.extend(rows)
            break
        taken.rows.extend(row for row in rows if row[2] is None or row[2] > at)
        expire(connection, at, dialect, statements, late, request)
        taken.expired_count += len(late)
    if not dialect.array_statements and len(taken.rows) < request.limit and not taken.lost_exclusivity:
        # The consumer sleeps until the next message is due, or until it is woken.
        seen = peek(connection, now, statements, request.queue)
        taken.next_due_seconds = 0.01 if seen is None else seen.next_due_seconds
        taken.topology_version = taken.topology_version if seen is None else seen.topology_version
    taken.rows.sort(key=_queue_order)
    return taken


def _fetch_again(
    connection: sa.Connection, now: int, dialect: Dialect, statements: Statements, request: FetchRequest
) -> list[Row]:
    """Return messages that earlier fetches with this id have taken although their answer was lost. Their leases begin
    anew."""
    statements.use_indexes(connection)
    rows = list(
        connection.execute(statements["fetch_again"], {"queue": request.queue, "fetch_id": request.fetch_id}).all()
    )
    if not rows:
        return []
    commands = [SettleCommand(row[0], request.fetch_id, request.queue) for row in rows]
    still_held = renew(
        connection, now, dialect, statements, commands, timedelta(microseconds=request.lease_microseconds)
    )
    return [row for row in rows if row[0] in still_held]


def expire(
    connection: sa.Connection,
    now: int,
    dialect: Dialect,
    statements: Statements,
    rows: Sequence[Row],
    request: FetchRequest,
) -> None:
    """Dead-letter or delete expired messages. This fetch has leased them, so no other process changes them."""
    if dialect.array_statements:
        parameters = {
            "seqs": [row[0] for row in rows],
            "fetch_id": request.fetch_id,
            "dead_letter_queue": request.dead_letter_queue_id,
        }
        connection.execute(statements["expire"], parameters)
        return
    parameters = {"seqs": [row[0] for row in rows], "dead_letter_queue": request.dead_letter_queue_id, "now": now}
    if request.dead_letter_queue_id is not None:
        connection.execute(statements["dead_letter"], parameters)
    connection.execute(statements["remove"], parameters)


def _fetch_by_arrays(
    connection: sa.Connection,
    now: int,
    dialect: Dialect,
    statements: Statements,
    request: FetchRequest,
    limit: int,
    taken: FetchResult,
) -> tuple[list[Row], int]:
    """Fetch with one statement, which also returns what the next fetch should know."""
    parameters: dict[str, Any] = {
        "queue": request.queue,
        "most": limit,
        "lease": request.lease_microseconds,
        "fetch_id": request.fetch_id,
        "holder": request.consumer_id,
        "fence": request.fence,
        "due": request.include_due,
        "rank": 0 if request.first_seq else _LOWEST_RANK,
        "floor": request.first_seq,
    }
    statement = statements["fetch"]
    if request.floor is not None:
        statement = statements["fetch_from_floor"]
        parameters |= _floor_parameters(request, request.floor)
    found = execute_compiled(connection, statement, parameters).all()
    at, topology, due, due_in, table_bytes, taken.table_version, taken.seconds = found[0][:7]
    statements.note_size(table_bytes)
    taken.topology_version = topology or NO_TOPOLOGY
    taken.has_lost_floor = request.floor is not None and due_in is None
    taken.due_count += due
    taken.next_due_seconds = None if due_in is None else due_in / 1_000_000
    return [row[7:] for row in found if row[7] is not None], at


def _floor_parameters(request: FetchRequest, floor: QueueFloor) -> dict[str, Any]:
    return {"queue": request.queue, "rank": min(1 - request.levels, 0), **floor._asdict()}


def _fetch_by_steps(
    connection: sa.Connection,
    now: int,
    dialect: Dialect,
    statements: Statements,
    request: FetchRequest,
    limit: int,
    taken: FetchResult,
) -> tuple[list[Row], int]:
    asking = {"queue": request.queue, "holder": request.consumer_id, "fence": request.fence, "now": now}
    at, topology, has_exclusive = connection.execute(statements["clock"], asking).one()
    taken.topology_version = decode_text(topology)
    if request.fence is not None and not has_exclusive:
        taken.lost_exclusivity = True
        return [], at
    if dialect.name == "sqlite":
        parameters = {
            "queue": request.queue,
            "most": limit,
            "lease": request.lease_microseconds,
            "fetch_id": request.fetch_id,
            "now": now,
        }
        return statements.fetch_all(connection, "fetch", parameters), now
    return _lock_and_fetch(connection, statements, request, limit, at), at


def _lock_and_fetch(
    connection: sa.Connection, statements: Statements, request: FetchRequest, limit: int, at: int
) -> list[Row]:
    """Find rows without a lock, then lock them one by one.

    A search that locks as it goes sees the rows of a transaction that commits meanwhile. It would take the second
    message of a batch whose first it has skipped as locked. It also touches the row behind the last one, which belongs
    to another queue.
    """
    asking = {"queue": request.queue, "most": limit, "now": at}
    due = [
        row[0]
        for state in ((1, 2) if request.include_due else ())
        for row in connection.execute(statements["candidates_due"], {**asking, "state": state})
    ]
    fresh = [row[0] for row in connection.execute(statements["candidates"], asking)]
    rows: list[Row] = []
    if due or fresh:
        rows.extend(connection.execute(statements["chosen"], {"seqs": due + fresh, "now": at}).all())
        if not rows and len(fresh) == limit:
            # Other consumers are locking the same rows. Competing consumers have no order to keep.
            rows.extend(connection.execute(statements["others"], {**asking, "seqs": fresh}).all())
    rows = sorted(rows, key=_queue_order)[:limit]
    if rows:
        chosen = {"seqs": [row[0] for row in rows], "lease": request.lease_microseconds, "fetch_id": request.fetch_id}
        connection.execute(statements["take"], chosen)
    return rows


def peek(connection: sa.Connection, now: int, statements: Statements, queue: int) -> FetchResult | None:
    """Look without a lock whether a fetch would find anything. `None`: it would."""
    some, due_in, topology = connection.execute(statements["peek"], {"queue": queue, "now": now}).one()
    if some:
        return None
    return FetchResult([], decode_text(topology), None if due_in is None else due_in / 1_000_000)


def _has_available(connection: sa.Connection, now: int, statements: Statements, request: FetchRequest) -> bool:
    if request.floor is None:
        return peek(connection, now, statements, request.queue) is None
    return bool(connection.scalar(statements["peek_from_floor"], _floor_parameters(request, request.floor)))


class LastFetch(msgspec.Struct):
    """The facts that the next fetch of a queue needs from earlier ones."""

    first_seq: int | None = None
    """First row of the last fetch that found messages. Only for queues without priorities, where a fetch is one
    statement."""
    complete_at: float = 0.0
    """When a fetch last looked for all messages, by the event loop's clock."""


class SqlFetcher:
    """Fetches for all consumers of a transport, and remembers where the last fetch of each queue began."""

    def __init__(self, reconnector: Reconnector, topology: SqlTopology, wake_ups: WakeUps, settler: SqlSettler) -> None:
        self._reconnector = reconnector
        self._database = reconnector.database
        self._loop = asyncio.get_running_loop()
        self._topology = topology
        self._wake_ups = wake_ups
        self._settler = settler
        self._last_fetches: dict[int, LastFetch] = {}
        """The key is the id of the queue."""
        self._floors = TableFloors()

    async def fetch(
        self,
        queue: str,
        queue_id: int,
        most: int,
        lease: float,
        *,
        fetch_id: str,
        is_retry: bool = False,
        fence: int | None = None,
        consumer_id: str = "",
        expects_messages: bool = False,
    ) -> FetchResult:
        """Fetch messages once, without waiting.

        After `NotConnected`, messages may have been taken. To get them, fetch again with the same `fetch_id` and
        `is_retry`.
        """
        dialect = self._database.dialect
        statements = self._database.statements
        if not dialect.array_statements and not expects_messages and not is_retry:
            # Peeking takes no lock, and most times the queue is empty.
            seen = await self._reconnector.run_now(
                lambda connection: peek(connection, self._database.now(), statements, queue_id), read_only=True
            )
            if seen is not None:
                self._topology.note_version(seen.topology_version)
                return seen
        known = self._topology.routes.queues.get(queue)
        if is_retry:
            self.forget_floors()
        floor = None if known is None else await self._find_floor(queue_id, known.levels)
        last = self._last_fetches.setdefault(queue_id, LastFetch())
        now = self._loop.time()
        first_seq = last.first_seq if fence is None else None
        # Some fetches look for all messages. Those in between look only for new ones, from the first row of the last
        # fetch on.
        if is_retry or now - last.complete_at >= COMPLETE_FETCH_SECONDS:
            is_complete = True
        elif dialect.array_statements:
            is_complete = first_seq is None
        else:
            is_complete = not expects_messages
        if is_complete:
            last.complete_at = now
            first_seq = None
        request = FetchRequest(
            queue=queue_id,
            limit=most,
            lease_microseconds=int(lease * _MICROSECONDS_PER_SECOND),
            fetch_id=fetch_id,
            is_retry=is_retry,
            consumer_id=consumer_id,
            fence=fence,
            include_due=is_complete,
            first_seq=first_seq or 0,
            floor=floor if is_complete else None,
            levels=0 if known is None else known.levels,
            dead_letter_queue_id=self._topology.routes.dead_letter_queue_of(queue),
        )
        taken = await self._run(request)
        if is_complete:
            # Beside an old snapshot, it can take longer than the interval. Then each fetch would be a complete one.
            last.complete_at = self._loop.time()
        if taken.rows and dialect.array_statements and known is not None and not known.levels:
            # There may be more due messages, which come before new ones.
            last.first_seq = None if taken.due_count else taken.rows[0][0]
        if taken.due_count and len(taken.rows) == most:
            # This fetch has also locked messages that it did not take. Other consumers have skipped them, and may have
            # found nothing.
            self._wake_ups.announce({queue_id})
        if taken.rows and taken.topology_version != self._topology.routes.version:
            await self._topology.refresh()
        elif taken.topology_version:
            self._topology.note_version(taken.topology_version)
        here = self._topology.routes.queues.get(queue)
        if taken.rows and (here is None or here.id != queue_id):
            # After a restore, this id may belong to another queue.
            await self._settler.requeue([SettleCommand(row[0], fetch_id, queue_id, 0) for row in taken.rows])
            taken.rows = []
        if taken.has_lost_floor or (first_seq is not None and len(taken.rows) < most):
            if not taken.rows:
                last.first_seq = None
                return await self.fetch(
                    queue,
                    queue_id,
                    most,
                    lease,
                    fetch_id=fetch_id,
                    fence=fence,
                    consumer_id=consumer_id,
                    expects_messages=expects_messages,
                )
            # There may be messages before `first_seq`.
            taken.next_due_seconds = max(last.complete_at + COMPLETE_FETCH_SECONDS - now, 0.0)
        if not (taken.rows or self._wake_ups.is_notified) and dialect.array_statements and fence is None:
            # Another consumer may have locked messages that it did not take, and sends no notification when they are
            # free again.
            has_locked = await self._reconnector.run_now(
                lambda connection: _has_available(connection, self._database.now(), statements, request), read_only=True
            )
            if has_locked:
                taken.next_due_seconds = LOCKED_RETRY_SECONDS
        return taken

    async def _run(self, request: FetchRequest) -> FetchResult:
        """Send the fetch, and tell the floors what it has seen."""
        database = self._database
        floors = self._floors
        attempts = 0

        def work(connection: Any) -> FetchResult:
            nonlocal attempts
            attempts += 1
            # A second attempt must also return the messages that the first one has taken.
            this_request = request if attempts == 1 else replace(request, is_retry=True, floor=None)
            return fetch_messages(connection, database.now(), database.dialect, database.statements, this_request)

        taken = await self._reconnector.run_now(with_idle_limit(work), autocommit=not request.is_retry)
        if attempts > 1:
            self.forget_floors()
        elif database.dialect.array_statements:
            floors.note_fetch(taken.table_version, taken.rows)
            looks = floors.of(request.queue)
            if taken.has_lost_floor:
                looks.floor = None
            elif request.floor is None and request.include_due:
                looks.note_complete_fetch(taken.seconds, len(taken.rows))
        return taken

    async def _find_floor(self, queue_id: int, levels: int) -> QueueFloor | None:
        """Return the floor of the queue, after a look if one is due."""
        looks = self._floors.of(queue_id)
        if (plan := self._floors.begin_look(looks)) is not None:
            statements = self._database.statements
            try:
                await self._reconnector.run_now(
                    lambda connection: looks.look(connection, statements, queue_id, levels, plan),
                    autocommit=True,
                    read_only=True,
                )
            except BaseException:
                self.forget_floors()
                raise
        return self._floors.of(queue_id).floor

    def forget_floors(self) -> None:
        """Begin at the first row again. A server that has crashed may have lost its last commits."""
        self._floors = TableFloors()

    async def undo_fetch(self, queue_id: int, fetch_id: str, seqs: list[int]) -> bool:
        """Requeue messages that no consumer has seen, and take back their count. Returns whether it had an answer."""

        def work(connection: Any) -> None:
            connection.execute(
                self._database.statements["undo_fetch"],
                {"seqs": seqs, "fetch_id": fetch_id, "now": self._database.now()},
            )

        try:
            async with asyncio.timeout(UNDO_TIMEOUT_SECONDS):
                await self._reconnector.run_now(with_idle_limit(work), autocommit=True)
        except AcemqError, TimeoutError:
            return False
        self.note_requeued({queue_id})
        return True

    def note_requeued(self, queue_ids: set[int]) -> None:
        """Wake the consumers of queues that have requeued messages."""
        for queue_id in queue_ids:
            # Removed instead of changed, because a running fetch may still write to it.
            self._last_fetches.pop(queue_id, None)
        self._wake_ups.announce(queue_ids)

    def forget_deleted_queues(self) -> None:
        existing = self._topology.routes.by_id
        self._last_fetches = {queue: last for queue, last in self._last_fetches.items() if queue in existing}
        self._floors.keep_only(existing)

"""Leases the due rows of an outbox table, in the way that suits each database."""

import secrets
import time
from collections.abc import AsyncGenerator, Callable, Sequence
from contextlib import asynccontextmanager
from datetime import timedelta
from itertools import accumulate
from typing import Any, NamedTuple

from sqlalchemy import Connection, Row, Table

from acemq._drivers.sql.home_schema import HomeSchema
from acemq._drivers.sql.plans import TableSize
from acemq.stores.outbox import OutboxStatus
from acemq.stores.sql.outbox.due import DELAYED, MAX_BATCH_BYTES
from acemq.stores.sql.outbox.floors import OutboxFloors
from acemq.stores.sql.outbox.statements import TOKEN_TAGS, OutboxStatements
from acemq.stores.sql.store_engine import StoreEngine

_MAX_RECORDS_TO_SCAN = 2_000
"""Up to this number of pending records, MySQL and MariaDB read them all, in some 20 ms."""
_FETCHES_BETWEEN_RETRIES = 9
"""Fetches that leave out failed records, after a full batch had some. They are the oldest, and would fill each one."""
_SEARCHES_AFTER_BACKLOG = 10
"""Fetches on PostgreSQL that use the long statement, after the pending records did not fit one batch."""
_MAX_FOLLOWED_KEYS = 32
"""On SQLite and MySQL, the search for following rows has one query for each key. It is made for the oldest keys."""


class Mark(NamedTuple):
    """The published records that a running relay marks with its next fetch."""

    ids: Sequence[str | bytes]
    token: int
    deletes: bool


class Leased(NamedTuple):
    """The result of a fetch. `OutboxBatch` explains the fields."""

    rows: Sequence[Row[Any]] = ()
    marked: int = 0
    is_partial: bool = False
    is_contended: bool = False
    status: OutboxStatus | None = None


class RowLeases:
    """Chooses and leases the rows of each batch."""

    def __init__(
        self,
        engine: StoreEngine,
        table: Table,
        home: HomeSchema,
        statements_for: Callable[[str | None, TableSize], OutboxStatements],
        lease: timedelta,
    ) -> None:
        self._engine = engine
        self._table = table
        self._lease_milliseconds = lease // timedelta(milliseconds=1)
        self._statements_for = statements_for
        self._home = home
        self._statements = statements_for(home.name, TableSize())
        self._fetches_until_retries = 0
        self._searches_left = 0
        self._floors = OutboxFloors()
        self._lost_tags: dict[int, float] = {}
        """The tags of fetches that have raised, each with the time at which its lease has ended anyway."""
        self._most_large_rows: int | None = None
        """Limit of the next fetch on MySQL while batches end by their bytes. It reads each body to learn its length."""

    @property
    def statements(self) -> OutboxStatements:
        """The statements for the schema of the table, and for the size that the last fetch has seen."""
        if self._statements.schema != self._home.name:
            self._statements = self._statements_for(self._home.name, self._statements.size)
            self._floors = OutboxFloors()
        return self._statements

    @asynccontextmanager
    async def new_tag(self) -> AsyncGenerator[int]:
        """Yield the tag that marks the rows of one fetch. If the block raises, the next fetch first frees them."""
        for lost, until in list(self._lost_tags.items()):
            if time.monotonic() < until:
                with self._engine.translate_errors(self._table):
                    await self._free(lost)
            self._lost_tags.pop(lost, None)
        tag = secrets.randbelow(TOKEN_TAGS)
        try:
            yield tag
        except BaseException:
            self._lost_tags[tag] = time.monotonic() + self._lease_milliseconds / 1000
            self._floors = OutboxFloors()  # The server may have crashed, and lost its last commits.
            raise

    async def _free(self, tag: int) -> None:
        sql = self.statements
        if rows := await self._engine.run(lambda connection: connection.execute(sql.find_tagged, {"tag": tag}).all()):
            given = {"seqs": [row.seq for row in rows], "token": rows[0].lease_token}
            await self._engine.run(lambda connection: connection.execute(sql.end_lease, given).rowcount)

    def find_due(self, connection: Connection, given: dict[str, int]) -> Sequence[Row[Any]]:
        """Return the delayed rows that are due, those beyond all time, and one other row if there is no floor."""
        sql = self.statements
        rows = connection.execute(sql.find_due if self._floors.floor is None else sql.find_only_due, given).all()
        for row in rows:
            if row.kind == "microseconds":
                self._floors.note_search(row.seq / 1_000_000)
        return [row for row in rows if row.kind != "microseconds"]

    @property
    def is_slow(self) -> bool:
        """Whether the index has many dead entries. Then a fetch from a floor costs less than a search for any row."""
        return self._floors.is_slow

    def note_released(self, due: Sequence[Row[Any]]) -> None:
        """Let the next fetch find these delayed rows, however late they are."""
        if self._floors.floor is not None:
            self._floors.lower_to(min(row.created_at for row in due) - DELAYED)

    async def take(self, most: int, max_attempts: int, tag: int, mark: Mark | None) -> Leased:
        """Lease up to `most` rows that are not retired.

        While batches are full, nine of ten fetches leave out the rows that have failed before.
        With a `mark`, even an empty one, the following rows are leased, too.
        """
        due = {"most": most, "lease": self._lease_milliseconds, "looked_at": 4 * most}
        status = None
        if mark is not None and self._floors.is_look_due():
            sql = self.statements
            with self._engine.translate_errors(self._table):
                status = await self._engine.run(lambda connection: self._floors.look(connection, sql, max_attempts))
        leased = Leased()
        if self._fetches_until_retries:
            leased = await self._lease_rows({**due, "ceiling": 1}, tag, mark)
            if _is_full(leased.rows, most):
                self._fetches_until_retries = max(self._fetches_until_retries - 1, 0)
            else:
                self._fetches_until_retries = 0
        marked = leased.marked
        if not leased.rows:
            leased = await self._lease_rows({**due, "ceiling": max_attempts}, tag, mark)
            marked += leased.marked
            if _is_full(leased.rows, most) and any(row.attempts for row in leased.rows):
                self._fetches_until_retries = _FETCHES_BETWEEN_RETRIES
        return Leased(leased.rows, marked, leased.is_partial and status is None, leased.is_contended, status)

    async def _lease_rows(self, due: dict[str, int], tag: int, mark: Mark | None) -> Leased:
        work = self._lease_at_once if self._engine.kind == "postgresql" else self._lease_in_transaction
        with self._engine.translate_errors(self._table):
            return await self._engine.run(lambda connection: work(connection, due, tag, mark))

    # PostgreSQL

    def _lease_at_once(self, connection: Connection, due: dict[str, int], tag: int, mark: Mark | None) -> Leased:
        """Run one statement. It takes no rows, and is repeated, if it has misjudged the table or the server."""
        marked = 0
        while True:
            sql = self.statements
            floor = None if mark is None else self._floors.floor
            expects_few = mark is not None and floor is None and not self._searches_left
            if mark is None:
                rows = connection.execute(sql.fetch_with(**due), {"tag": tag}).all()
            else:
                statement = sql.advance(
                    deletes=mark.deletes, has_floor=floor is not None, expects_few=expects_few, **due
                )
                given = {"tag": tag, "ids": mark.ids, "token": mark.token, **(floor._asdict() if floor else {})}
                rows = connection.execute(statement, given).all()
                marked += rows[0].marked
            facts = rows[0]
            if (size := sql.size.updated(facts.table_bytes)) is not sql.size:
                self._statements = self._statements_for(sql.schema, size)
            if facts.table_version != self._floors.table_version:
                self._floors = OutboxFloors(facts.table_version)
            if expects_few and not facts.fits:
                self._searches_left = _SEARCHES_AFTER_BACKLOG
            elif size.max_bytes <= sql.size.max_bytes and (floor is None or floor.table_version == facts.table_version):
                leased = () if facts.seq is None else rows
                self._floors.note_leased(leased)
                if self._searches_left and not _is_full(leased, due["most"]):
                    self._searches_left -= 1
                is_contended = expects_few and facts.is_contended
                return Leased(leased, marked, is_partial=floor is not None, is_contended=is_contended)

    # SQLite and MySQL

    def _lease_in_transaction(self, connection: Connection, due: dict[str, int], tag: int, mark: Mark | None) -> Leased:
        sql = self.statements
        marked = 0
        if mark is not None and mark.ids:
            statement = sql.delete_leased if mark.deletes else sql.published
            marked = connection.execute(statement, {"ids": mark.ids, "token": mark.token}).rowcount
        due = {**due, "tag": tag}
        if self._engine.kind == "mysql":
            rows = self._fetch_in_steps(connection, due)
        else:
            rows = connection.execute(sql.fetch, due).all()
        if mark is not None and not _is_full(rows, due["most"]):
            rows = [*rows, *self._lease_following(connection, due, rows)]
        return Leased(rows, marked)

    def _lease_following(
        self, connection: Connection, due: dict[str, int], firsts: Sequence[Row[Any]]
    ) -> Sequence[Row[Any]]:
        """Lease the later rows of the same keys. For each key, stop at the first row that cannot be leased."""
        sql = self.statements
        bytes_left = MAX_BATCH_BYTES - _bytes_of(firsts)
        # MySQL reads each body to learn its length, so large first rows limit the search.
        likely_to_fit = 1 + bytes_left * len(firsts) // max(_bytes_of(firsts), 1)
        behind = self._find_behind(connection, firsts, min(due["most"] - len(firsts), likely_to_fit))
        if not behind:
            return []
        given = {**due, "token": firsts[0].lease_token, "seqs": [row.seq for row in behind]}
        sizes = {row.seq: row.bytes for row in connection.execute(sql.lock_following, given)}
        seqs: list[int] = []
        ended_keys = set[int]()
        for row in behind:
            if row.seq not in sizes:
                ended_keys.add(row.first_seq)
            elif row.first_seq not in ended_keys and bytes_left > 0:
                seqs.append(row.seq)
                bytes_left -= sizes[row.seq]
        if not seqs:
            return []
        connection.execute(sql.lease, {**given, "seqs": seqs})
        return connection.execute(sql.read_leased, {"seqs": seqs}).all()

    def _find_behind(self, connection: Connection, firsts: Sequence[Row[Any]], most: int) -> Sequence[Row[Any]]:
        seqs = sorted(row.seq for row in firsts if row.order_key is not None and row.last_error is None)
        given = {f"seq{number}": seq for number, seq in enumerate(seqs[:_MAX_FOLLOWED_KEYS])}
        if not given:
            return []
        return connection.execute(self.statements.find_behind(len(given)), {**given, "most": most}).all()

    def _fetch_in_steps(self, connection: Connection, due: dict[str, int]) -> Sequence[Row[Any]]:
        sql = self.statements
        most = min(due["most"], self._most_large_rows or due["most"])
        due = {**due, "most": most}
        waiting = connection.execute(sql.count_pending, due).scalar_one()
        if not waiting:
            return []
        locked = list(connection.execute(sql.fetch, due).all())
        if len(locked) < most and waiting == due["looked_at"]:
            there = {row.seq for row in locked}
            # The index of the keys also has the published records, so a scan is faster while few are pending.
            pending = connection.execute(sql.count_pending, {"looked_at": _MAX_RECORDS_TO_SCAN}).scalar_one()
            is_few = pending < _MAX_RECORDS_TO_SCAN
            found = connection.execute(sql.others_of_few if is_few else sql.find_others, due).scalars()
            others = [seq for seq in found if seq not in there]
            if others:
                given = {**due, "seqs": others[: most - len(locked)]}
                locked += connection.execute(sql.fetch_others, given).all()
        keys = {row.order_key for row in locked if row.order_key is not None}
        if keys:
            # Read again: the first statement may have seen a record and not the one before it.
            foremost = {
                row.order_key: row.seq
                for row in connection.execute(self.statements.first_of_keys, {"keys": list(keys)})
            }
            locked = [row for row in locked if row.order_key is None or foremost.get(row.order_key) == row.seq]
        if not locked:
            return []
        earlier_bytes = accumulate((row.bytes for row in locked), initial=0)
        seqs = [row.seq for row, earlier in zip(locked, earlier_bytes, strict=False) if earlier < MAX_BATCH_BYTES]
        self._most_large_rows = 2 * len(seqs) if len(seqs) < len(locked) else None
        token = (max(row.lease_token for row in locked) // TOKEN_TAGS + 1) * TOKEN_TAGS + due["tag"]
        connection.execute(self.statements.lease, {"seqs": seqs, "token": token, "lease": due["lease"]})
        return connection.execute(self.statements.read_leased, {"seqs": seqs}).all()


def _is_full(rows: Sequence[Row[Any]], most: int) -> bool:
    return len(rows) == most or _bytes_of(rows) >= MAX_BATCH_BYTES


def _bytes_of(rows: Sequence[Row[Any]]) -> int:
    return sum(len(row.body) + len(row.headers) for row in rows)

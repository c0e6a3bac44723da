"""Leases the due rows of an outbox table, in the way that suits each database."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from datetime import timedelta
from itertools import accumulate
from typing import Any

from sqlalchemy import Connection, Row, Table

from acemq._drivers.sql.home_schema import HomeSchema
from acemq._drivers.sql.plans import TableSize
from acemq.stores.sql.outbox_statements import (
    MAX_BATCH_BYTES,
    OutboxStatements,
)
from acemq.stores.sql.store_engine import (
    StoreEngine,
)

_FEW = 2_000
"""Up to this number of pending records, MySQL and MariaDB read them all, in some 20 ms."""
_FETCHES_BETWEEN_RETRIES = 9
"""Fetches that leave out failed records, after a full batch had some. They are the oldest, and would fill each one."""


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
        self._most_large_rows: int | None = None
        """Limit of the next fetch on MySQL while batches end by their bytes. It reads each body to learn its length."""

    @property
    def statements(self) -> OutboxStatements:
        """The statements for the schema of the table, and for the size that the last fetch has seen."""
        if self._statements.schema != self._home.name:
            self._statements = self._statements_for(self._home.name, self._statements.size)
        return self._statements

    async def take(self, most: int, max_attempts: int) -> Sequence[Row[Any]]:
        """Lease up to `most` rows that are not retired. While batches are full, failed rows get one in ten."""
        rows: Sequence[Row[Any]] = ()
        if self._fetches_until_retries:
            rows = await self._lease_rows(most, below_attempts=1)
            if _is_full(rows, most):
                self._fetches_until_retries = max(self._fetches_until_retries - 1, 0)
            else:
                self._fetches_until_retries = 0
        if not rows:
            rows = await self._lease_rows(most, below_attempts=max_attempts)
            if _is_full(rows, most) and any(row.attempts for row in rows):
                self._fetches_until_retries = _FETCHES_BETWEEN_RETRIES
        return rows

    async def _lease_rows(self, most: int, *, below_attempts: int) -> Sequence[Row[Any]]:
        due = {"most": most, "ceiling": below_attempts, "lease": self._lease_milliseconds, "looked_at": 4 * most}
        fetches = {"postgresql": self._fetch_by_size, "sqlite": self._fetch, "mysql": self._fetch_in_steps}
        work = fetches[self._engine.kind]
        with self._engine.translate_errors(self._table):
            return await self._engine.run(lambda connection: work(connection, due))

    def _fetch(self, connection: Connection, due: dict[str, int]) -> Sequence[Row[Any]]:
        return connection.execute(self.statements.fetch, due).all()

    def _fetch_by_size(self, connection: Connection, due: dict[str, int]) -> Sequence[Row[Any]]:
        while True:
            sql = self.statements
            rows = connection.execute(sql.fetch_with(**due)).all()
            if (size := sql.size.updated(rows[0].table_bytes)) is not sql.size:
                self._statements = self._statements_for(sql.schema, size)
            if size.max_bytes <= sql.size.max_bytes:
                return [] if rows[0].seq is None else rows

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
            # The index that finds keys among many records holds published records, too.
            is_few = connection.execute(sql.count_pending, {"looked_at": _FEW}).scalar_one() < _FEW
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
        token = 1 + max(row.lease_token for row in locked)
        connection.execute(self.statements.lease, {"seqs": seqs, "token": token, "lease": due["lease"]})
        return connection.execute(self.statements.read_leased, {"seqs": seqs}).all()


def _is_full(rows: Sequence[Row[Any]], most: int) -> bool:
    return len(rows) == most or sum(len(row.body) + len(row.headers) for row in rows) >= MAX_BATCH_BYTES

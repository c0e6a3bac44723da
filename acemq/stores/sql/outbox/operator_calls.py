"""The calls with which an operator inspects and repairs an outbox table."""

import json
from collections.abc import Collection, Mapping, Sequence
from datetime import datetime, timedelta
from typing import Any

from sqlalchemy import Table, TextClause
from sqlalchemy.exc import DataError

from acemq._drivers.sql.commits import CommitNotifier
from acemq._util.checks import check_range
from acemq.core.envelope import from_millis, to_millis
from acemq.core.headers import CORRELATION
from acemq.errors import ConfigurationError
from acemq.stores import (
    ERROR_LIMIT,
    OutboxRecord,
    OutboxStatus,
)
from acemq.stores.outbox import DISCARDED, PlacedRecord
from acemq.stores.sql.outbox.due import figure_parameters, read_status
from acemq.stores.sql.outbox.leases import RowLeases
from acemq.stores.sql.outbox.rows import encode_headers, read_record
from acemq.stores.sql.outbox.statements import (
    OutboxStatements,
    text_parameter,
)
from acemq.stores.sql.store_engine import (
    StoreEngine,
)

_MILLISECOND = timedelta(milliseconds=1)
_END_OF_TABLE = 2**63 - 1


class OutboxOperatorCalls:
    """The part of `DbOutboxStore` that neither adds nor leases records."""

    max_attempts: int
    keep: timedelta
    _engine: StoreEngine
    _table: Table
    _leases: RowLeases
    _commits: CommitNotifier

    @property
    def _statements(self) -> OutboxStatements:
        return self._leases.statements

    async def pending_count(self) -> int:
        return int(
            await self._engine.run(lambda connection: connection.execute(self._statements.pending_count).scalar_one())
        )

    async def status(self) -> OutboxStatus:
        given = figure_parameters(self.max_attempts)
        return read_status(
            await self._engine.run(lambda connection: connection.execute(self._statements.status, given).one())
        )

    async def retired(self, most: int = 100, /) -> list[OutboxRecord]:
        """Return records that failed `max_attempts` times, oldest first. Relays leave them alone until they are
        released."""
        return await self._list(self._statements.retired, most)

    async def failing(self, most: int = 100, /) -> list[OutboxRecord]:
        """Return records that have failed and are tried again, oldest first."""
        return await self._list(self._statements.failing, most)

    async def is_unattended(self, since: timedelta, /) -> bool:
        """Whether a record has been due for this long, while none is leased and none was published in that time."""
        statement = self._statements.is_unattended
        given = {"ceiling": self.max_attempts, "since": since // _MILLISECOND}
        return bool(await self._engine.run(lambda connection: connection.execute(statement, given).scalar_one()))

    async def find(self, id: str, /) -> tuple[OutboxRecord, datetime | None] | None:
        """Return the record, and when it was published or discarded. `None`: the store does not have it."""
        given = {"id": self._text_parameter(id)}
        row = await self._engine.run(lambda connection: connection.execute(self._statements.find, given).first())
        return None if row is None else _record_and_end(row)

    async def find_related(self, text: str, most: int, /) -> list[tuple[OutboxRecord, datetime | None]]:
        """Return records with this key or correlation id, as `find` does. It reads the whole table."""
        check_range("most", most, 1)
        header = encode_headers({CORRELATION: text}).strip("{}")
        given = {"key": self._text_parameter(text), "headers": header, "most": most}
        rows = await self._engine.run(lambda connection: connection.execute(self._statements.find_related, given).all())
        return [_record_and_end(row) for row in rows]

    async def position_of(self, id: str, /) -> int | None:
        """Called by `acemq explain`, as are the next three. See `OutboxTable`."""
        return await self._read_number(self._statements.position_of, id=self._text_parameter(id))

    async def position_after(self, position: int, /) -> int | None:
        return await self._read_number(self._statements.position_after, seq=position)

    async def position_before(self, position: int | None, /) -> int | None:
        before = _END_OF_TABLE if position is None else position
        return await self._read_number(self._statements.position_before, seq=before)

    async def find_linked(
        self, ids: Collection[str], key: str | None, among: range, most: int, /
    ) -> list[PlacedRecord]:
        in_json = [json.dumps(each) for each in ids]
        given: dict[str, object] = {
            "ids": [self._text_parameter(each.split('"')[1]) for each in in_json],
            "key": None if key is None else self._text_parameter(key),
            "first": among[0],
            "last": among[-1],
            "most": most,
        }
        statement = self._statements.find_linked
        if len(in_json) == 1:
            statement, given["headers"] = self._statements.find_linked_to_one, in_json[0]
        rows = await self._engine.run(lambda connection: connection.execute(statement, given).all())
        return [PlacedRecord(row.seq, *_record_and_end(row)) for row in rows]

    async def records_after(self, position: int, most: int, /) -> list[tuple[int, OutboxRecord, bool]]:
        """Return the next records in their order, each with its position and whether it is published or discarded."""
        check_range("most", most, 1)
        given = {"after": position, "most": most}
        rows = await self._engine.run(
            lambda connection: connection.execute(self._statements.records_after, given).all()
        )
        return [(row.seq, read_record(row)[0], row.published_at is not None) for row in rows]

    async def delete_published(self, ids: Sequence[str], /) -> int:
        """Delete those of these records that are published or discarded, and return their number."""
        return await self._execute(self._statements.delete_published, ids=[*map(self._text_parameter, ids)])

    async def pending_with_key(self, key: str, /) -> int:
        """Return the number of unpublished records with this key."""
        statement = self._statements.pending_with_key
        given = {"key": self._text_parameter(key)}
        return int(await self._engine.run(lambda connection: connection.execute(statement, given).scalar_one()))

    async def _list(self, statement: TextClause, most: int) -> list[OutboxRecord]:
        check_range("most", most, 1)
        given = {"ceiling": self.max_attempts, "most": most}
        rows = await self._engine.run(lambda connection: connection.execute(statement, given).all())
        return [read_record(row)[0] for row in rows]

    async def release(self, id: str, /) -> bool:
        """Set the attempts of a record back to 0, so that the next pass tries it. Returns False if no such record is
        pending."""
        released = await self._execute(self._statements.release, id=self._text_parameter(id))
        if released:
            await self._wake_relays()
        return released == 1

    async def count_published(self, since: datetime, until: datetime, /) -> int:
        """Return the number of kept records that were published in this time. Discarded ones do not count."""
        statement = self._statements.count_published
        given = {"since": to_millis(since), "until": to_millis(until)}
        return int(await self._engine.run(lambda connection: connection.execute(statement, given).scalar_one()))

    async def release_published(self, since: datetime, until: datetime, after: int, most: int, /) -> Sequence[int]:
        """Make the next of those records pending again, behind the position `after`. Return their positions."""
        sql = self._statements
        given = {"since": to_millis(since), "until": to_millis(until), "after": after, "most": most}
        seqs = await self._engine.run(lambda connection: connection.execute(sql.find_published, given).scalars().all())
        if seqs:
            await self._execute(sql.release_published, seqs=seqs)
            await self._wake_relays()
        return seqs

    async def discard(self, id: str, reason: str, /) -> bool:
        """Give up a record that has failed, so that records behind it can be published.

        It is kept like a published one, with the reason as its last error. Returns False if it has not failed, or if a
        relay is trying it now. A record that the broker has left unconfirmed can always be discarded, but may arrive.
        """
        error = {"error": f"{DISCARDED}{reason}"}
        discarded = await self._record_errors(error, self._statements.discard, id=self._text_parameter(id))
        if discarded:
            await self._wake_relays()
        return discarded == 1

    async def purge(self, *, before: datetime | None = None, batch: int = 1_000) -> int:
        """Delete at most `batch` records that were published before `before` and return their number. Default: `keep`
        ago."""
        check_range("batch", batch, 1)
        if before is not None and before.utcoffset() is None:
            raise ConfigurationError(f"before={before.isoformat()} is naive; give it a time zone, for example UTC")
        if before is None:
            # This read has its own transaction: `with_savepoints()` refuses a write after a read whose result has
            # changed.
            now = await self._engine.run(lambda connection: connection.execute(self._statements.now).scalar_one())
            limit = now - self.keep // _MILLISECOND
        else:
            limit = to_millis(before)
        given = {"before": limit, "most": batch}
        return await self._engine.run(lambda connection: connection.execute(self._statements.purge, given).rowcount)

    # Running statements

    async def _read_number(self, statement: TextClause, **given: object) -> int | None:
        found = await self._engine.run(lambda connection: connection.execute(statement, given).scalar())
        return None if found is None else int(found)

    async def _execute(self, statement: Any, **given: object) -> int:
        with self._engine.translate_errors(self._table):
            return await self._engine.run(lambda connection: connection.execute(statement, given).rowcount)

    async def _record_errors(self, errors: Mapping[str, str], statement: Any, **given: object) -> int:
        """Run the statement with error texts, by parameter. Characters that the database cannot store are escaped."""
        kept = {name: _storable_error(error) for name, error in errors.items()}
        try:
            return await self._execute(statement, **kept, **given)
        except DataError, UnicodeEncodeError:
            escaped = {name: _ascii_error(error) for name, error in kept.items()}
            if escaped == kept:
                raise
            return await self._execute(statement, **escaped, **given)

    async def _wake_relays(self) -> None:
        if self._statements.notify is not None:
            notify = self._statements.notify
            await self._engine.run(lambda connection: connection.execute(notify).all())
        self._commits.notify()

    def _text_parameter(self, text: str) -> Any:
        return text_parameter(self._engine.kind, text)


def _record_and_end(row: Any) -> tuple[OutboxRecord, datetime | None]:
    return read_record(row)[0], None if row.published_at is None else from_millis(row.published_at)


def _storable_error(error: str) -> str:
    return error.replace("\0", "").encode(errors="replace").decode()[:ERROR_LIMIT]


def _ascii_error(error: str) -> str:
    return error.encode("ascii", "backslashreplace").decode()[:ERROR_LIMIT]

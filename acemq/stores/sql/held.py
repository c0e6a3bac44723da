"""The messages of held keys, in a table beside the claims of `once`. See `acemq.patterns.ordered.held`."""

import json
import re
from collections.abc import Collection
from datetime import UTC, datetime, timedelta
from itertools import accumulate
from typing import Any

import msgspec
from sqlalchemy import ColumnElement, Connection, Engine, TextClause, func, inspect, or_, select, text
from sqlalchemy.exc import DBAPIError
from sqlalchemy.ext.asyncio import AsyncEngine

from acemq._drivers.sql.compiled import execute_compiled
from acemq._drivers.sql.database import Work
from acemq._drivers.sql.dialects import DIALECTS, ErrorKind
from acemq._drivers.sql.errors import is_refused_login
from acemq._drivers.sql.home_schema import HomeSchema
from acemq.core import headers as h
from acemq.core.claims.idempotency import Lookup
from acemq.core.envelope import to_millis
from acemq.core.transport import AmqpProperties, Delivery
from acemq.stores.held import HELD_TABLE, HeldRow, StoredKey
from acemq.stores.sql.store_engine import EngineSource, quoted_name
from acemq.stores.sql.table_store import TableStore
from acemq.stores.sql.tables import held_table

PAGE_MESSAGES = 50
PAGE_BYTES = 1_000_000
"""A page ends with the message that fills it."""
_EPOCH = datetime.fromtimestamp(0, UTC)
_WITH_PLACE = re.compile(r"(.+) \(raised in (\S+:\S+)\)", re.DOTALL)
_HAS_KEY = "SELECT min(seq) FROM {} WHERE key_hash = :key_hash AND name = :name"
_HAS_PARTITION = "SELECT min(key_hash) FROM {} WHERE partition_number = :number AND name = :name"
# SQLite can give the number of a deleted row to a new one, so the id has to match, too.
_DELETE = "DELETE FROM {} WHERE seq = :seq AND key_hash = :key_hash AND message_id = :id"


class _Properties(msgspec.Struct, omit_defaults=True):
    """The further fields of a `Delivery` that its handler, its claim or its dead letter needs."""

    queue: str
    exchange: str
    routing_key: str
    content_type: str | None = None
    reply_to: str | None = None
    ordering_key: str | None = None
    amqp: AmqpProperties | None = None
    enqueued_at: datetime | None = None
    partition: str = ""


class DbHeldStore(TableStore):
    """A key is held while it has a row. The messages are read as deliveries whose `receipt` is their `HeldRow`."""

    def __init__(self, engine: AsyncEngine | Engine | str) -> None:
        source = EngineSource(engine, None, None, schema=None)
        super().__init__(source, source.table_name(HELD_TABLE, "held"), held_table, part="held")
        self._statements: dict[tuple[str, str | None], TextClause] = {}
        self._c = self._table.c
        self._facts = [each for each in self._c if each.name not in ("body", "headers", "properties")]

    def _set_up(self) -> None:
        super()._set_up()
        self._home = HomeSchema(self._table, self._engine.kind, self._source.engine)

    # In the transaction of a claim

    def lookup_on(self, connection: Connection, name: str, key_hash: int) -> Lookup:
        """Return the query of `has_key_on`, for the statement of a claim."""
        given: dict[str, object] = {"name": self._stored_name(name), "key_hash": key_hash}
        return Lookup(self._statement(connection, _HAS_KEY).text, given)

    def has_key_on(self, connection: Connection, name: str, key_hash: int) -> bool:
        given = {"name": self._stored_name(name), "key_hash": key_hash}
        return execute_compiled(connection, self._statement(connection, _HAS_KEY), given).scalar() is not None

    def has_partition_on(self, connection: Connection, name: str, partition: int) -> bool:
        given = {"name": self._stored_name(name), "number": partition}
        return execute_compiled(connection, self._statement(connection, _HAS_PARTITION), given).scalar() is not None

    def remove_on(self, connection: Connection, row: HeldRow) -> bool:
        """Return False if the row was gone."""
        given = {"seq": row.seq, "key_hash": row.key_hash, "id": _escaped(row.message_id)}
        return execute_compiled(connection, self._statement(connection, _DELETE), given).rowcount == 1

    def _statement(self, connection: Connection, template: str) -> TextClause:
        """The statement names the schema, because the caller may have switched to another."""
        schema = self._home.find(connection)
        if (template, schema) not in self._statements:
            table = quoted_name(self._table, self._engine.dialect, schema)
            self._statements[template, schema] = text(template.format(table))
        return self._statements[template, schema]

    # Writing

    async def add(self, row: HeldRow, delivery: Delivery) -> None:
        """Put a message behind the others of its key."""
        properties = msgspec.convert(delivery, _Properties, from_attributes=True)
        values = {
            "name": self._stored_name(row.name),
            "partition_number": row.partition,
            "partition_count": row.partitions,
            "key_hash": row.key_hash,
            "order_key": None if row.key is None else _escaped(row.key),
            "message_id": _escaped(row.message_id),
            "held_at": to_millis(row.held_at),
            "last_error": _stored_error(row),
            "attempts": row.attempts,
            "crashes": row.crashes,
            "body_size": len(delivery.body),
            "body": delivery.body,
            "headers": h.to_text(delivery.headers, arrived=True),
            "properties": json.dumps(msgspec.to_builtins(properties)),
        }
        await self._run(lambda connection: connection.execute(self._table.insert(), values))

    async def update(self, row: HeldRow) -> None:
        """Store the error and the counts, unless the row is locked. Its holder may be a frozen process."""
        is_row = (self._c.seq == row.seq) & (self._c.message_id == _escaped(row.message_id))
        values = {"last_error": _stored_error(row), "attempts": row.attempts, "crashes": row.crashes}

        unlocked = select(self._c.seq).where(is_row).with_for_update(skip_locked=True)

        def work(connection: Connection) -> None:
            if self._engine.kind == "sqlite" or connection.execute(unlocked).first():
                connection.execute(self._table.update().where(is_row).values(values))

        await self._run(work)

    async def remove(self, row: HeldRow) -> None:
        await self._run(lambda connection: self.remove_on(connection, row))

    # Reading

    async def exists(self) -> bool:
        """Whether the database has the table. Asking for it leaves no error in the server's log."""
        return await self._engine.run_urgently(lambda own: inspect(own).has_table(self.name, self._table.schema))

    async def keys_if_readable(self, name: str, partitions: range | None = None) -> list[StoredKey] | None:
        """Return `None` if there is no table, or if this role may not read it, as when it is another program's."""
        try:
            return await self.keys(name, partitions) if await self.exists() else None
        except DBAPIError as error:
            is_denied = DIALECTS[self._engine.kind].error_kind(error) is ErrorKind.DENIED
            if is_denied and not is_refused_login(error) and self._engine.kind != "sqlite":  # SQLite has no roles.
                return None
            raise

    async def count_keys(self, name: str) -> int:
        query = select(func.count(self._c.key_hash.distinct())).where(self._is_of(name))
        return await self._run(lambda connection: connection.execute(query).scalar_one())

    async def names(self) -> set[str]:
        """Return the names of the ordered queues that have held keys."""
        query = select(self._c.name).distinct()
        return set(map(_name, await self._run(lambda connection: connection.execute(query).scalars().all())))

    async def keys(self, name: str, partitions: range | None = None, key_hash: int | None = None) -> list[StoredKey]:
        """Return the held keys of an ordered queue, the oldest first. The further arguments narrow the search."""
        c = self._c
        grouped = select(func.min(c.seq).label("first_seq"), func.count().label("messages")).where(self._is_of(name))
        if partitions is not None:
            grouped = grouped.where(c.partition_number.between(partitions[0], partitions[-1]))
        if key_hash is not None:
            grouped = grouped.where(c.key_hash == key_hash)
        firsts = grouped.group_by(c.key_hash).subquery()
        query = select(*self._facts, firsts.c.messages).join(firsts, c.seq == firsts.c.first_seq).order_by(c.seq)
        with self._engine.translate_errors(self._table):
            found = await self._engine.run_urgently(lambda connection: connection.execute(query).all())
        return [StoredKey(_row(each), each.messages) for each in found]

    async def first_of_key(self, name: str, key_hash: int, *, alone: bool) -> list[Delivery]:
        """Return the first page of a key's messages, or its first message `alone`."""
        return await self._page(self._is_of(name) & (self._c.key_hash == key_hash), 1 if alone else PAGE_MESSAGES)

    async def after(self, seq: int) -> list[Delivery]:
        """Return the next page of all messages in the table."""
        return await self._page(self._c.seq > seq, PAGE_MESSAGES)

    async def with_ids(self, ids: Collection[str]) -> list[Delivery]:
        """Return the first messages that have one of these ids."""
        query = select(self._table).where(self._c.message_id.in_([_escaped(each) for each in ids]))
        query = query.order_by(self._c.seq).limit(PAGE_MESSAGES)
        found = await self._run(lambda connection: connection.execute(query).all())
        return [each for each in map(_delivery, found) if each.message_id in ids]  # MySQL ignores case.

    async def linked_to(self, id: str) -> list[Delivery]:
        """Return the first messages that have this correlation id or cause. No index has these."""
        names = h.CORRELATION, h.CAUSATION
        members = (h.to_text({name: id}, arrived=True)[1:-1] for name in names)
        has_member = or_(*(self._c.headers.contains(each, autoescape=True) for each in members))
        found = await self._page(has_member, PAGE_MESSAGES)
        return [each for each in found if any(h.text(each.headers.get(name)) == id for name in names)]

    async def _page(self, condition: ColumnElement[bool], most: int) -> list[Delivery]:
        c = self._c

        def read(connection: Connection) -> list[Delivery]:
            sizes = connection.execute(select(c.seq, c.body_size).where(condition).order_by(c.seq).limit(most)).all()
            if not sizes:
                return []
            before = accumulate((each.body_size for each in sizes[:-1]), initial=0)
            fitting = sum(total < PAGE_BYTES for total in before)
            query = select(self._table).where(condition).order_by(c.seq).limit(fitting)
            return [_delivery(each) for each in connection.execute(query)]

        return await self._run(read)

    async def _run[R](self, work: Work[R]) -> R:
        """On a server each statement commits by itself, so that a frozen process keeps no lock."""
        with self._engine.translate_errors(self._table):
            return await self._engine.run(work, None if self._engine.kind == "sqlite" else "AUTOCOMMIT")

    def _is_of(self, name: str) -> ColumnElement[bool]:
        return self._c.name == self._stored_name(name)

    def _stored_name(self, name: str) -> str | bytes:
        return name.encode() if self._engine.kind == "mysql" else name


def _name(stored: str | bytes) -> str:
    return stored if isinstance(stored, str) else bytes(stored).decode()


def _stored_error(row: HeldRow) -> str:
    """The place stands in the text of the error, so the table needs no column for it."""
    return _escaped(row.error if row.raised_in is None else f"{row.error} (raised in {row.raised_in})")


def _row(found: Any) -> HeldRow:
    error = _unescaped(found.last_error)
    placed = _WITH_PLACE.fullmatch(error)
    return HeldRow(
        seq=found.seq,
        name=_name(found.name),
        partition=found.partition_number,
        partitions=found.partition_count,
        key_hash=found.key_hash,
        key=None if found.order_key is None else _unescaped(found.order_key),
        message_id=_unescaped(found.message_id),
        held_at=_EPOCH + timedelta(milliseconds=found.held_at),
        error=placed[1] if placed else error,
        raised_in=placed[2] if placed else None,
        attempts=found.attempts,
        crashes=found.crashes,
    )


def _delivery(found: Any) -> Delivery:
    row = _row(found)
    properties = msgspec.convert(json.loads(found.properties), _Properties)
    properties.enqueued_at = properties.enqueued_at or row.held_at  # Not each broker says it, and 0.7 has not kept it.
    return Delivery(
        body=bytes(found.body),
        headers=h.from_text(found.headers),
        message_id=row.message_id,
        deliveries=1,
        receipt=row,
        **msgspec.structs.asdict(properties),
    )


def _escaped(value: str) -> str:
    """Return the text in printable ASCII, which a database takes whatever its encoding is."""
    return value.encode("unicode_escape").decode()


def _unescaped(value: str) -> str:
    return value.encode().decode("unicode_escape")

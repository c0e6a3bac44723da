"""Where the stores of these tests live: in memory, and in databases whose clock a test may move."""

import sqlite3
import threading
import warnings
from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager, contextmanager
from datetime import UTC, datetime, timedelta
from pathlib import Path
from types import SimpleNamespace
from typing import Any
lazy from unittest.mock import patch

from sqlalchemy import event, text
from sqlalchemy.engine import Engine
from sqlalchemy.ext.asyncio import AsyncEngine, AsyncSession, create_async_engine
lazy import pytest

from acemq import (
    DbIdempotencyStore,
    DbOutboxStore,
    IdempotencyStore,
    MemoryIdempotencyStore,
    MemoryOutboxStore,
    OutboxRecord,
    with_savepoints,
)
from acemq.core.clock import MovableClock
from acemq.core.envelope import from_millis, to_millis
from acemq.stores.sql import store_engine
from tests.services import MariaDB, RedisServer
lazy from acemq import RedisIdempotencyStore
lazy from acemq._drivers.redis import LuaScript
lazy from acemq.stores.redis import idempotency as redis_idempotency

type Outbox = DbOutboxStore | MemoryOutboxStore
DATABASES = ("sqlite", "postgresql", "mariadb")

DRIVERS = {
    "sqlite": "sqlite+aiosqlite",
    "postgresql": "postgresql+asyncpg",
    "psycopg": "postgresql+psycopg",
    "mariadb": f"{MariaDB.scheme}+asyncmy",
}


def begins_itself(engine: Engine) -> None:
    """SQLite as a database: a transaction begins where SQLAlchemy says so, and savepoints are in it."""

    with_savepoints(engine)

    @event.listens_for(engine, "connect")
    def connected(connection: Any, _: object) -> None:
        connection.execute("PRAGMA journal_mode = WAL")
        connection.execute("PRAGMA foreign_keys = ON")


def url_for(kind: str, request: pytest.FixtureRequest, folder: Path) -> str:
    """A database of the test's own."""
    if kind == "sqlite":
        return f"{DRIVERS[kind]}:///{folder / 'test.db'}"
    fixture = "mariadb_url" if kind == "mariadb" else "postgres_url"
    url: str = request.getfixturevalue(fixture)
    return f"{DRIVERS[kind]}:{url.partition(':')[2]}"


def engine_for(url: str, **options: Any) -> AsyncEngine:
    engine = create_async_engine(url, **options)
    if engine.dialect.name == "sqlite":
        begins_itself(engine.sync_engine)
    return engine


@contextmanager
def engine_away(folder: Path) -> Iterator[AsyncEngine]:
    """An engine whose SQLite file cannot be opened.

    After each attempt, aiosqlite's thread reports its end to the loop. If that has closed by then, the next test fails.
    """
    threads: list[threading.Thread] = []

    def open_file(*arguments, **options) -> sqlite3.Connection:
        threads.append(threading.current_thread())
        return sqlite3.Connection(*arguments, **options)

    yield create_async_engine(f"sqlite+aiosqlite:///{folder}/missing/shop.db", connect_args={"factory": open_file})
    for thread in threads:
        thread.join()


def minimal(store: Outbox) -> Any:
    """The outbox store without any of the optional methods."""
    required = ("add", "add_sync", "claim", "published", "failed", "give_back", "pending_count")
    return SimpleNamespace(**{name: getattr(store, name) for name in required})


class Place:
    """In memory, with a clock of its own."""

    name = "memory"

    def __init__(self) -> None:
        self.clock = MovableClock(datetime.now(UTC))

    async def outbox(self, **options: Any) -> Outbox:
        with warnings.catch_warnings():
            warnings.simplefilter("ignore")
            return MemoryOutboxStore(clock=self.clock, **options)

    async def claims(self) -> IdempotencyStore:
        return MemoryIdempotencyStore(clock=self.clock)

    async def add(self, store: Outbox, *records: OutboxRecord) -> list[bool]:
        """Committed."""
        assert isinstance(store, MemoryOutboxStore)
        return [await store.add(record) for record in records]

    async def advance(self, by: timedelta) -> None:
        await self.clock.advance(by)

    async def lease(self, store: Outbox, id: str, until_ms: int) -> None:
        """As if somebody had claimed it until then."""
        assert isinstance(store, MemoryOutboxStore)
        store._rows[id].leased_until = from_millis(until_ms)


class Sql(Place):
    """A database whose time is what a row says, once a test has moved it."""

    def __init__(self, name: str, engine: AsyncEngine) -> None:
        super().__init__()
        self.name, self.engine = name, engine

    def session(self) -> AsyncSession:
        return AsyncSession(self.engine, expire_on_commit=False)

    async def outbox(self, **options: Any) -> DbOutboxStore:
        """Without a wait after a failure, unless it is given one."""
        store = DbOutboxStore(self.engine, **{"backoff": timedelta(0), **options})
        await store.create()
        return store

    async def claims(self) -> DbIdempotencyStore:
        store = DbIdempotencyStore(self.engine)
        await store.create()
        return store

    async def add(self, store: Outbox, *records: OutboxRecord) -> list[bool]:
        assert isinstance(store, DbOutboxStore)
        async with self.session() as session, session.begin():
            return [await store.add(record, session) for record in records]

    async def set_clock(self, now: datetime) -> None:
        self.clock = MovableClock(now)
        await self._tell()

    async def advance(self, by: timedelta) -> None:
        await self.clock.advance(by)
        await self._tell()

    async def lease(self, store: Outbox, id: str, until_ms: int) -> None:
        await self.execute("UPDATE acemq_outbox SET leased_until = :until WHERE id = :id", until=until_ms, id=id)

    async def _tell(self) -> None:
        await self.execute("UPDATE test_clock SET ms = :ms", ms=to_millis(self.clock.now()))

    async def execute(self, statement: str, **given: Any) -> list[Any]:
        async with self.engine.begin() as connection:
            result = await connection.execute(text(statement), given)
            return list(result.all()) if result.returns_rows else []


@asynccontextmanager
async def place_at(name: str, url: str, *, movable: bool = False) -> AsyncIterator[Sql]:
    """`movable`: stores that are made here go by the clock of the place."""
    engine = engine_for(url)
    place = Sql(name, engine)
    now: dict[Any, str] = dict.fromkeys(store_engine.NOW_MILLISECONDS, "(SELECT ms FROM test_clock)")
    try:
        if movable:
            await place.execute("CREATE TABLE test_clock (ms BIGINT)")
            await place.execute("INSERT INTO test_clock VALUES (0)")
            await place.set_clock(datetime.now(UTC))
        with patch.dict(store_engine.NOW_MILLISECONDS, now if movable else {}):
            yield place
    finally:
        await engine.dispose()


class InRedis(Place):
    """A Redis server on which the store reads the time from a list."""

    name = "redis"

    def __init__(self, server: RedisServer, store: RedisIdempotencyStore) -> None:
        super().__init__()
        self._server, self._store = server, store

    async def claims(self) -> RedisIdempotencyStore:
        return self._store

    async def advance(self, by: timedelta) -> None:
        await self.clock.advance(by)
        seconds, milliseconds = divmod(to_millis(self.clock.now()), 1000)
        self._server.execute("LPUSH", "test_clock", milliseconds * 1000, seconds)


@asynccontextmanager
async def movable_place(kind: str, request: pytest.FixtureRequest, folder: Path) -> AsyncIterator[Place]:
    """A place for idempotency claims, with a clock that the test may move."""
    if kind == "memory":
        yield Place()
    elif kind == "redis":
        server = request.getfixturevalue("redis_server")
        source = redis_idempotency._SCRIPT.source.decode().replace("'TIME'", "'LRANGE', 'test_clock', 0, 1")
        with patch.object(redis_idempotency, "_SCRIPT", LuaScript(source)):
            async with RedisIdempotencyStore(server.url) as store:
                in_redis = InRedis(server, store)
                await in_redis.advance(timedelta())
                yield in_redis
    else:
        async with place_at(kind, url_for(kind, request, folder), movable=True) as place:
            yield place

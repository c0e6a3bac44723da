"""Records for an outbox, and what its relay has made of them."""

from datetime import timedelta
from typing import Any

import pytest

from acemq import AceMQ, Envelope, MemoryOutboxStore, OutboxRecord, Topology
from acemq.engine.connection import runtime_of
from tests.stores.places import Sql
from tests.support.tiers import full_after
from tests.support.waiting import until_async
from tests.transports.sql.bulk_rows import numbers

SERVERS = pytest.mark.parametrize("place", full_after(1, ["postgresql", "mariadb"]), indirect=True)
EACH = pytest.mark.parametrize("place", full_after(1, ["sqlite", "postgresql", "mariadb"]), indirect=True)
POSTGRES = pytest.mark.parametrize("place", full_after(1, ["postgresql", "psycopg"]), indirect=True)
LISTENING = "FROM pg_stat_activity WHERE query LIKE 'LISTEN%' AND datname = current_database()"


async def fill(engine, name, count, published_at, key="concat('k', mod(n, 20))"):
    columns = "id, order_key, exchange_name, routing_key, body, headers, created_at, published_at"
    async with engine.begin() as connection:
        await connection.exec_driver_sql(
            f"INSERT INTO acemq_outbox ({columns}) SELECT concat('{name}', n), {key}, '', 'q', '', "
            f"'{{}}', n, {published_at} FROM {numbers(connection, count)}"
        )


def record(id: str, *, queue: str = "q", key: str | None = None, payload: object = 1) -> OutboxRecord:
    return OutboxRecord.of("", queue, payload, envelope=Envelope.of("t", id=id), key=key)


class Log:
    """The ids that this connection has handed to its transport for the library, in order."""

    def __init__(self, mq: AceMQ) -> None:
        self.ids: list[str] = []
        publish_copies = runtime_of(mq).producer.publish_copies

        async def logged(batch: Any, within: timedelta) -> Any:
            self.ids += [outgoing.message_id for outgoing in batch]
            return await publish_copies(batch, within)

        runtime_of(mq).producer.publish_copies = logged

    def of(self, prefix: str) -> list[str]:
        return [id for id in self.ids if id.startswith(prefix)]


@pytest.fixture
async def log(mq: AceMQ) -> Log:
    await mq.declare(Topology().queue("q"))
    return Log(mq)


async def drained(store: Any) -> None:
    async def nothing_is_pending() -> bool:
        return bool(await store.pending_count() == 0)

    await until_async(nothing_is_pending, within=30)


async def listening(place: Sql) -> bool:
    return bool(await place.execute(f"SELECT 1 {LISTENING}"))


def of_key(key, count):
    return [record(f"{key}{number}", key=key) for number in range(count)]


def ids_of(batch):
    return [each.id for each in (*batch.records, *batch.following)]


async def fetched(store, most=100):
    return ids_of(await store.advance(most, [], 0))


async def store_with(*records, **options):
    store = MemoryOutboxStore(max_attempts=1, **options)
    for each in records:
        await store.add(each)
    return store


def of_one_key(queue="q"):
    return [record(f"m-{number}", queue=queue, key="k", payload=number) for number in range(3)]


async def payloads_in(mq, queue="q"):
    return [each.payload for each in await mq.pull_many(queue, int, most=100)]


def failing_with(error):
    async def fail(*arguments, **options):
        raise error

    return fail

"""Any text in headers, names and errors, whatever the encoding; what a database cannot keep costs itself alone."""

import asyncio
import secrets
import sys
from collections.abc import AsyncIterator, Iterator
from datetime import timedelta
from pathlib import Path
from typing import Any

import pytest
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine

import acemq
from acemq import (
    AceMQ,
    DbIdempotencyStore,
    DbOutboxStore,
    Envelope,
    Message,
    OutboxRecord,
    PublishRefusedError,
    RetryPolicy,
    Topology,
)
from tests.support.depths import has_ready
from tests.support.tiers import full_after
from tests.support.waiting import until, until_async
from tests.transports.sql.conftest import url_in
from tests.transports.sql.engines import engine_for

HARD = "5 € für 😀\0"
ENCODINGS = ("UTF8", "LATIN1", "SQL_ASCII")


@pytest.fixture
def url(request: pytest.FixtureRequest, tmp_path: Path) -> Iterator[str]:
    """`request.param`: a database, or an encoding of PostgreSQL and a driver."""
    encoding, _, driver = request.param.partition(" ")
    if encoding not in ENCODINGS:
        yield url_in(encoding, request, tmp_path)
        return
    server = request.getfixturevalue("postgresql")
    name = f"test_{secrets.token_hex(6)}"
    server.execute(f"CREATE DATABASE {name} ENCODING '{encoding}' TEMPLATE template0 LC_COLLATE 'C' LC_CTYPE 'C'")
    yield f"postgresql+{driver}:{server.url_of(name).partition(':')[2]}?create_schema=true"
    server.drop_database(name)


@pytest.fixture
async def mq(url: str) -> AsyncIterator[AceMQ]:
    async with acemq.connect(url) as mq:
        await mq.declare(Topology().queue("q", dead_letter=True).exchange("x", "topic").bind("q", "x", "#"))
        yield mq


of_postgresql = [f"{encoding} {driver}" for encoding in ENCODINGS for driver in ("asyncpg", "psycopg")]
every = pytest.mark.parametrize("url", ["sqlite", "mariadb", *of_postgresql], indirect=True)


@pytest.mark.full
@every
async def test_any_text_in_headers_and_properties_arrives(mq: AceMQ) -> None:
    await mq.send("q", 1, headers={HARD: HARD, "deep": [{HARD: HARD}]}, reply_to="für €", ordering_key="😀")
    (found,) = await mq.pull_many("q", int)
    assert found.headers == {HARD: HARD, "deep": [{HARD: HARD}]}
    assert (found.reply_to, found.delivery.ordering_key) == ("für €", "😀")


@pytest.mark.full
@every
async def test_an_error_of_any_text_is_retried_and_dead_lettered(mq: AceMQ) -> None:
    runs: list[int] = []

    async def handle(message: Message[int]) -> None:
        runs.append(message.payload)
        raise ValueError(HARD)

    async with mq.consume("q", int, handle, retry=RetryPolicy.fixed(2, timedelta(milliseconds=10))):
        await mq.send("q", 1)
        await until_async(lambda: has_ready(mq, "q.dlq", 1))
    assert runs == [1, 1]
    (letter,) = await mq.pull_many("q.dlq", int)
    assert letter.failure is not None
    assert "5 € für 😀" in (letter.failure.text or "")


@pytest.mark.full
@every
async def test_a_routing_key_that_has_no_place_refuses_its_message_alone(
    mq: AceMQ, request: pytest.FixtureRequest
) -> None:
    keys = ["für €" if number in (3, 7) else str(number) for number in range(10)]
    answers = await asyncio.gather(*(mq.publish("x", key, 1) for key in keys), return_exceptions=True)
    refused = {number: answer for number, answer in enumerate(answers) if isinstance(answer, BaseException)}
    assert list(refused) == ([3, 7] if "LATIN1" in request.node.name else [])
    for error in refused.values():
        assert isinstance(error, PublishRefusedError)
        assert "cannot store this" in str(error)
    kept = [key for number, key in enumerate(keys) if number not in refused]
    assert [each.routing_key for each in await mq.pull_many("q", int, most=10)] == kept


@pytest.mark.parametrize("url", full_after(1, ["sqlite", "mariadb", "UTF8 asyncpg"]), indirect=True)
async def test_the_longest_times_are_kept_beside_other_messages(mq: AceMQ) -> None:
    await mq.declare(Topology().queue("kept", ttl=timedelta.max))
    options: dict[int, Any] = {3: {"expires_in": timedelta.max}, 5: {"delay": timedelta.max}}
    await asyncio.gather(*(mq.send("q", number, **options.get(number, {})) for number in range(10)))
    await mq.send("kept", 1, delay=timedelta.max, expires_in=timedelta.max)
    found = await mq.pull_many("q", int, most=10)
    assert [each.payload for each in found] == [0, 1, 2, 3, 4, 6, 7, 8, 9]
    await asyncio.gather(
        *(each.retry(delay=timedelta.max / 2) for each in found[:1]), *(each.accept() for each in found[1:])
    )
    depth = await mq.depth("q")
    assert (depth.ready, depth.held, depth.delayed) == (0, 0, 2)


INSERT = """INSERT INTO acemq_message
(queue_id, state, rank_key, visible_at, enqueued_at, exchange, routing_key, headers, properties, body)
SELECT queue_id, 0, 0, {written_at}, {written_at}, exchange, {key}, headers, {properties}, body FROM acemq_message"""


@pytest.mark.parametrize(
    ("url", "key", "read"),
    full_after(2, [("sqlite", "'k'", "k"), ("mariadb", "x'6bf6'", "k\\xf6"), ("UTF8 asyncpg", "'k'", "k")]),
    indirect=["url"],
)
async def test_a_row_that_cannot_be_read_keeps_nobody(mq: AceMQ, url: str, key: str, read: str) -> None:
    """A name that is not UTF-8 is read with escapes; a time and an expiry of no calendar are a fault of the message."""
    await mq.publish("x", "für €", 1)
    engine = engine_for(url)
    async with engine.begin() as connection:
        for row in (
            {"written_at": 1, "key": key, "properties": "properties"},
            {"written_at": 2**62, "key": "routing_key", "properties": "properties"},
            {"written_at": 1, "key": "routing_key", "properties": f"""'{{"expires_in":{10**21}}}'"""},
        ):
            one = INSERT.format(**row) + " ORDER BY seq LIMIT 1"
            await connection.exec_driver_sql(one)
    await engine.dispose()
    await mq.send("q", 2)
    keys: list[str] = []

    async def handle(message: Message[int]) -> None:
        keys.append(message.routing_key)

    async with mq.consume("q", int, handle):
        await until(lambda: len(keys) == 3)
        await until_async(lambda: has_ready(mq, "q.parked", 2))
    assert sorted(keys) == sorted(["für €", read, "q"])


@pytest.mark.parametrize("url", ["mariadb"], indirect=True)
@pytest.mark.parametrize("charset", ["utf8", "latin1"])
async def test_a_callers_connection_of_another_character_set_sends_any_text(mq: AceMQ, url: str, charset: str) -> None:
    engine = engine_for(url, connect_args={"charset": charset})
    async with acemq.connect(url, engine=engine) as theirs:  # declares and reads over it, too
        await theirs.declare(Topology().queue("für 😀"))
        async with AsyncSession(engine) as session:
            await mq.send("für 😀", 1, headers={HARD: HARD}, transaction=session)
            await mq.publish("x", "für 😀", 2, transaction=session)
            await session.commit()
        (found,) = await theirs.pull_many("für 😀", int)
        assert (found.payload, found.headers) == (1, {HARD: HARD})
    await engine.dispose()
    async with acemq.connect(url) as other:
        (found,) = await other.pull_many("q", int)
        assert found.routing_key == "für 😀"
        assert await other.exists("für 😀")


@pytest.mark.parametrize(
    ("url", "options"),
    full_after(1, [("mariadb", {"connect_args": {"charset": "latin1"}}), ("LATIN1 asyncpg", {}), ("UTF8 asyncpg", {})]),
    indirect=["url"],
)
async def test_the_outbox_records_a_failure_of_any_text(mq: AceMQ, url: str, options: dict[str, Any]) -> None:
    engine = engine_for(url, **options)
    store = DbOutboxStore(engine, max_attempts=1)
    await store.create()
    async with AsyncSession(engine) as session:
        await store.add(OutboxRecord.of("", "q", 1, envelope=Envelope.of("t", id="m")), session)
        await session.commit()
    assert await store.failed("m", HARD, (await store.claim(1)).token)
    (retired,) = await store.retired()
    assert (retired.last_error or "").startswith("5 ")
    assert await store.discard("m", HARD)
    await engine.dispose()


@pytest.mark.parametrize("url", ["mariadb"], indirect=True)
@pytest.mark.parametrize("charset", full_after(1, ["utf8", "latin1"]))
async def test_the_outbox_keeps_names_of_any_text_over_any_connection(mq: AceMQ, url: str, charset: str) -> None:
    engine = engine_for(url, connect_args={"charset": charset, "init_command": "SET sql_mode = ''"})
    store = DbOutboxStore(engine)
    await store.create()
    async with AsyncSession(engine) as session:
        for key in (None, "für 😀"):
            await store.add(OutboxRecord.of("x 😀", "für 😀", 1, key=key), session)
        await session.commit()
    batch = await store.claim(2)
    assert [(each.exchange, each.routing_key) for each in batch.records] == [("x 😀", "für 😀")] * 2
    await engine.dispose()


@pytest.mark.full
@pytest.mark.parametrize("url", ["mariadb", "UTF8 asyncpg", "LATIN1 asyncpg", "LATIN1 psycopg"], indirect=True)
async def test_ids_of_any_text_are_claimed_once(mq: AceMQ, url: str) -> None:
    engine = create_async_engine(url.partition("?")[0]) if "+" in url else engine_for(url)
    store, handled = DbIdempotencyStore(engine), list[str]()
    await store.create()
    ids = ["für 1", "5 €", "😀"]
    async with mq.consume("q", int, lambda message: handled.append(message.id), idempotency=store) as consumer:
        for id in (*ids, *ids):
            await mq.send("q", 1, message_id=id)
        await until(lambda: consumer.counters.acked == 6)
    assert sorted(handled) == sorted(ids)
    async with AsyncSession(engine) as session:
        for id in ids:
            assert (await store.claim_within(f"q:{id}", session)).answer == "duplicate"
    await engine.dispose()


TALK = """
import asyncio, sys, acemq
async def main(url, verb):
    async with acemq.connect(url) as mq:
        if verb == "send":
            await mq.send("q", 1, headers={"h": "5 € 😀"}, ordering_key="für")
        else:
            (found,) = await mq.pull_many("q", int)
            await found.accept()
            print(ascii([found.headers["h"], found.delivery.ordering_key]))
asyncio.run(main(*sys.argv[1:]))
"""


@pytest.mark.full
@pytest.mark.parametrize("url", ["sqlite", "mariadb", "UTF8 asyncpg"], indirect=True)
async def test_the_last_release_and_this_one_read_each_others_text(mq: AceMQ, url: str, released: Path) -> None:
    async def old(verb: str) -> str:
        command = (sys.executable, "-c", TALK, url, verb)
        ran = await asyncio.create_subprocess_exec(*command, cwd=released, stdout=asyncio.subprocess.PIPE)
        out, _ = await ran.communicate()
        assert ran.returncode == 0
        return out.decode().strip()

    await old("send")
    (found,) = await mq.pull_many("q", int)
    await found.accept()
    assert (found.headers, found.delivery.ordering_key) == ({"h": "5 € 😀"}, "für")
    await mq.send("q", 1, headers={"h": "5 € 😀"}, ordering_key="für")
    assert await old("pull") == ascii(["5 € 😀", "für"])

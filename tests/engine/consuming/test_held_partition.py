"""A message that holds up its partition is reported with its key, and with what it waits for."""

import asyncio
from datetime import timedelta
from typing import Annotated

import pytest
from sqlalchemy.ext.asyncio import AsyncSession, async_sessionmaker, create_async_engine

import acemq
from acemq.engine.connection import blocked_loop, runtime_of
from acemq.engine.consuming.watching.stalls import CHECKS_UNTIL_STALLED, StallDetector
from acemq.testing import MessageHarness
from acemq.transports.memory import MemoryBroker, Profile
from tests.support.waiting import until

pytestmark = pytest.mark.real_time  # A thread makes the checks, by the real clock.


@pytest.fixture(autouse=True)
def looks_often(monkeypatch):
    monkeypatch.setattr(blocked_loop, "CHECK_SECONDS", 0.005)
    monkeypatch.setattr(blocked_loop, "CHECKS_UNTIL_BLOCKED", 10**6)


@pytest.fixture
def url(name):
    return f"memory://{name}"


async def problems(mq):
    return " ".join(part.detail for part in (await mq.health()).parts if part.status != "up")


@pytest.mark.parametrize("options", [{}, {"concurrency": 4}], ids=str)
async def test_a_handler_that_hangs_is_reported_once_even_while_other_keys_move(mq, diagnostics, options):
    may_end = asyncio.Event()

    async def book(key: str) -> None:
        if key == "a":
            await may_end.wait()

    def told():
        return [each.message for each in diagnostics if each.name == "acemq.consumer.stalled"]

    ledger = await mq.ordered("ledger", str).partitions(1).keyed_by(str).declare()
    await ledger.send("a", message_id="e-1")
    async with ledger.consume(book, **options):
        while not told():
            await ledger.send("b")
            await asyncio.sleep(0.01)
        health = await problems(mq)
        may_end.set()
        await until(lambda: ledger.counters.handled == ledger.counters.sent)
        assert await problems(mq) == ""
    (line,) = told()
    for text in (line, health):
        assert "message e-1 has held up key 'a' in partition 0 of 'ledger'" in text
        assert "waiting for its handler" in text


@pytest.mark.parametrize(("checks_before", "beginnings"), [(1, ["message e-1"]), (30, ["no message ", "message e-1"])])
async def test_a_wait_before_the_handler_gets_a_report_of_its_own_only_if_it_was_long(mq, checks_before, beginnings):
    has_begun, may_end = asyncio.Event(), asyncio.Event()

    async def book(key: str) -> None:
        has_begun.set()
        await may_end.wait()

    runtime, told = runtime_of(mq), []
    stalls = StallDetector(runtime.consumers, runtime.transport, told.append)
    ledger = await mq.ordered("ledger", str).partitions(1).keyed_by(str).declare()
    async with ledger.consume(book):
        sending = asyncio.create_task(ledger.send("a", message_id="e-1"))
        while not any(isinstance(each, acemq.Consumer) and each.waiting for each in runtime.consumers):
            await asyncio.sleep(0)
        for _ in range(checks_before):
            stalls.check()
        await asyncio.gather(sending, has_begun.wait())
        await ledger.send("b")
        for _ in range(3 * CHECKS_UNTIL_STALLED):
            stalls.check()
        may_end.set()
    assert [each.message[:11] for each in told] == beginnings


async def test_a_wait_for_the_broker_is_not_blamed_on_the_handler(mq, name, queue, caplog):
    async def book(key: str) -> None:
        MemoryBroker.named(name).stall("publish")
        await asyncio.gather(mq.send(queue, 1, timeout=timedelta(hours=1)))

    ledger = await mq.ordered("ledger", str).partitions(1).keyed_by(str).declare()
    await ledger.send("a")
    async with ledger.consume(book):
        await until(lambda: "has held up" in caplog.text)
        MemoryBroker.named(name).release("publish")
    assert f"waiting for a confirm from {queue!r}" in caplog.text


@pytest.mark.full
async def test_a_commit_that_hangs_is_not_blamed_on_the_handler(mq, tmp_path, caplog):
    engine = acemq.with_savepoints(create_async_engine(f"sqlite+aiosqlite:///{tmp_path}/books.db"))
    inbox, sessions = acemq.DbIdempotencyStore(engine), async_sessionmaker(engine)
    is_committing, may_end = asyncio.Event(), asyncio.Event()
    await inbox.create()

    async def get_session():
        async with sessions.begin() as session:
            yield session
            is_committing.set()
            await may_end.wait()

    async def book(key: str, session: Annotated[AsyncSession, acemq.Depends(get_session)]) -> None:
        pass

    ledger = await mq.ordered("ledger", str).partitions(1).keyed_by(str).declare()
    await ledger.send("a")
    async with ledger.consume(mq.once(book, session=sessions, inbox=inbox)):
        await until(lambda: is_committing.is_set() and "has held up" in caplog.text)
        health = await problems(mq)
        may_end.set()
    await engine.dispose()
    assert "waiting for the database to commit" in health


@pytest.mark.full
async def test_a_claim_of_another_process_is_not_blamed_on_the_handler(mq, tmp_path):
    engine = acemq.with_savepoints(create_async_engine(f"sqlite+aiosqlite:///{tmp_path}/books.db"))
    inbox = acemq.DbIdempotencyStore(engine)
    await inbox.create()
    await inbox.claim("taken", lease=timedelta(hours=1))

    async def book(key: str, unit: acemq.UnitOfWork) -> None:
        pass

    ledger = await mq.ordered("ledger", str).partitions(1).keyed_by(str).declare()
    await ledger.send("a")
    async with ledger.consume(mq.once(book, session=async_sessionmaker(engine), inbox=inbox, key=lambda _: "taken")):
        while "waits for message" not in (health := await problems(mq)):
            await asyncio.sleep(0.01)
    await engine.dispose()
    assert "another transaction has its idempotency claim" in health


async def test_a_handler_that_holds_up_a_stream_is_reported(caplog):
    may_end = asyncio.Event()

    async def audit(entry: int) -> None:
        await may_end.wait()

    async with MessageHarness(profile=Profile.RABBITMQ) as harness:
        await harness.mq.declare(acemq.Topology().stream("audit"))
        stream = harness.mq.stream("audit", int)
        await stream.publish_many(range(2))
        async with stream.read(audit, start=acemq.From.first()):
            await until(lambda: "1 in work, waiting for the handler" in caplog.text)
            may_end.set()


@pytest.mark.parametrize("prefetch", [1, 10])
async def test_a_plain_queue_is_reported_if_messages_wait_behind_a_handler_without_a_time_limit(mq, caplog, prefetch):
    may_end = asyncio.Event()

    async def ship(order: int) -> None:
        await may_end.wait()

    await mq.declare(acemq.Topology().queue("limited").queue("endless"))
    for queue in ("limited", "endless"):
        await mq.send_many(queue, [1, 2])
    async with (
        mq.consume("limited", int, ship, concurrency=1, prefetch=prefetch, handler_timeout=3_600),
        mq.consume("endless", int, ship, concurrency=1, prefetch=prefetch),
    ):
        await until(lambda: "1 in work, waiting for the handler" in caplog.text)
        health = await problems(mq)
        may_end.set()
    assert ("'endless'" in health, "'limited'" in health) == (True, False)

"""A partition keeps its order when a consumer with the default prefetch follows one that has fetched more."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

import pytest

import acemq
from acemq import TopologyMode
from acemq.transports.rabbitmq import methods, quorum
from tests.stored.on_rabbitmq import leave_a_prefetch_mark
from tests.support.waiting import until, until_async

COUNT = 600


class Books:
    """A partition with the messages 0, 1, 2, … of one key."""

    def __init__(self, mq, ledger):
        self.mq, self.ledger = mq, ledger
        self.handled = []
        self.mark = f"acemq.owner.{ledger.queues[0]}:prefetch"

    @asynccontextmanager
    async def stuck_after(self, count, **options):
        """Enter when the consumer has handled so many further messages, and has begun the next."""
        end = len(self.handled) + count
        is_stuck = asyncio.Event()

        async def apply(number: int):
            if len(self.handled) == end:
                is_stuck.set()
                await asyncio.Event().wait()
            self.handled.append(number)

        async with self.ledger.consume(apply, **options) as consumer:
            await until(is_stuck.is_set)
            yield consumer
            await consumer.close(0.05)

    async def deploy(self, count, **options):
        async with self.stuck_after(count, **options):
            pass

    async def expect_fetched(self, count):
        async def has_fetched():
            return await self.ledger.depths() == {0: COUNT - len(self.handled) - count}

        await until_async(has_fetched)

    async def expect_order(self):
        await self.deploy(COUNT - len(self.handled) - 1, prefetch=1_000)
        assert self.handled == list(range(COUNT - 1))

    async def has_mark(self):
        return await self.mq.exists(self.mark, "exchange")


def described(mq, name):
    return mq.ordered(name, int).partitions(1).keyed_by(lambda _: "one")


@pytest.fixture
async def books(rabbit_url, name) -> AsyncIterator[Books]:
    async with acemq.connect(rabbit_url) as mq:
        books = Books(mq, await described(mq, name).declare())
        await books.ledger.send_many(range(COUNT))
        yield books
        await mq.delete(books.ledger.queues[0])
        assert not await books.has_mark()


@pytest.mark.parametrize(
    ("before", "fetched", "after"),
    [
        ({"concurrency": 2}, 256, {}),
        pytest.param({"prefetch": 11}, 11, {}, marks=pytest.mark.full),
        pytest.param({"concurrency": 150}, 300, {"concurrency": 2}, marks=pytest.mark.full),
    ],
    ids=["without concurrency", "without prefetch", "with less concurrency"],
)
async def test_the_next_consumer_takes_all_returned_messages(books, before, fetched, after):
    async with books.stuck_after(2, **before):
        await books.expect_fetched(fetched)
    async with books.stuck_after(0, **after):
        await books.expect_fetched(fetched)
    async with books.stuck_after(3, **after):
        await books.expect_fetched(fetched - 3)
    await books.expect_order()


@pytest.mark.full
async def test_the_mark_of_release_0_9_is_followed(books, rabbit_url):
    await asyncio.to_thread(leave_a_prefetch_mark, rabbit_url, books.ledger.queues[0])
    async with books.stuck_after(0):
        await books.expect_fetched(11)


async def test_the_mark_ends_when_the_returned_messages_are_done(books):
    await books.deploy(2, concurrency=2)
    async with books.stuck_after(255):
        assert await books.has_mark()
    await books.deploy(0, concurrency=2)
    async with books.stuck_after(256):
        assert not await books.has_mark()
        await books.expect_fetched(1)
    async with books.stuck_after(1):
        await books.expect_fetched(1)
    await books.expect_order()


@pytest.mark.full
async def test_the_mark_ends_at_once_without_a_backlog(books):
    await books.deploy(COUNT - 1, concurrency=2)
    assert await books.has_mark()
    async with books.stuck_after(0):
        assert not await books.has_mark()


@pytest.mark.full
@pytest.mark.parametrize(("options", "fetched"), [({"concurrency": 2}, 256), ({"concurrency": 150}, 300)])
async def test_an_unchanged_program_fetches_no_more_than_before(books, options, fetched):
    await books.deploy(2, **options)
    async with books.stuck_after(5, **options):
        await books.expect_fetched(fetched)


@pytest.mark.full
async def test_an_explicit_prefetch_wins_and_leaves_the_mark(books):
    await books.deploy(2, concurrency=2)
    async with books.stuck_after(256, prefetch=3):
        await books.expect_fetched(3)
    async with books.stuck_after(0):
        await books.expect_fetched(256)


@pytest.mark.full
async def test_returns_during_a_failure_keep_the_order(books):
    tries = []

    async def refuse(number: int):
        tries.append(number)
        raise OSError("away")

    await books.deploy(2, concurrency=2)
    async with books.ledger.consume(refuse, retry=acemq.RetryPolicy.fixed(50, 0.2), hold=0.05):
        await until(lambda: len(tries) > 3)
    assert set(tries) == {2}
    await books.expect_order()


@pytest.mark.full
async def test_a_takeover_during_an_election_follows_the_mark(books, monkeypatch):
    counting = quorum._counting
    answers_without_leader = [quorum.QueueCounts(0, 0)]

    @asynccontextmanager
    async def counting_during_election(connection, queue):
        async def ask():
            return answers_without_leader.pop() if answers_without_leader else await ask_leader()

        async with counting(connection, queue) as ask_leader:
            yield ask

    await books.deploy(2, concurrency=2)
    await books.expect_fetched(0)
    monkeypatch.setattr(quorum, "_counting", counting_during_election)
    await books.deploy(3)
    assert not answers_without_leader
    await books.expect_order()


@pytest.mark.full
async def test_a_consumer_that_never_fetches_ahead_only_looks_once(books, monkeypatch):
    names = []

    def noting(method, name_in):
        def call(channel, *given, **options):
            names.append(name_in(*given, **options))
            return method(channel, *given, **options)

        return call

    monkeypatch.setattr(methods, "check", noting(methods.check, lambda kind, name: name))
    monkeypatch.setattr(methods, "delete", noting(methods.delete, lambda kind, name: name))
    monkeypatch.setattr(methods, "declare", noting(methods.declare, lambda declared: declared.name))
    await books.deploy(20)
    assert [each for each in names if each.startswith(books.mark)] == [books.mark]


@pytest.mark.full
async def test_the_mark_needs_no_publish_during_an_alarm(books, rabbitmq):
    await asyncio.to_thread(rabbitmq.set_memory_alarm, True)
    try:
        await books.deploy(2, concurrency=2)
        await books.deploy(3)
        await books.expect_order()
    finally:
        await asyncio.to_thread(rabbitmq.set_memory_alarm, False)


@pytest.mark.full
@pytest.mark.parametrize(("locks", "may_mark"), [(".*", True), (r".*\.0(:spare|:node)?", False)])
async def test_the_rights_for_the_lock_are_enough(books, rabbitmq, name, caplog, locks, may_mark):
    user = name[-16:]
    owner = rf"acemq\.owner\.{locks}"
    await asyncio.to_thread(rabbitmq.ctl, "add_user", user, "pw")
    try:
        rights = f"^{owner}$", r"^amq\.default$", f"^({owner}|{name}.*)$"
        await asyncio.to_thread(rabbitmq.ctl, "set_permissions", user, *rights)
        async with acemq.connect(rabbitmq.url_as(user, "pw"), topology=TopologyMode.NONE) as mq:
            books.ledger = await described(mq, name).declare()
            await books.deploy(2, concurrency=2)
            if may_mark:
                await books.deploy(3)
            assert await books.has_mark() == may_mark
            await books.expect_order()
    finally:
        await asyncio.to_thread(rabbitmq.ctl, "delete_user", user)
    assert ("cannot note its prefetch" in caplog.text) != may_mark

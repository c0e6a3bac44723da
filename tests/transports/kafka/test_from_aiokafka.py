"""The service of the page "Moving from aiokafka" takes over from its predecessor, and gives way to it again."""

import asyncio
import itertools
from collections import defaultdict
from contextlib import asynccontextmanager

import pytest
from aiokafka import AIOKafkaProducer
from sqlalchemy import select

from tests.support.waiting import until_async
from tests.transports.kafka.client import OtherProgram

pytestmark = [pytest.mark.full, pytest.mark.timeout(240)]

ACCOUNTS = [f"SE-{number}" for number in range(12)]


class Bank:
    """Numbers the transfers of each account by their cents. The table has no key that would hide a second booking."""

    def __init__(self, snippet):
        self.db = snippet("from_aiokafka/bank_db.py")
        self.new = snippet("from_aiokafka/settlement.py")
        self.sent = defaultdict(list)

    async def create_tables(self):
        async with self.db.engine.begin() as connection:
            await connection.run_sync(self.db.Base.metadata.create_all)
        await self.new.app.create_tables()

    def next_transfer(self, account):
        self.sent[account].append(len(self.sent[account]))
        return self.db.Transfer(account, self.sent[account][-1])

    async def request(self, account):
        async with self.db.sessions.begin() as session:
            await self.new.request(self.next_transfer(account), session)

    async def booked(self):
        booked = defaultdict(list)
        async with self.db.sessions() as session:
            for booking in await session.scalars(select(self.db.Booking).order_by(self.db.Booking.number)):
                booked[booking.account].append(booking.cents)
        return booked

    async def until_booked(self, count):
        async def has_enough():
            return total(await self.booked()) >= count

        await until_async(has_enough)


def total(by_account):
    return sum(map(len, by_account.values()))


@asynccontextmanager
async def running(work):
    stop = asyncio.Event()
    async with asyncio.TaskGroup() as tasks:
        tasks.create_task(work(stop))
        yield
        stop.set()


@pytest.fixture
async def bank(snippet, monkeypatch, tmp_path):
    monkeypatch.setenv("DATABASE_URL", f"sqlite+aiosqlite:///{tmp_path}/bank.db?timeout=30")
    made = Bank(snippet)
    await made.create_tables()
    yield made
    await made.db.engine.dispose()


@pytest.fixture
def transfers(kafka):
    """The topic and the group have the names of the page, and so no prefix."""
    cluster = OtherProgram(kafka.address, "")
    cluster.create("transfers", 3)
    yield cluster
    cluster.delete_topics("transfers")


async def test_the_move_and_the_way_back_book_each_transfer_once_and_in_order(
    bank, transfers, snippet, kafka, url, monkeypatch, caplog
):
    old = snippet("from_aiokafka/old_settlement.py")
    monkeypatch.setenv("ACEMQ_URL", url)
    calls = itertools.count()

    async def book_or_fail(transfer, session):
        await bank.db.book(transfer, session)
        if next(calls) in (5, 40):
            raise ConnectionError("the bank is away")

    monkeypatch.setattr(bank.new, "book", book_or_fail)

    async with AIOKafkaProducer(bootstrap_servers=kafka.address, enable_idempotence=True) as producer:

        async def send_a_round():
            for account in ACCOUNTS:
                await old.request(bank.next_transfer(account), producer)

        async def keep_sending(stop):
            while not stop.is_set():
                await send_a_round()
                await asyncio.sleep(0.5)

        async def settle_as_before(stop):
            await old.settle_all(kafka.address, stop)

        await send_a_round()
        async with running(settle_as_before):
            await bank.until_booked(len(ACCOUNTS))
        for _ in range(8):
            await send_a_round()
        assert total(await bank.booked()) == len(ACCOUNTS)

        async with bank.new.app.lifespan():
            async with running(keep_sending):
                await bank.until_booked(total(bank.sent) + 2 * len(ACCOUNTS))
            # The senders change while the records of the old ones still wait.
            await send_a_round()
            for account in ACCOUNTS * 2:
                await bank.request(account)
            await bank.until_booked(total(bank.sent))
        assert await bank.booked() == bank.sent

        # The old consumer also reads what the new sender has written.
        async with bank.new.app.lifespan(consume=False):
            for account in ACCOUNTS:
                await bank.new.transfers.send(bank.next_transfer(account))
        await send_a_round()
        async with running(settle_as_before):
            await bank.until_booked(total(bank.sent))

    assert await bank.booked() == bank.sent
    assert len(transfers.read("transfers")) == sum(transfers.offsets("settlement", "transfers").values())
    assert "murmur2_random" not in caplog.text

"""With `concurrency=`, each key stays in order and each effect is there once, even if a process or a node ends."""

import asyncio
from collections import defaultdict

import pytest

import acemq
from tests.crash.ledger import Entry, Plan, ledger_of
from tests.services import RIPE
from tests.stores.places import place_at, url_for
from tests.support.plain_connection import mq as mq
from tests.support.waiting import until, until_async

pytestmark = [pytest.mark.full, pytest.mark.timeout(900)]

ACCOUNTS = 100


class Bank:
    """Consumers in child processes, and the table of their effects."""

    def __init__(self, place, workers, database, name):
        self.place, self.workers, self.database, self.name = place, workers, database, name

    async def fill(self, url, rounds):
        self.url, self.rounds = url, rounds
        async with acemq.connect(url) as mq, ledger_of(mq, self.name).declare() as ledger:
            await ledger.send_many(Entry(account, number) for number in range(rounds) for account in range(ACCOUNTS))

    def start(self, role="consumer", **plan):
        plan = Plan(self.url, self.workers.record, self.database, self.name, role, concurrency=12, **plan)
        return self.workers.run("tests.crash.ledger", plan)

    async def count(self):
        await asyncio.sleep(0.2)
        return (await self.place.execute("SELECT count(*) FROM effects"))[0][0]

    async def until_handled(self, count):
        async def is_handled():
            return await self.count() >= count

        await until_async(is_handled, within=300)

    async def check(self, without=()):
        await self.until_handled(self.rounds * ACCOUNTS - len(without))
        effects = defaultdict(list)
        for account, number in await self.place.execute("SELECT account, number FROM effects ORDER BY seq"):
            effects[account].append(number)
        for account in range(ACCOUNTS):
            assert effects[account] == [each for each in range(self.rounds) if Entry(account, each) not in without]


@pytest.fixture
async def bank(workers, name, request, tmp_path):
    database = url_for("postgresql", request, tmp_path)
    async with place_at("postgresql", database) as place:
        await place.claims()
        await place.execute("CREATE TABLE effects (seq SERIAL, account INTEGER, number INTEGER)")
        with workers:
            yield Bank(place, workers, database, name)


@pytest.fixture(params=["rabbit", "redis", "postgres"])
def url(request):
    address = request.getfixturevalue(f"{request.param}_url")
    return f"{address}?create_schema=true" if request.param == "postgres" else address


@pytest.mark.ci
async def test_kills(bank, url):
    await bank.fill(url, rounds=15)
    running = [bank.start(seconds=0.1) for _ in range(2)]
    for kill in range(3):
        await bank.until_handled(300 * (kill + 1))
        running[kill % 2].kill()
        running[kill % 2] = bank.start(seconds=0.1)
    await bank.check()


async def kill_amid_batches(bank, role):
    for kill in range(3):
        running = bank.start(role, seconds=0.03)
        await bank.until_handled(250 * (kill + 1))
        running.kill()
    bank.start(role)
    await bank.until_handled(10 * ACCOUNTS)
    transactions = await bank.place.execute("SELECT count(*) FROM effects GROUP BY CAST(xmin AS text)")
    assert max(size for (size,) in transactions) == 8


async def test_kills_amid_ordered_batches(bank, url):
    await bank.fill(url, rounds=10)
    await kill_amid_batches(bank, "ordered batches")
    await bank.check()


async def test_kills_amid_batches_of_a_plain_queue(bank, rabbit_url):
    bank.url, sent = rabbit_url, [(account, number) for account in range(ACCOUNTS) for number in range(10)]
    async with acemq.connect(rabbit_url) as mq:
        await mq.declare(acemq.Topology().queue(bank.name))
        await mq.send_many(bank.name, [Entry(*each) for each in sent])
    await kill_amid_batches(bank, "batches")
    assert sorted(map(tuple, await bank.place.execute("SELECT account, number FROM effects"))) == sent


async def test_a_rolling_restart_of_three_nodes(bank, rabbit_cluster):
    rabbit_cluster.start()
    await bank.fill(rabbit_cluster.url, rounds=20)
    await asyncio.sleep(RIPE)
    for _ in range(2):
        bank.start(seconds=1)
    for node in rabbit_cluster.nodes:
        await bank.until_handled(await bank.count() + 100)
        await asyncio.to_thread(node.stop)
        await asyncio.to_thread(rabbit_cluster.start)
    await bank.check()


async def test_a_handler_that_crashes_its_process_again_and_again(bank, rabbit_url):
    crashing = Entry(7, 1)
    await bank.fill(rabbit_url, rounds=4)
    crashes = 0
    process = bank.start(crashes_at=crashing)
    while await bank.count() < 4 * ACCOUNTS - 1:
        if not process.is_running:
            assert process.exit_code == 9, process.last_words()
            crashes += 1
            assert crashes <= 30
            process = bank.start(crashes_at=crashing)
    await bank.check(without=[crashing])
    assert crashes >= 3


@pytest.mark.parametrize("concurrency", [None, 16])
async def test_all_keys_go_on_after_an_outage_of_the_handlers_system(mq, name, concurrency):
    done, is_away = defaultdict(list), True

    async def book(entry: Entry):
        if is_away:
            raise ConnectionError("away")
        done[entry.account].append(entry.number)

    ledger = await ledger_of(mq, name).declare()
    await ledger.send_many(Entry(account, number) for number in range(3) for account in range(ACCOUNTS))
    async with ledger.consume(book, concurrency=concurrency, hold=4):
        await until(lambda: len(ledger.halted_partitions) == len(ledger.queues))
        is_away = False
        await until(lambda: sum(map(len, done.values())) == 3 * ACCOUNTS and not ledger.halted_partitions)
    assert list(done.values()) == [[0, 1, 2]] * ACCOUNTS

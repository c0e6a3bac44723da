"""From the commit to the handler: each key in order and each effect once, while relays and consumers are killed."""

import asyncio
from collections import defaultdict
from random import Random

import pytest
from sqlalchemy import text

from acemq import App
from tests.crash.ledger import Entry, Plan, ledger_of
from tests.stores.places import place_at, url_for
from tests.support.waiting import until_async

TRANSACTIONS, ACCOUNTS, WRITERS, KILLS = 4_000, 200, 4, 8
NEXT_NUMBER = text("UPDATE accounts SET number = number + 1 WHERE id = :id RETURNING number")
"""Its lock makes the numbers of an account follow the order of the commits."""


@pytest.mark.full
@pytest.mark.timeout(900)
@pytest.mark.parametrize("broker", ["rabbit_url", "redis_url"])
async def test_each_key_stays_in_order_and_each_effect_happens_once(broker, workers, name, request, tmp_path):
    url, database = request.getfixturevalue(broker), url_for("postgresql", request, tmp_path)
    async with place_at("postgresql", database) as place:
        await place.claims()
        await place.execute(f"CREATE TABLE accounts AS SELECT id, 0 AS number FROM generate_series(1, {ACCOUNTS}) id")
        await place.execute("CREATE TABLE effects (seq SERIAL, account INTEGER, number INTEGER)")
        app = App()
        ledger, outbox = ledger_of(app, name), app.outbox(await place.outbox(backoff=None))

        async def write(random):
            for _ in range(TRANSACTIONS // WRITERS):
                account = random.randint(1, ACCOUNTS)
                async with place.session() as session, session.begin():
                    number = await session.scalar(NEXT_NUMBER, {"id": account})
                    await outbox.bind(session).send(ledger, Entry(account, number))

        async def until_handled(count):
            async def is_handled():
                await asyncio.sleep(0.1)
                return (await place.execute("SELECT count(*) FROM effects"))[0][0] >= count

            await until_async(is_handled, within=400)

        def start(role):
            return workers.run("tests.crash.ledger", Plan(url, workers.record, database, name, role))

        roles = ("relay", "consumer", "relay", "consumer")
        running = [start(role) for role in roles]
        async with asyncio.TaskGroup() as writers:
            for seed in range(WRITERS):
                writers.create_task(write(Random(seed)))
            for kill in range(KILLS):
                await until_handled(TRANSACTIONS * (kill + 1) // (KILLS + 4))
                at = kill % len(roles)
                running[at].kill()
                running[at] = start(roles[at])
        await until_handled(TRANSACTIONS)

        async def is_published():
            return not await outbox.store.pending_count()

        await until_async(is_published, within=120)  # a killed relay's last batch, which makes duplicates
        for process in running:
            process.ask_to_end()
        assert [await process.ended() for process in running] == [0] * len(roles), running[0].last_words()

        effects = defaultdict(list)
        for account, number in await place.execute("SELECT account, number FROM effects ORDER BY seq"):
            effects[account].append(number)
        committed = await place.execute("SELECT id, number FROM accounts")
        assert effects == {account: list(range(1, last + 1)) for account, last in committed}

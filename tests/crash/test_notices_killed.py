"""A rejected payment cancels its order once, although both services are killed before and after each commit."""

import asyncio
import secrets
import signal

import pytest

import acemq
from acemq import DbOutboxStore
from tests.crash.cancelled_orders import MOMENTS, REJECTED, Plan, topology
from tests.crash.conftest import remove
from tests.jobs.databases import async_engine, execute
from tests.support.waiting import LIMIT_SECONDS, until, until_async

pytestmark = pytest.mark.full
FOUR_STARTS = 4 * LIMIT_SECONDS
"""A service gets its next message only after the other one has been started and killed up to three times."""


@pytest.fixture(params=["sqlite", "rabbitmq with postgresql"])
def places(request, tmp_path):
    """The URL of the broker, and that of each service's database."""
    if request.param == "sqlite":
        yield f"sqlite:///{tmp_path}/broker.db", {each: f"sqlite:///{tmp_path}/{each}.db" for each in MOMENTS}
        return
    server, names = request.getfixturevalue("postgresql"), {each: f"test_{secrets.token_hex(6)}" for each in MOMENTS}
    yield request.getfixturevalue("rabbit_url"), {each: server.create_database(name) for each, name in names.items()}
    for name in names.values():
        server.drop_database(name)


@pytest.mark.timeout(600)
async def test_the_order_of_a_rejected_payment_is_cancelled_once(places, workers, name):
    url, databases = places
    for database in databases.values():
        execute(database, "CREATE TABLE facts (fact VARCHAR(40))")

    def facts(service):
        return sorted(execute(databases[service], "SELECT fact FROM facts"))

    def start(service, dies=None):
        return workers.run(
            "tests.crash.cancelled_orders", Plan(service, url, databases[service], name, workers.record, dies)
        )

    async def outlive_kills(service):
        for moment in MOMENTS[service]:
            dying = start(service, moment)
            assert await dying.ended(within=FOUR_STARTS) == -signal.SIGKILL, dying.last_words()
        return start(service)

    async def is_idle():
        engines = [async_engine(each) for each in databases.values()]
        waiting = [await DbOutboxStore(each).pending_count() for each in engines]
        for engine in engines:
            await engine.dispose()
        return not any([*waiting, *[(await mq.depth(each)).ready for each in queues]])

    queues = [f"{name}.{each}" for each in ("place", "pay", "failed")]
    async with acemq.connect(url) as mq:
        await mq.declare(topology(url, name))
        for _ in range(2):
            await mq.send(f"{name}.place", REJECTED, message_id="order")
        running = await asyncio.gather(*map(outlive_kills, MOMENTS))
        await until_async(is_idle, within=FOUR_STARTS)
        letters = (await mq.depth(f"{name}.pay.dlq")).ready
        await mq.send(f"{name}.pay", REJECTED, message_id=f"payment-{REJECTED}")
        await mq.send(f"{name}.place", 1)
        await until(lambda: facts("payments") == ["paid 1"], within=FOUR_STARTS)
        await until_async(is_idle, within=FOUR_STARTS)
        for each in running:
            each.ask_to_end()
            assert await each.ended(within=FOUR_STARTS) == 0, each.last_words()
        assert await is_idle()
        assert facts("orders") == [f"cancelled {REJECTED}", "placed 1", f"placed {REJECTED}"]
        assert (await mq.depth(f"{name}.pay.dlq")).ready > max(letters, 1)
        await remove(mq, *queues)

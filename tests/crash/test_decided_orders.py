"""With the guide's recipe for `failures_to=`, each order is paid or cancelled, and never both.

The orders meet duplicates, repeats, kills around each commit, a park, and a replay of all letters.
"""

import asyncio
import itertools
import secrets
import signal

import pytest

import acemq
from acemq import DbOutboxStore, Topology
from tests.crash.decided_orders import MOMENTS, Plan
from tests.jobs.databases import async_engine, execute
from tests.support.waiting import LIMIT_SECONDS, until, until_async

pytestmark = [pytest.mark.full, pytest.mark.timeout(600)]
SEVERAL_STARTS = 4 * LIMIT_SECONDS
QUEUES = ("place", "orders", "orders.failed", "outcomes")
ANSWERS = ("granted", "refused", "doubtful")
"""The id of an order begins with the first answer to its credit check."""


@pytest.fixture(params=["sqlite", "rabbitmq with postgresql"])
def places(request, tmp_path):
    """The URL of the broker, and that of each service's database."""
    if request.param == "sqlite":
        yield f"sqlite:///{tmp_path}/broker.db?lease=2", {each: f"sqlite:///{tmp_path}/{each}.db" for each in MOMENTS}
        return
    server, names = request.getfixturevalue("postgresql"), {each: f"test_{secrets.token_hex(6)}" for each in MOMENTS}
    broker = request.getfixturevalue("start_rabbitmq")()  # The queues of the guide have fixed names.
    yield broker.url, {each: server.create_database(name) for each, name in names.items()}
    for name in names.values():
        server.drop_database(name)


async def test_each_order_is_paid_or_cancelled_and_never_both(places, workers):
    url, databases = places
    execute(databases["orders"], "CREATE TABLE facts (fact VARCHAR(40))")
    has_credit, numbers = False, itertools.count()
    placed = {answer: [] for answer in ANSWERS}

    def start(service, dies=None):
        plan = Plan(service, url, databases[service], workers.record, has_credit, dies)
        return workers.run("tests.crash.decided_orders", plan)

    async def die_at(service, moment):
        dying = start(service, moment)
        assert await dying.ended(within=SEVERAL_STARTS) == -signal.SIGKILL, dying.last_words()

    async def outlive_kills(service):
        for moment in MOMENTS[service]:
            for answer, orders in placed.items():
                orders.append(order := f"{answer}-{next(numbers)}")
                for _ in range(2):
                    await mq.send("place", order, message_id=order)
            await die_at(service, moment)
        return start(service)

    async def is_idle():
        engines = [async_engine(each) for each in databases.values()]
        waiting = [await DbOutboxStore(each).pending_count() for each in engines]
        for engine in engines:
            await engine.dispose()
        depths = [await mq.depth(each) for each in QUEUES]
        return not any([*waiting, *(each.ready or each.held or each.delayed for each in depths)])

    async def finish(running, expected):
        """RabbitMQ does not count unacknowledged messages, so only stopped services show that nothing is left."""
        await until(lambda: len(facts()) >= len(expected), within=SEVERAL_STARTS)
        while True:
            await until_async(is_idle, within=SEVERAL_STARTS)
            for each in running:
                each.ask_to_end()
                assert await each.ended(within=SEVERAL_STARTS) == 0, each.last_words()
            if await is_idle():
                break
            running = [start(service) for service in MOMENTS]
        assert facts() == expected

    def facts():
        return sorted(execute(databases["orders"], "SELECT fact FROM facts"))

    def ends(**states):
        return sorted(f"{order} {state}" for answer, state in states.items() for order in placed[answer])

    async with acemq.connect(url) as mq:
        for queue in QUEUES:
            await mq.declare(Topology().queue(queue))
        running = await asyncio.gather(*map(outlive_kills, MOMENTS))
        await finish(running, ends(granted="paid", refused="cancelled"))

        # Each order would now be paid. A sender repeats some under a new id, and an operator replays all letters.
        has_credit = True
        for order in (*placed["granted"], *placed["refused"][::2]):
            await mq.send("orders", {"id": order, "cents": 500})
        for source, answer in (("orders.dlq", "refused"), ("orders.parked", "doubtful")):
            assert (await mq.replay(source).run(force=True)).replayed >= len(placed[answer])
        for moment in ("before paid", "after paid"):
            await die_at("payments", moment)
        running = [start(service) for service in MOMENTS]
        await finish(running, ends(granted="paid", refused="cancelled", doubtful="paid"))
        assert [(await mq.depth(f"{queue}.{kind}")).ready for queue in QUEUES for kind in ("dlq", "parked")] == [0] * 8
    invoices = execute(databases["payments"], 'SELECT "order" FROM invoices')
    assert sorted(invoices) == sorted([*placed["granted"], *placed["doubtful"]])

"""Several processes of several services: who handles a command or an event, and what is left of them."""

import asyncio
import random
from collections import Counter
from collections.abc import Callable

import pytest
import sqlalchemy as sa

import acemq
from acemq import Topology
from tests.crash.process import Worker, Workers
from tests.crash.subscribing import BookCourier, OrderLost, OrderPlaced, Plan, routes
from tests.services import RabbitMQ
from tests.support.waiting import until, until_async


class Services:
    """Starts processes of one exchange."""

    def __init__(self, workers: Workers, url: str, exchange: str) -> None:
        self._workers, self.url, self.exchange = workers, url, exchange
        self.recorder = workers.recorder

    def start(self, group: str | None, *, knows_lost: bool = False) -> Worker:
        plan = Plan(self.url, self._workers.record, self.exchange, group, knows_lost)
        return self._workers.run("tests.crash.subscribing", plan)

    def count(self) -> Counter[str]:
        """How often each class was handled by each group."""
        return Counter(line.what for line in self.recorder.lines() if ":" in line.what)


@pytest.fixture(params=["rabbitmq", "postgresql"])
def broker(request: pytest.FixtureRequest, name: str) -> tuple[str, Callable[[], set[str]]]:
    """URL of a server, and a function that lists the queues of this test on it."""
    if request.param == "rabbitmq":
        server: RabbitMQ = request.getfixturevalue("rabbitmq")
        return server.url, lambda: {each["name"] for each in server.list_queues("name") if name in each["name"]}
    url = request.getfixturevalue("postgres_url")

    def queues() -> set[str]:
        engine = sa.create_engine(url.replace("postgresql://", "postgresql+psycopg://"))
        with engine.connect() as connection:
            found = set(connection.execute(sa.text("SELECT name FROM acemq_queue")).scalars())
        engine.dispose()
        return found

    return f"{url}?create_schema=true", queues


@pytest.mark.full
async def test_a_command_is_handled_by_one_process_and_an_event_by_each_group_and_instance(
    workers: Workers, broker: tuple[str, Callable[[], set[str]]], name: str
) -> None:
    url, queues = broker
    services = Services(workers, url, name)
    async with acemq.connect(url) as mq:
        groups = [services.start("shipping"), services.start("shipping"), services.start("mail")]
        for each in groups:
            await each.ready()
        before = queues()
        instances = [services.start(None), services.start(None)]
        for each in instances:
            await each.ready()
        assert len(queues() - before) == 4
        bus = mq.bus(routes(name))
        numbers = [str(number) for number in range(20)]
        await bus.send_many(map(BookCourier, numbers))
        await bus.publish_many(map(OrderPlaced, numbers))
        expected = {
            "BookCourier:shipping": 20,
            "OrderPlaced:shipping": 20,
            "OrderPlaced:mail": 20,
            "OrderPlaced:None": 40,
        }
        await until(lambda: sum(services.count().values()) >= 100)
        assert services.count() == expected
        for each in (*instances, *groups):
            each.terminate()
            assert await each.ended() == 0, each.last_words()
        assert queues() - before == {f"{name}.acemq.dlq", f"{name}.acemq.parked"}
        assert services.count() == expected
        await remove(mq, queues(), name)


@pytest.mark.full
async def test_events_that_only_the_new_version_knows_survive_a_deployment(
    workers: Workers, rabbit_url: str, rabbitmq: RabbitMQ, name: str
) -> None:
    services = Services(workers, rabbit_url, name)
    async with acemq.connect(rabbit_url) as mq:
        old = services.start("shipping")
        await old.ready()
        new = services.start("shipping", knows_lost=True)
        await new.ready()
        bus = mq.bus(routes(name))
        numbers = [str(number) for number in range(200)]
        await bus.publish_many(event(number) for event in (OrderLost, OrderPlaced) for number in numbers)
        # The old process has got its share of both classes, and leaves the unknown one to the others.
        await until(lambda: services.count()["OrderPlaced:shipping"] == 200)
        assert services.recorder.lines("OrderPlaced:shipping", pid=old.pid)
        old.terminate()
        assert await old.ended() == 0, old.last_words()
        services.start("shipping", knows_lost=True)
        await until(lambda: sum(services.count().values()) >= 400)
        assert services.count() == {"OrderPlaced:shipping": 200, "OrderLost:shipping": 200}
        assert {line.attempt for line in services.recorder.lines("OrderLost:shipping")} == {1}
        assert (await mq.depth(f"{name}.shipping.dlq")).ready == 0
        left = {each["name"] for each in rabbitmq.list_queues("name") if name in each["name"]}
        await remove(mq, left, name)


@pytest.mark.full
async def test_instances_that_are_killed_while_they_start_leave_no_queue(
    workers: Workers, rabbit_url: str, rabbitmq: RabbitMQ, name: str
) -> None:
    services = Services(workers, rabbit_url, name)
    shared = {f"{name}.acemq.dlq", f"{name}.acemq.parked"}
    async with acemq.connect(rabbit_url) as mq:
        await mq.declare(Topology().exchange(name, "topic"))
        for _ in range(20):
            instance = services.start(None)
            await until(lambda pid=instance.pid: bool(services.recorder.lines("started", pid=pid)))  # type: ignore[misc]
            await asyncio.sleep(random.uniform(0, 0.3))  # the moment at which it dies
            instance.kill()
        instance = services.start(None)
        await instance.ready()
        instance.kill()

        async def is_clean() -> bool:
            return {each["name"] for each in rabbitmq.list_queues("name") if name in each["name"]} <= shared

        await until_async(is_clean)
        await remove(mq, shared, name)


async def remove(mq: acemq.AceMQ, queues: set[str], exchange: str) -> None:
    for queue in queues:
        await mq.delete(queue)
    await mq.delete(exchange, "exchange")

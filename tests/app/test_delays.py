"""A running `App` delivers delayed messages, and the health and the overview say when that fails."""

import asyncio
import logging
from contextlib import AsyncExitStack

import pytest
from sqlalchemy.ext.asyncio import create_async_engine

import acemq
from acemq import App, Topology, TopologyMode, UnitOfWork
from acemq.core.topology import SCHEDULE_QUEUE
from acemq.ops.attention.overview import read_overview
from acemq.ops.attention.remedies import for_consumers
from acemq.ops.base.sources import Sources
from acemq.ops.processes.control import read_processes
from acemq.testing import MessageHarness
from acemq.transports.memory import MemoryBroker, Profile
from tests.support.waiting import LIMIT_SECONDS, until, until_async


def topology_of(service):
    return Topology().exchange(service).queue(service).bind(service, service, "due")


def service(url, name="shop", **options):
    app, received = App(url, name=name, **options), []
    if "topology" not in options:
        app.declare(topology_of(name))

    @app.consume(name, int)
    async def note(number: int) -> None:
        received.append(number)

    return app, received


@pytest.fixture
def like_rabbitmq(name):
    broker = MemoryBroker.named(name, profile=Profile.RABBITMQ)
    yield f"memory://{name}"
    del broker  # A broker lives only while something refers to it.


@pytest.fixture(params=["like_rabbitmq", pytest.param("rabbit_host", marks=pytest.mark.full)])
def host(request):
    return request.getfixturevalue(request.param)


async def troubles_of(mq):
    return [part.detail for part in (await mq.health()).parts if part.status != "up"]


async def until_health_says(mq, text):
    async def says():
        return any(text in each for each in await troubles_of(mq))

    await until_async(says)


async def overview_of(mq):
    async def connected():
        return mq

    return (await read_overview(Sources(broker=connected, queues=("shop",)), within=LIMIT_SECONDS)).entries


async def until_read_by(mq, count):
    async def is_read():
        return await mq.exists(SCHEDULE_QUEUE) and (await mq.depth(SCHEDULE_QUEUE)).consumers in (count, None)

    await until_async(is_read)


@pytest.mark.parametrize("sender", ["itself", "another process"])
async def test_the_first_delayed_message_opens_the_scheduler(host, sender):
    app, received = service(host)
    async with app.lifespan(), acemq.connect(host) as other:
        await until_read_by(other, 1)
        assert not await other.exists("acemq.schedule.1s")
        assert len((await app.mq.health()).parts) == 2, "the connection and the handler"
        await (app.mq if sender == "itself" else other).send("shop", 1, delay=2)
        await until(lambda: received == [1])
        assert await troubles_of(app.mq) == []


async def test_a_delay_to_an_exchange_arrives_on_a_broker_like_sqs(name):
    _broker = MemoryBroker.named(name, profile=Profile.AWS)
    app, received = service(f"memory://{name}")
    async with app.lifespan(), acemq.connect(f"memory://{name}") as other:
        await asyncio.sleep(1)
        assert not await other.exists(SCHEDULE_QUEUE)
        await other.publish("shop", "due", 1, delay=1000)
        await asyncio.sleep(1001)
        assert (received, await other.exists(SCHEDULE_QUEUE)) == ([1], True)


async def test_a_program_with_a_scheduler_of_its_own_gets_no_second_one(like_rabbitmq):
    app, received = service(like_rabbitmq)

    @app.running
    async def scheduler(mq):
        async with mq.scheduler():
            yield

    async with app.lifespan():
        await app.mq.send("shop", 1, delay=10)
        await until(lambda: received)
        assert sum(SCHEDULE_QUEUE in part.name for part in (await app.mq.health()).parts) == 1


async def test_messages_that_nothing_delivers_are_reported_and_wait(host):
    app, received = service(host)
    async with app.lifespan(consume=False):
        await app.mq.send("shop", 1, delay=1)
        await until_health_says(app.mq, "no scheduler")
        (entry,) = await overview_of(app.mq)
        assert (entry.what, [entry.detail]) == ("unserved", await troubles_of(app.mq))
        assert "no scheduler" in entry.detail
    async with app.lifespan():
        await until(lambda: received == [1])
        assert await overview_of(app.mq) == ()


async def test_a_missing_destination_is_reported_until_it_exists(host):
    app, _ = service(host)
    async with app.lifespan(), acemq.connect(host) as operator:
        await app.mq.send("remindrs", 1, delay=1, message_id="m-1")
        await until_health_says(app.mq, "remindrs")
        (entry,) = await overview_of(operator)
        assert "did not get to remindrs, and waits until you declare that queue" in entry.detail
        processes = await read_processes(operator)
        assert any("did not get to remindrs" in text for text, _ in for_consumers(processes))
        assert "max_deliveries" not in str(
            [each for each in (await app.mq.health()).parts if SCHEDULE_QUEUE in each.name]
        )
        await operator.declare(Topology().queue("remindrs"))
        assert (await operator.pull("remindrs", int, wait=LIMIT_SECONDS)).id == "m-1"

        async def is_well():
            return not await troubles_of(app.mq)

        await until_async(is_well)


async def test_a_destination_that_stays_away_costs_one_hop_in_ten_seconds(like_rabbitmq):
    async with acemq.connect(like_rabbitmq) as mq, mq.scheduler() as scheduler:
        await mq.send("nowhere", 1, delay=1)
        await asyncio.sleep(60)
        before = scheduler.counters.hops
        await asyncio.sleep(100)
        assert scheduler.counters.hops - before == 10


async def test_a_message_that_one_app_may_not_deliver_is_on_time_through_another(like_rabbitmq):
    shop, received = service(like_rabbitmq)
    mail, _ = service(like_rabbitmq, "mail", allowed_targets=["mail"])
    async with shop.lifespan(), mail.lifespan():
        await shop.mq.send_many("shop", range(10), delay=3)
        await asyncio.sleep(3.5)
        assert (sorted(received), await troubles_of(mail.mq)) == ([*range(10)], [])


@pytest.mark.full
async def test_apps_with_narrow_rights_are_unharmed_by_the_delays_of_others(rabbitmq, rabbit_host, caplog):
    virtual_host = rabbit_host.rpartition("/")[2]

    def url_of(name, *rights):
        user = f"{virtual_host}-{name}"
        rabbitmq.ctl("add_user", user, "pw")
        rabbitmq.ctl("set_permissions", "-p", virtual_host, user, *rights)
        return f"amqp://{user}:pw@127.0.0.1:{rabbitmq.port}/{virtual_host}"

    shop, reminded = service(url_of("shop", *[r"^(shop.*|acemq\..*|amq\.default)$"] * 3))
    mail, mailed = service(url_of("mail", *[r"^(mail.*|acemq\..*|amq\.default)$"] * 3), "mail")
    tax, taxed = service(url_of("tax", *[r"^(tax.*|acemq\.(?!schedule).*|amq\.default)$"] * 3), "tax")
    audit, audited = service(url_of("audit", "^$", r"^amq\.default$", "^audit$"), "audit", topology=TopologyMode.NONE)
    async with acemq.connect(rabbit_host) as admin, AsyncExitStack() as running:
        await admin.declare(topology_of("audit"))
        await running.enter_async_context(tax.lifespan())
        for name in ("tax", "audit"):
            await admin.send(name, 1, delay=3)
        for app in (shop, mail, audit):
            await running.enter_async_context(app.lifespan())
        await until_read_by(admin, 2)
        await shop.mq.publish_many("shop", "due", range(40), delay=2)
        sent = 0
        async with asyncio.timeout(LIMIT_SECONDS):
            while len(reminded) < 40:
                await mail.mq.send("mail", sent)
                sent += 1
        await until(lambda: len(mailed) >= sent and taxed and audited)
        assert (sorted(reminded), sorted(mailed)) == ([*range(40)], [*range(sent)])
        for app in (shop, mail, tax, audit):
            assert [each for each in await troubles_of(app.mq) if "event loop" not in each] == []
    warned = [each.getMessage() for each in caplog.records if each.levelno >= logging.WARNING]
    assert [each for each in warned if "event loop" not in each] == []


@pytest.mark.full
async def test_an_app_still_delivers_after_its_control_queue_was_deleted(rabbit_host):
    app, received = service(rabbit_host)
    async with app.lifespan(wait=False), acemq.connect(rabbit_host) as other:
        await until_read_by(other, 1)
        await other.delete(SCHEDULE_QUEUE)
        await other.send("shop", 1, delay=1)
        await until(lambda: received == [1])


@pytest.mark.full
async def test_a_handler_with_once_cancels_a_reminder(tmp_path):
    engine = create_async_engine(f"sqlite+aiosqlite:///{tmp_path}/shop.db")
    app, reminded = service("memory://", database=engine)
    app.declare(Topology().queue("invoices"))
    app.outbox()
    answers = []

    @app.consume("invoices", tuple[str, int], concurrency=1)
    @app.once()
    async def follow(event: tuple[str, int], unit: UnitOfWork) -> None:
        what, invoice = event
        if what == "issued":
            await unit.send("shop", invoice, delay=60, message_id=f"reminder-{invoice}")
        else:
            answers.append(await unit.cancel(f"reminder-{invoice}"))

    await app.create_tables()
    async with MessageHarness(app) as h:
        await h.mq.send_many("invoices", [("issued", 1), ("issued", 2), ("paid", 1)])
        await h.advance(65)
        await h.mq.send("invoices", ("paid", 2))
        await h.run_until_idle()
    await engine.dispose()
    assert (reminded, answers) == ([2], [True, False])

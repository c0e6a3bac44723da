"""The list for the platform team: services run with exactly the topics and rights that it names."""

import json
import sys
from dataclasses import dataclass
from types import SimpleNamespace

import pytest
from sqlalchemy.ext.asyncio import create_async_engine

import acemq
from acemq import Ack, App, AuthenticationError, From, Message, RetryPolicy, Routes, Topology
from tests.cli.conftest import run as run
from tests.services.kafka import GUEST, NEIGHBOUR
from tests.support.waiting import until, until_async
from tests.transports.kafka.client import OtherProgram

pytestmark = [pytest.mark.full, pytest.mark.timeout(300)]

TWICE = RetryPolicy(max_attempts=2, first=1, broker_from=1)


@dataclass
class Audited:
    number: int


@pytest.fixture
def plan(run, monkeypatch):
    async def plan(app, url, *options):
        monkeypatch.setattr(sys.modules[__name__], "app", app, raising=False)
        return await run("topology", "plan", "--app", f"{__name__}:app", "--url", url, "--timeout", "60s", *options)

    return plan


def create_and_grant(listed, user, platform):
    for topic in listed["topics"]:
        platform.create(topic["name"].removeprefix(platform.prefix), topic["partitions"], topic["settings"])
    for right in listed["rights"]:
        operations = [each.replace("Configs", "_configs") for each in right["operations"]]
        platform.allow(user, right["resource"], right["name"], right["pattern"], *operations)


def service(url, engine, payments, alerts):
    app = App(url, name="shop", database=engine)
    app.declare(Topology().queue("orders").queue("prices").queue(alerts, external=True))
    made = SimpleNamespace(app=app, outbox=app.outbox(), seen=[], is_mended=False)
    made.ledger = app.ordered("ledger", str).partitions(2)

    @app.consume("orders", str, retry=TWICE)
    async def ship(message: Message[str]) -> Ack | None:
        if message.payload == "retried" and message.attempt == 1:
            return Ack.retry("not yet")
        if message.payload == "replayed" and not made.is_mended:
            return Ack.reject("no")
        made.seen.append(message.payload)
        return None

    @app.respond("prices", int)
    async def price(cents: int) -> int:
        return 2 * cents

    @made.ledger.consume(retry=TWICE)
    async def book(entry: str) -> None:
        made.seen.append(entry)

    @app.ordered("checks", str).reading(payments, start=From.first()).consume()
    async def check(payment: str) -> None:
        made.seen.append(payment)

    return made


async def use_every_pattern(made, engine, alerts):
    mq = made.app.mq

    async def is_dead_lettered():
        return (await mq.depth("orders.dlq")).ready

    async with engine.begin() as transaction:
        await made.outbox.bind(transaction).send(made.ledger, "ordered", key="amy")
        await made.outbox.bind(transaction).send(alerts, "alert", key="amy")
    await mq.send_many("orders", ["retried", "replayed"])
    await mq.send("orders", "delayed", delay=2)
    assert await mq.request("", "prices", 21, reply=int, timeout=60) == 42
    await until_async(is_dead_lettered)
    made.is_mended = True
    await mq.replay("orders.dlq").run()
    await until(lambda: len(made.seen) >= 5)
    assert sorted(made.seen) == ["delayed", "ordered", "paid", "replayed", "retried"]
    assert (await mq.health()).status == "up"


async def test_two_services_run_with_what_the_plan_lists_and_cannot_read_each_other(
    plan, kafka, other, tmp_path, caplog
):
    payments, alerts = other.create("payments", 3), other.create("alerts")
    other.write("payments", b'"paid"', key="amy")
    urls = {user: f"{kafka.url_of(user)}?prefix={other.prefix}{user}.&partitions=2" for user in (GUEST, NEIGHBOUR)}
    engines = {user: create_async_engine(f"sqlite+aiosqlite:///{tmp_path}/{user}.db") for user in urls}
    services = {user: service(urls[user], engines[user], payments, alerts) for user in urls}
    for user, made in services.items():
        before = other.topics()
        ended = await plan(made.app, urls[user], "--json")
        listed = json.loads(ended.out)
        assert (ended.code, other.topics()) == (1, before)
        for topic in listed["topics"]:  # This user may not see the other team's topic yet.
            topic["partitions"] = topic["partitions"] or before[topic["partitions_of"].removeprefix(other.prefix)]
        create_and_grant(listed, user, other)
        await made.app.create_tables()
    async with services[GUEST].app.lifespan(), services[NEIGHBOUR].app.lifespan():
        for user, made in services.items():
            await use_every_pattern(made, engines[user], alerts)
        await until(lambda: len(other.read("alerts")) == 2)
    assert [each.message for each in caplog.records if "denies" in each.message or "compact" in each.message] == []
    for user, neighbour in ((GUEST, NEIGHBOUR), (NEIGHBOUR, GUEST)):
        assert (await plan(services[user].app, urls[user])).code == 0
        await engines[user].dispose()
        async with acemq.connect(urls[user]) as mq:
            for name in (each for each in other.topics() if each.startswith(f"{neighbour}.")):
                with pytest.raises(AuthenticationError, match="denies"):
                    await mq.ordered("reader", bytes).reading(other.prefix + name).declare()


async def test_the_plan_lists_the_topics_that_a_run_creates(plan, url, other):
    app = App(url, name="shop", retry=RetryPolicy(max_attempts=2, first=60))
    app.declare(Topology().queue("orders", priorities="lanes", partitions=1))

    async def handle(number: int) -> None: ...

    async def audit(event: Audited) -> None: ...

    app.consume("orders", int)(handle)
    app.subscribe("news", "#", int, group="mail", retry=TWICE)(handle)
    app.subscribe("prices", "#", int, group=None)(handle)
    app.ordered("checks", int).reading(other.create("payments", 3)).consume()(handle)
    app.pipeline("import", int).step("parse", handle, retry=TWICE)
    bus = app.bus(Routes().event(Audited))
    listed = json.loads((await plan(app, url, "--json")).out)["topics"]
    assert (other.topics(), {each["exists"] for each in listed}) == ({"payments": 3}, {False})
    async with app.lifespan():
        await app.mq.send("orders", 1, delay=60)
        await bus.publish(Audited(1), mandatory=False)
    counts = {each["name"].removeprefix(other.prefix): each["partitions"] for each in listed}
    assert counts | {"payments": 3} == other.topics()
    for topic in listed:
        assert topic["settings"].items() <= other.settings_of(topic["name"].removeprefix(other.prefix)).items()


async def test_without_a_prefix_the_rights_name_each_topic(plan, kafka):
    topology = Topology().queue("orders").exchange("news", external=True).bind("orders", "news")
    app = App()
    app.declare(topology.queue("alerts", external=True).exchange("audit", external=True))
    before = OtherProgram(kafka.address, "").topics()
    shown = [" ".join(line.split()) for line in (await plan(app, kafka.url, "--wide")).out.splitlines()]
    assert {
        "orders.dlq no 1 cleanup.policy=compact max.message.bytes=2048576",
        "topic orders literal Read, Write, DescribeConfigs",
        "topic orders.retry literal Read, Write, Delete, DescribeConfigs",
        "topic news literal Read, DescribeConfigs",
        "topic alerts literal Write",
        "topic audit literal Write",
        "group orders literal Read",
    } <= set(shown), shown
    assert OtherProgram(kafka.address, "").topics().keys() <= before.keys()


@pytest.mark.parametrize(("is_external", "exists"), [(True, {}), (False, {"orders": None, "orders.retry": None})])
async def test_a_plan_with_only_a_part_of_the_rights_needs_attention(is_external, exists, plan, kafka, other):
    closed = other.create("orders")
    other.allow_guest("topic", "acemq.", "all")
    app = App()
    app.declare(Topology().queue(closed, external=True) if is_external else Topology().queue("orders"))
    ended = await plan(app, f"{kafka.url_of(GUEST)}?prefix={other.prefix}", "--json")
    listed = json.loads(ended.out)
    found = {each["name"].removeprefix(other.prefix): each["exists"] for each in listed["topics"]}
    assert ended.code == 1
    assert "nothing was compared" in listed["advice"][0]
    assert (exists | {"acemq.topology": False}).items() <= found.items()


async def test_a_start_warns_once_of_each_topic_that_should_be_compacted(mq, other, caplog):
    other.create("acemq.topology")
    other.create("orders.dlq", settings={"cleanup.policy": "compact,delete"})
    other.create("orders.parked", settings={"cleanup.policy": "compact"})
    for _ in range(2):
        await mq.declare(Topology().queue("orders", dead_letter=True))
    assert [each.message.replace(other.prefix, "").partition(" by ")[0] for each in caplog.records] == [
        "topic 'acemq.topology' has cleanup.policy=delete, so Kafka deletes its declarations",
        "topic 'orders.dlq' has cleanup.policy=compact,delete, so Kafka deletes its dead letters",
    ]

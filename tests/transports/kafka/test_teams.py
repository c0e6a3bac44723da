"""Teams that share a cluster, each with rights on its own names and on the topics that it names."""

import pytest

import acemq
from acemq import App, DriftError, Topology, TopologyError, TopologyMode, UnroutableError
from tests.services.kafka import ADMIN, GUEST, NEIGHBOUR
from tests.support.waiting import until, until_async
from tests.transports.kafka.client import Inbox, OtherProgram

pytestmark = pytest.mark.full


@pytest.fixture
def own_url(kafka, other):
    """The URL of a team whose rights end at its prefix."""
    for kind in ("topic", "group"):
        other.allow_guest(kind, "fraud.", "all")
    return f"{kafka.url_of(GUEST)}?prefix={other.prefix}fraud.&partitions=1"


async def test_a_team_sends_to_the_topic_of_another(own_url, other):
    alerts = other.create("alerts", 3)
    other.allow_guest("topic", "alerts", "write")
    async with acemq.connect(own_url) as mq:
        with pytest.raises(UnroutableError, match="external=True"):
            await mq.send(alerts, 0)
        await mq.declare(Topology().queue(alerts, external=True))
        await mq.send(alerts, 1, ordering_key="amy")
        with pytest.raises(TopologyError, match=r"another team's topic.*reading"):
            await mq.pull(alerts, int)
        with pytest.raises(DriftError, match="external"):
            await mq.declare(Topology().queue(alerts))
    async with acemq.connect(own_url) as mq, mq.scheduler():  # A relay or a scheduler needs no declaration of its own.
        await mq.send(alerts, 2, delay=1.5)
        await until(lambda: len(other.read("alerts")) == 2)
        assert await mq.delete(alerts)
        with pytest.raises(UnroutableError):
            await mq.send(alerts, 3)
    assert {each.value(): each.key() for each in other.read("alerts")} == {b"1": b"amy", b"2": None}


async def test_a_team_binds_and_publishes_to_the_topic_of_another(own_url, other):
    news = other.create("news", 3)
    other.allow_guest("topic", "news", "read", "write")
    async with acemq.connect(own_url) as mq:
        await mq.declare(Topology().exchange(news, "topic", external=True).queue(news, external=True))
        async with mq.subscribe(news, "#", int, (inbox := Inbox()).handle, group="checks"):
            other.write("news", b"1")
            await mq.publish(news, "paid", 2)
            await mq.send(news, 3)
            await inbox.has(3)
        await mq.delete(news, "exchange")
    assert sorted(inbox.payloads) == [1, 2, 3]
    assert [name for name in other.topics() if not name.startswith("fraud.")] == ["news"]
    assert f"fraud.{news}" not in other.topics()


@pytest.mark.parametrize("kind", ["queue", "exchange"])
async def test_an_external_topic_is_not_created_and_does_not_replace_an_own_one(kind, mq, other):
    describe = getattr(Topology(), kind)
    with pytest.raises(TopologyError, match=f"no topic '{other.prefix}alrets'"):
        await mq.declare(describe(f"{other.prefix}alrets", external=True))
    assert other.topics() == {}
    await mq.declare(describe(alerts := other.create("alerts")))
    with pytest.raises(DriftError):
        await mq.declare(describe(alerts, external=True))


async def test_a_service_starts_after_its_topics_have_got_more_partitions(url, other, caplog):
    declared = Topology().queue("orders", partitions=2).exchange("news", partitions=2)
    async with acemq.connect(url) as mq:
        await mq.declare(declared)
        await (await mq.ordered("ledger", int).partitions(2).keyed_by(str).declare()).send_many(range(10))
    for name in ("orders", "news", "ledger"):
        other.grow(name, 4)
    other.write("ledger", b"10", partition=3)
    async with acemq.connect(url) as mq:
        await mq.declare(declared)
        with pytest.raises(DriftError, match="partitions=4"):
            await mq.declare(Topology().queue("orders", partitions=5))
        ledger = await mq.ordered("ledger", int).partitions(2).keyed_by(str).declare()
        await ledger.send_many(range(11, 21))
        async with ledger.consume((inbox := Inbox()).handle):
            await inbox.has(21)
    assert sorted(inbox.payloads) == list(range(21))
    assert [each.value() for each in other.read("ledger") if each.partition() > 1] == [b"10"]
    assert "acemq's senders keep the number of partitions that they declare" in caplog.text
    assert "have moved" not in caplog.text


@pytest.mark.parametrize("mode", [TopologyMode.CREATE, TopologyMode.VERIFY])
async def test_a_reader_starts_although_its_helper_topics_may_not_follow_the_topic(mode, kafka, other, caplog):
    payments = other.create("payments")
    other.allow_guest("topic", "", "read", "write")
    other.allow_guest("group", "", "read")

    async def serve(user, count, **options):
        async with acemq.connect(f"{kafka.url_of(user)}?prefix={other.prefix}", **options) as mq:
            fraud = await mq.ordered("fraud", int).reading(payments).declare()
            other.write("payments", str(count).encode(), partition=count - 1)
            async with fraud.consume((inbox := Inbox()).handle):
                await inbox.has(1)
            assert inbox.payloads == [count]
            return len(fraud.queues)

    assert await serve(ADMIN, 1) == 1
    other.grow("payments", 3)
    other.grow("fraud.retry", 3)
    assert await serve(GUEST, 3, topology=mode) == 1
    assert mode is TopologyMode.VERIFY or f"Let {other.prefix}fraud.dlq, {other.prefix}fraud.parked grow" in caplog.text
    other.grow("fraud.dlq", 3)
    other.grow("fraud.parked", 3)
    assert await serve(GUEST, 3) == 3


async def test_without_a_prefix_the_health_tells_of_delayed_messages_that_another_service_holds_up(
    kafka, other, request
):
    request.addfinalizer(OtherProgram(kafka.address, "acemq.").delete_topics)
    arrived = []

    def service(user):
        for kind in ("topic", "group"):
            other.allow(user, kind, "acemq.", "prefixed", "all")
            other.allow(user, kind, other.prefix + user, "prefixed", "all")
        app = App(f"{kafka.url_of(user)}?partitions=1", control="off")
        app.declare(Topology().queue(other.prefix + user))

        @app.consume(other.prefix + user, str)
        async def remind(name: str) -> None:
            arrived.append(name)

        return app

    async def advises_a_prefix():
        health = await second.mq.health()
        return health.status == "degraded" and "give each its own prefix" in str(health)

    async def has_two_schedulers():
        return (await first.mq.depth("acemq.schedule.due")).consumers == 2

    first, second = service(GUEST), service(NEIGHBOUR)
    async with first.lifespan():
        await first.mq.send(other.prefix + GUEST, GUEST, delay=1.5)
        await until(lambda: arrived)
        async with second.lifespan():
            await until_async(has_two_schedulers)
            assert (await second.mq.health()).status == "up"
            await second.mq.send(other.prefix + NEIGHBOUR, NEIGHBOUR, delay=1.5)
            await until_async(advises_a_prefix)
    async with second.lifespan():
        await until(lambda: NEIGHBOUR in arrived)

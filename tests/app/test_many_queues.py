"""The start of an `App` with many queues asks the broker little, and keeps its order and its errors."""

from collections import Counter

import aiormq
import pytest

import acemq
from acemq import App, DriftError, RetryPolicy, Topology, TopologyError
from acemq.engine.connection import runtime_of
from acemq.engine.connection.topology import BrokerTopology
from acemq.transports.memory import MemoryBroker, Profile

SLOW_RETRY = RetryPolicy.fixed(2, 600)


async def ignore(number: int) -> None: ...


async def answer(number: int) -> int:
    return number


def app_with(url, queues):
    app = App(url, name="shop")
    for queue in queues:
        app.declare(Topology().queue(queue, type="classic", dead_letter=True))
        app.consume(queue, int)(ignore)
    return app


class Requests:
    """Counts the requests to RabbitMQ, and how many dead-letter queues it is asked about at once."""

    def __init__(self, monkeypatch):
        self.by_queue, self.most_at_once = Counter(), 0
        unanswered = []
        rpc = aiormq.Channel.rpc

        async def counted(channel, frame, *args, **kwargs):
            self.by_queue[queue := getattr(frame, "queue", "")] += 1
            unanswered.append(queue)
            self.most_at_once = max(self.most_at_once, sum(each.endswith(".dlq") for each in unanswered))
            try:
                return await rpc(channel, frame, *args, **kwargs)
            finally:
                unanswered.remove(queue)

        monkeypatch.setattr(aiormq.Channel, "rpc", counted)


async def requests_of_restart(app, monkeypatch):
    async with app.lifespan():
        pass
    with monkeypatch.context() as patching:
        requests = Requests(patching)
        async with app.lifespan():
            return requests.by_queue.copy(), requests.most_at_once


@pytest.mark.full
async def test_a_restart_checks_each_queue_once_and_many_at_a_time(rabbit_url, name, monkeypatch):
    queues = [f"{name}-{number}" for number in range(24)]
    by_queue, at_once = await requests_of_restart(app_with(rabbit_url, queues), monkeypatch)
    # It is looked up, compared and bound.
    assert {by_queue[f"{queue}.dlq"] for queue in queues} == {3}
    assert by_queue.total() < 18 * len(queues)
    assert at_once > 1


@pytest.mark.full
async def test_the_partitions_of_an_ordered_queue_start_side_by_side(rabbit_url, name, monkeypatch):
    app = App(rabbit_url, name="shop")
    app.ordered(name, int).partitions(8).keyed_by(str).consume()(ignore)
    _, at_once = await requests_of_restart(app, monkeypatch)
    assert at_once > 1


@pytest.mark.full
async def test_a_restart_declares_what_has_vanished_among_many_queues(rabbit_url, name):
    queues = [f"{name}-{number}" for number in range(12)]
    app = app_with(rabbit_url, queues)
    async with acemq.connect(rabbit_url) as mq:
        async with app.lifespan():
            pass
        for queue in (gone := (queues[3], f"{queues[10]}.dlq")):
            assert await mq.delete(queue)
        async with app.lifespan():
            assert [(await mq.depth(queue)).ready for queue in gone] == [0, 0]
            await mq.publish("acemq.dlx", gone[1], 1)  # which raises without the binding


async def test_the_first_wrong_topology_gives_the_error_and_later_ones_are_not_created(name):
    app = app_with(url := f"memory://{name}", ["a", "b", "c", "d"])
    async with acemq.connect(url) as mq:
        await mq.declare(Topology().queue("b", type="quorum").queue("d", type="quorum"))
        with pytest.raises(DriftError) as raised:
            async with app.lifespan():
                pass
        assert {each.name for each in raised.value.plan.findings if each.verdict == "drift"} == {"b"}
        await mq.depth("a")
        with pytest.raises(TopologyError):
            await mq.depth("c")


async def test_a_queue_that_a_start_hook_deletes_is_declared_again_for_its_consumer():
    app = app_with("memory://", ["a", "b"])

    @app.on_start
    async def clean_up(mq):
        assert await mq.delete("a.dlq")

    async with app.lifespan():
        assert (await app.mq.depth("a.dlq")).ready == 0


async def test_a_consumer_that_opens_after_the_start_asks_the_broker_again(name):
    app = App(url := f"memory://{name}")
    app.declare(Topology().queue("later", dead_letter=True))
    async with acemq.connect(url) as other, app.lifespan():
        assert await other.delete("later.dlq")
        async with app.mq.consume("later", int, ignore):
            assert (await other.depth("later.dlq")).ready == 0


async def test_the_helper_queues_of_all_consumers_are_declared_in_one_call(monkeypatch):
    app, applied = App("memory://"), []
    for queue in ("a", "b", "c"):
        app.declare(Topology().queue(queue))
        app.consume(queue, int)(ignore)
    apply = BrokerTopology.apply

    async def noted(self, topology, mode):
        applied.append([each.name for each in topology.queues if each.name.endswith(".parked")])
        return await apply(self, topology, mode)

    monkeypatch.setattr(BrokerTopology, "apply", noted)
    async with app.lifespan():
        assert [each for each in applied if each] == [["a.parked", "b.parked", "c.parked"]]


async def test_a_start_declares_no_helper_queue_that_its_consumer_would_not_declare(name):
    _broker = MemoryBroker.named(name, profile=Profile.RABBITMQ)  # It has retry queues.
    app = App(url := f"memory://{name}", retry=SLOW_RETRY)
    app.declare(Topology().queue("a").queue("b").queue("bare").queue("questions"))
    app.consume("a", int)(ignore)
    app.consume("b", int)(ignore)
    app.consume("bare", int, declare=False)(ignore)
    app.respond("questions", int)(answer)
    app.consume("mistyped", int)(ignore)
    async with acemq.connect(url) as mq:
        with pytest.raises(TopologyError, match="mistyped"):
            async with app.lifespan():
                pass
        exists = runtime_of(mq).topology.exists
        wanted = ("a.retry.10m.quorum", "questions.dlq")
        unwanted = ("bare.dlq", "questions.retry.10m.quorum", "mistyped.dlq")
        assert [queue for queue in (*wanted, *unwanted) if await exists(queue)] == [*wanted]


async def test_a_helper_queue_that_differs_gives_the_error_of_its_own_consumer(name):
    app = App(url := f"memory://{name}")
    for queue in ("a", "b", "c"):
        app.declare(Topology().queue(queue))
        app.consume(queue, int)(ignore)
    async with acemq.connect(url) as mq:
        await mq.declare(Topology().queue("b.dlq", type="classic", max_length=5))
        with pytest.raises(DriftError) as raised:
            async with app.lifespan():
                pass
    assert {each.name for each in raised.value.plan.findings if each.kind == "queue"} == {"b.dlq", "b.parked"}

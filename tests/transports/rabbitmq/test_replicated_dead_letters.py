"""Dead-letter and parked queues are classic, or quorum queues with a delivery limit that the program has chosen."""

import pytest

import acemq
from acemq import Ack, DriftError, Topology
from tests.support.waiting import LIMIT, until, until_async

pytestmark = pytest.mark.full


def replicated(name, limit):
    native = {"rabbitmq": {"x-delivery-limit": limit}}
    topology = Topology().queue(name, dead_letter=True)
    return topology.queue(f"{name}.dlq", native=native).queue(f"{name}.parked", native=native)


async def reject_one(mq, name):
    async def is_dead():
        return (await mq.depth(f"{name}.dlq")).ready

    async with mq.consume(name, int, lambda _: Ack.reject("no address")):
        await mq.send(name, 1)
        await until_async(is_dead)


@pytest.mark.parametrize("is_replicated", [True, False])
async def test_a_dead_letter_outlasts_the_requeues_of_another_tool(rabbit_url, foreign, name, is_replicated):
    async with acemq.connect(rabbit_url) as mq:
        await mq.declare(replicated(name, 10**9) if is_replicated else Topology().queue(name, dead_letter=True))
        await reject_one(mq, name)
        for _ in range(25):
            await until(lambda: foreign.look(f"{name}.dlq"))
        assert (await mq.pull(f"{name}.dlq", int, wait=LIMIT)).payload == 1


async def test_a_limit_differs_only_for_a_program_that_names_another(rabbit_url, name):
    async with acemq.connect(rabbit_url) as owner, acemq.connect(rabbit_url) as mq:
        await owner.declare(replicated(name, 10**9))
        await mq.declare(Topology().queue(name, dead_letter=True))
        await reject_one(mq, name)
        with pytest.raises(DriftError, match="x-delivery-limit"):
            await mq.declare(replicated(name, 5))
        await owner.declare(Topology().queue(f"{name}.work", native={"rabbitmq": {"x-delivery-limit": 5}}))
        with pytest.raises(DriftError, match="x-delivery-limit"):
            await mq.declare(Topology().queue(f"{name}.work"))

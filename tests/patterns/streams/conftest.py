import pytest

import acemq
from acemq import Topology
from acemq.testing import MessageHarness
from acemq.transports.memory import Profile
from tests.support.leftovers import nothing_left_behind as nothing_left_behind


@pytest.fixture
async def rabbit(rabbit_url, name, diagnostics):
    """A connection to RabbitMQ, which has the stream `name`."""
    async with acemq.connect(rabbit_url, on_diagnostic=diagnostics.append) as mq:
        await mq.declare(Topology().stream(name))
        yield mq
        for queue in (name, f"{name}.dlq", f"{name}.parked"):
            await mq.delete(queue)


@pytest.fixture
async def h(diagnostics):
    """A harness that has the stream `audit`, with the entries 0 to 4."""
    async with MessageHarness(profile=Profile.RABBITMQ, on_diagnostic=diagnostics.append) as h:
        await h.mq.declare(Topology().stream("audit"))
        await h.mq.stream("audit", int).publish_many(range(5))
        yield h

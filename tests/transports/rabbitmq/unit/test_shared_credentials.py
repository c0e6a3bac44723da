"""The two connections of a RabbitMQ transport share one answer of the source of credentials."""

import asyncio
from itertools import count

import pytest

from acemq import Credentials
from acemq.core.clock import SYSTEM
from acemq.transports.rabbitmq.address import Authenticator, parse


@pytest.mark.parametrize("turns", range(10))
async def test_second_connection_gets_the_same_answer_in_whichever_turn_it_asks(turns):
    numbers = count()

    async def source():
        return Credentials("user", f"password {next(numbers)}")

    authenticator = Authenticator(parse("amqp://localhost"), source, None, SYSTEM)
    first = asyncio.create_task(authenticator.credentials("publish"))
    for _ in range(turns):
        await asyncio.sleep(0)
    assert await authenticator.credentials("consume") is await first

"""The close of a channel can take long, as after the crash of a node."""

import asyncio

import pytest

import acemq
from tests.transports.rabbitmq.fake_broker import FakeBroker


@pytest.mark.full
async def test_a_close_that_outlasts_a_heartbeat_is_sent_once():
    """RabbitMQ answers a second one with the error 504, and closes the connection."""
    async with FakeBroker() as broker, acemq.connect(f"{broker.url}?heartbeat=2") as mq:
        broker.answers["Queue.Declare, passive"] = broker.answers["Queue.Declare"]
        broker.replies["Channel.Close"] = b""
        await mq.exists("orders")
        await asyncio.sleep(1)
        assert broker.asked["Channel.Close"] == 1

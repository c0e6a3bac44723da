"""Uploads that take long, and pulled messages that are never settled."""

import asyncio
import ssl

import pytest

import acemq
from acemq._drivers.redis import RedisConnection
from acemq._drivers.redis.address import RedisNode
from acemq.connection import runtime_of
from acemq.core.transport import Settled
from tests.services.server import LOOPBACK
from tests.support.tiers import full_after
from tests.support.waiting import until
from tests.transports.redis.client import SECOND, Client


@pytest.mark.full
async def test_the_check_for_a_frozen_server_sees_an_upload_over_tls(start_redis):
    server = start_redis(tls=True)
    node, context = RedisNode(LOOPBACK, server.port), ssl.create_default_context(cafile=server.ca_file)
    connection = await RedisConnection.open(node, database=0, credentials=None, context=context)
    try:
        with server.frozen():
            reply = connection.send("SET", "a", bytes(2**25))
            await until(lambda: connection._waited)
            assert connection._unsent > 0
        assert await reply == b"OK"
    finally:
        connection.abort()
        await connection.reader


@pytest.mark.parametrize("is_redis", full_after(1, [True, False]))
async def test_a_pulled_message_is_forgotten_after_its_lease(redis_url, tmp_path, is_redis):
    async with acemq.connect(redis_url if is_redis else f"sqlite:///{tmp_path}/mq.db") as mq:
        client = Client(runtime_of(mq).transport)
        await client.declare("q")
        await client.send(b"kept", b"left")
        kept, left = await client.take(1, lease=600 * SECOND), await client.take(1, lease=SECOND)
        await asyncio.sleep(1.1)  # the lease ends
        again = await client.take(1)
        assert list(runtime_of(mq).transport._parts.pulled.held.values()) == kept + again
        assert (await client.settle(left), await client.settle(kept + again)) == ({Settled.STALE}, {Settled.DONE})

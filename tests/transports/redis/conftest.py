from contextlib import AsyncExitStack

import pytest

from acemq.transports.redis import transport
from tests.services.server import LOOPBACK
from tests.support.proxy import Proxy
from tests.support.waiting import LIMIT, QUICK
from tests.transports.redis.client import SECOND, Client


@pytest.fixture
async def open_client(start_redis):
    """Opens transports. It asks for `start_redis`, so that they are closed before their servers."""
    async with AsyncExitStack() as stack:

        async def open_client(url, **options):
            made = transport(url, reconnect=QUICK, **options)
            await made.open(within=LIMIT)
            client = Client(made)
            stack.push_async_callback(client.wait_for_settlements)
            stack.push_async_callback(made.close, SECOND)
            return client

        yield open_client


@pytest.fixture
async def client(open_client, redis_url):
    """It has declared the queue "q"."""
    client = await open_client(redis_url)
    await client.declare("q")
    return client


@pytest.fixture
async def proxy(redis_server):
    async with Proxy(LOOPBACK, redis_server.port) as proxy:
        yield proxy


@pytest.fixture
async def remote(proxy, open_client, redis_server, client):
    """A second client, behind the proxy."""
    return await open_client(redis_server.url_through(proxy.port))

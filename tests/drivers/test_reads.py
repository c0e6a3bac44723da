"""The connections of drivers read without a large allocation, and behave as before."""

import asyncio
import socket
import tracemalloc
from contextlib import asynccontextmanager

import pytest

import acemq
from acemq._drivers.reads import reuse_read_buffer

pytestmark = pytest.mark.real_time


@asynccontextmanager
async def connected():
    (reader, writer), (other_reader, other_writer) = [
        await asyncio.open_connection(sock=each) for each in socket.socketpair()
    ]
    reuse_read_buffer(writer.transport)
    reuse_read_buffer(other_writer.transport)
    yield reader, writer, other_reader, other_writer
    for each in (writer, other_writer):
        each.close()
        await each.wait_closed()


async def test_two_sockets_that_share_the_buffer_get_their_own_bytes_and_the_end():
    async def send(writer, data):
        writer.write(data)
        await writer.drain()
        assert writer.transport.get_write_buffer_size() <= 65_536
        writer.write_eof()

    there, back = bytes(range(251)) * 20_000, bytes(range(241)) * 20_000
    async with connected() as (reader, writer, other_reader, other_writer):
        got = await asyncio.gather(other_reader.read(), reader.read(), send(writer, there), send(other_writer, back))
    assert got[:2] == [there, back]


@pytest.mark.parametrize(("server", "options"), [("postgres_url", "?create_schema=true"), ("redis_url", "")])
def test_a_reply_of_a_server_allocates_no_large_block(server, options, request):
    async def peak_of_calls(url):
        async with acemq.connect(url) as mq:
            await mq.declare(acemq.Topology().queue("reads"))
            peaks = []
            for _ in range(5):
                tracemalloc.start()
                await mq.depth("reads")
                peaks.append(tracemalloc.get_traced_memory()[1])
                tracemalloc.stop()
            return min(peaks)

    assert asyncio.run(peak_of_calls(request.getfixturevalue(server) + options)) < 128 * 1024

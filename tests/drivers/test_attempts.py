"""The back-off of connections that are opened on demand."""

import asyncio

import pytest

from acemq._drivers.attempts import ConnectAttempts


class Server:
    def __init__(self):
        self.attempts, self.is_up = 0, False

    async def connect(self):
        self.attempts += 1
        await asyncio.sleep(0)
        if not self.is_up:
            raise ConnectionError(f"attempt {self.attempts}")
        return "connection"


async def ten_callers(attempts, server):
    return await asyncio.gather(*(attempts.run(server.connect) for _ in range(10)), return_exceptions=True)


async def test_after_a_failure_callers_share_one_attempt_and_all_connect_once_it_succeeds():
    attempts, server = ConnectAttempts(lambda _: False), Server()
    await ten_callers(attempts, server)
    assert set(map(str, await ten_callers(attempts, server))) == {"attempt 11"}
    server.is_up = True
    assert await ten_callers(attempts, server) == ["connection"] * 10


async def test_a_caller_that_does_not_wait_gets_the_last_error_until_a_reset():
    attempts, server = ConnectAttempts(lambda _: False, waits=False), Server()
    for _ in range(2):
        with pytest.raises(ConnectionError, match="attempt 1"):
            await attempts.run(server.connect)
        server.is_up = True
    attempts.reset()
    assert await attempts.run(server.connect) == "connection"


@pytest.mark.full
async def test_an_attempt_that_hangs_does_not_keep_others_out():
    attempts, server, began = ConnectAttempts(lambda _: False), Server(), asyncio.Event()

    async def hang():
        began.set()
        await asyncio.Future()

    await ten_callers(attempts, server)
    hanging = asyncio.create_task(attempts.run(hang))
    await began.wait()
    server.is_up = True
    assert await attempts.run(server.connect) == "connection"
    hanging.cancel()
    await asyncio.wait([hanging])

"""A conformance scenario fails for each error that nothing has raised, unless a driver alone is at fault."""

import asyncio
import socket
from contextlib import suppress

import asyncpg

from acemq.testing.conformance.runner import run_strictly


def test_an_error_that_nothing_has_retrieved_is_returned():
    async def forget():
        asyncio.get_running_loop().create_future().set_exception(ConnectionError("cut"))

    assert run_strictly(forget(), collect=True) == ["Future exception was never retrieved: ConnectionError('cut')"]


def test_a_login_of_asyncpg_may_be_cancelled_at_each_step():
    async def cancel_logins():
        with socket.create_server(("127.0.0.1", 0)) as silent_server:
            host, port = silent_server.getsockname()
            for steps in range(30):
                login = asyncio.create_task(asyncpg.connect(host=host, port=port, user="shop"))
                for _ in range(steps):
                    await asyncio.sleep(0)
                login.cancel()
                with suppress(asyncio.CancelledError):
                    await login

    assert run_strictly(cancel_logins(), collect=True) == []

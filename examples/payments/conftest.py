"""Gives the tests a database of their own, and runs the service in memory, without and with crashes."""

import os
from collections.abc import AsyncIterator
from tempfile import TemporaryDirectory

import pytest

from acemq.testing import MessageHarness

folder = TemporaryDirectory()
os.environ["DATABASE_URL"] = f"sqlite+aiosqlite:///{folder.name}/payments.db"


@pytest.fixture(params=[False, True], ids=["plain", "crashes"])
async def h(request: pytest.FixtureRequest) -> AsyncIterator[MessageHarness]:
    from examples.payments.app import app, engine  # which reads the variable

    async with MessageHarness(app, crashes=request.param) as harness:
        yield harness
    os.remove(f"{engine.url.database}")

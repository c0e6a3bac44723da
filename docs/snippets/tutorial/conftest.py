import os
from collections.abc import AsyncIterator
from tempfile import TemporaryDirectory

import pytest

from acemq.testing import MessageHarness

folder = TemporaryDirectory()
file = f"{folder.name}/shop.db"
os.environ["DATABASE_URL"] = f"sqlite+aiosqlite:///{file}?timeout=30"


@pytest.fixture
async def harness() -> AsyncIterator[MessageHarness]:
    from shop import app  # only now, as it reads DATABASE_URL

    async with MessageHarness(app) as harness:
        yield harness
    os.remove(file)

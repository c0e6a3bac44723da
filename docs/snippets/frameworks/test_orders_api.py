import atexit
import os
from collections.abc import AsyncIterator
from tempfile import TemporaryDirectory
from unittest.mock import patch

import pytest
from httpx import ASGITransport, AsyncClient

from acemq.testing import MessageHarness

folder = TemporaryDirectory()
atexit.register(folder.cleanup)
DATABASE = f"sqlite+aiosqlite:///{folder.name}/shop.db"
with patch.dict(os.environ, DATABASE_URL=DATABASE):
    from orders_api import app, web
    from orders_db import Base, Tracking, engine, sessions


@pytest.fixture(autouse=True)
async def tables() -> AsyncIterator[None]:
    async with engine.begin() as connection:
        await connection.run_sync(Base.metadata.create_all)
    await app.create_tables()
    yield
    await engine.dispose()


async def test_tracking_shows_the_last_status() -> None:
    client = AsyncClient(transport=ASGITransport(web), base_url="http://shop")
    async with MessageHarness(app) as h, client:
        await client.post("/changes", json={"order": "o-1", "status": "paid"})
        await client.post("/changes", json={"order": "o-1", "status": "sent"})
        await h.run_until_idle()

    async with sessions() as session:
        assert (await session.get_one(Tracking, "o-1")).status == "sent"

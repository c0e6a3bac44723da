"""Gives the tests a database of their own."""

import os
from collections.abc import AsyncIterator
from tempfile import TemporaryDirectory

import pytest

folder = TemporaryDirectory()
os.environ["DATABASE_URL"] = f"sqlite+aiosqlite:///{folder.name}/shop.db"


@pytest.fixture(autouse=True)
async def tables() -> AsyncIterator[None]:
    from database import engine  # reads the URL above
    from tables import create_tables

    await create_tables()
    yield
    await engine.dispose()

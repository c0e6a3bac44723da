"""The fixture `engine`: on SQLite, unless its parameter names another kind of database."""

import pytest
from sqlalchemy.ext.asyncio import create_async_engine

from tests.stores.places import url_for


@pytest.fixture
async def engine(request, tmp_path):
    engine = create_async_engine(url_for(getattr(request, "param", "sqlite"), request, tmp_path))
    yield engine
    await engine.dispose()

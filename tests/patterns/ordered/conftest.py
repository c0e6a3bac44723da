import pytest
from sqlalchemy.ext.asyncio import create_async_engine


@pytest.fixture
async def engine(tmp_path):
    made = create_async_engine(f"sqlite+aiosqlite:///{tmp_path}/bank.db?timeout=30")
    yield made
    await made.dispose()

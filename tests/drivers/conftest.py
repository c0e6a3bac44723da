import asyncpg
import pytest


@pytest.fixture
async def admin(postgres_url):
    yield (connection := await asyncpg.connect(postgres_url))
    await connection.close()

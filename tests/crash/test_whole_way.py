"""With `once`, what each handler on a message's way writes and passes on happens once, through any crash."""

import asyncio

import pytest

from tests.crash.journey import EXPECTED, journey_on
from tests.stores.places import url_for

KILLS = 30


@pytest.mark.full
@pytest.mark.timeout(1800)
@pytest.mark.parametrize("kind", ["postgresql", "sqlite"])
async def test_the_tables_after_kills_equal_those_of_a_calm_run(kind, workers, request, tmp_path):
    """RabbitMQ is the broker beside PostgreSQL. SQLite is its own broker, and has no server to restart."""
    broker = request.getfixturevalue("start_rabbitmq")() if kind == "postgresql" else None
    url = broker.url if broker else f"sqlite:///{tmp_path}/broker.db"
    database = url_for(kind, request, tmp_path) + ("" if broker else "?timeout=30")
    async with journey_on(url, database, workers) as journey:
        for kill in range(KILLS):
            await journey.until_written((kill + 1) / (KILLS + 2))
            if broker and kill == KILLS // 3:
                for process in journey.running:
                    await process.ready()  # A start without a broker fails.
                broker.kill()
                await asyncio.to_thread(broker.start)
            journey.replace_oldest()
        await journey.finish()

        assert await journey.tables() == EXPECTED

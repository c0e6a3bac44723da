"""Behind PgBouncer, whose transaction mode gives each transaction another server connection."""

import asyncio

import pytest

import acemq
from acemq import Message, Topology
from tests.support.waiting import until


@pytest.mark.full
@pytest.mark.parametrize("scheme", ["postgresql", "postgresql+psycopg"])
async def test_three_programs_share_the_connections_of_a_pooler(scheme: str, postgres_url: str, pooled: str) -> None:
    got = set[int]()

    async def take(message: Message[int]) -> None:
        got.add(message.payload)

    async with acemq.connect(f"{postgres_url}?create_schema=true") as mq:
        await mq.declare(Topology().queue("q"))

    async def program(first: int) -> None:
        async with acemq.connect(f"{scheme}://test@{pooled}?listen=false") as mq, mq.consume("q", int, take):
            for start in range(first, first + 100, 10):
                await asyncio.gather(*(mq.send("q", number) for number in range(start, start + 10)))
            await until(lambda: len(got) == 300)
            assert mq.state.generation == 1

    await asyncio.gather(*(program(first) for first in (0, 100, 200)))

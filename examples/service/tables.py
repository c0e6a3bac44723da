"""`python tables.py` creates the tables of the shop and those of acemq."""

import asyncio

from database import Base, engine
from messages import app


async def create_tables() -> None:
    async with engine.begin() as connection:
        await connection.run_sync(Base.metadata.create_all)
    await app.create_tables()
    await engine.dispose()


if __name__ == "__main__":
    asyncio.run(create_tables())

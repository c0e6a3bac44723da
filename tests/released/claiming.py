"""A program that both versions run: it claims records of an outbox until all are published, and says which it had.

Argument: URL of the database.
"""

import asyncio
import sys
from datetime import UTC, datetime

from sqlalchemy.ext.asyncio import create_async_engine

from acemq import DbOutboxStore


async def main(url):
    engine = create_async_engine(url)
    store = DbOutboxStore(engine)
    print("ready", flush=True)
    sys.stdin.readline()
    while await store.pending_count():
        await store.release_due(datetime.now(UTC), 5)  # as a relay does
        batch = await store.claim(5)
        ids = [record.id for record in batch.records]
        assert await store.published(ids, batch.token) == len(ids)
        print(*ids, sep="\n", end="\n" if ids else "", flush=True)
    await engine.dispose()


asyncio.run(main(sys.argv[1]))

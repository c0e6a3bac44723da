import asyncio
from collections.abc import AsyncIterator

import carrier
from shipping import app

from acemq import AceMQ

# [task]
rates: dict[str, int] = {}


async def refresh_rates() -> None:
    while True:
        rates.update(await carrier.fetch_rates())
        await asyncio.sleep(60)


@app.running
async def keep_rates_fresh(mq: AceMQ) -> AsyncIterator[None]:
    async with asyncio.TaskGroup() as tasks:
        refreshing = tasks.create_task(refresh_rates())
        yield  # the handlers run
        refreshing.cancel()

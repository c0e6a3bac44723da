import asyncio
import random

from acemq import MemoryJobStore
from acemq.jobs import Call, Jobs

SLOTS = 3
jobs = Jobs(MemoryJobStore())
done = []


@jobs.task("export.v1")
async def export(tenant: str) -> None:
    await asyncio.sleep(0.001)
    done.append(tenant)


def fair(tenant: str) -> Call:
    slot = random.randrange(SLOTS)
    return export.options(lock=f"export/{tenant}/{slot}").call(tenant)


async def main() -> None:
    await jobs.enqueue_many(fair("big") for _ in range(10_000))
    small = await jobs.enqueue_many(fair("small") for _ in range(10))
    async with jobs, jobs.work("default", concurrency=4):
        for handle in small:
            await handle.wait()
    print("small has ended within the first 100:", "small" not in done[100:])


asyncio.run(main())

"""Workflows with branches, whose names are hashed from what asyncio does. Argument: the URL of a store.

Under Python 3.11, `asyncio.wait_for` ran its argument in a task, so the step within it was in a branch.
"""

import asyncio
import sys

from acemq.jobs import JobContext
from tests.stored.programs.jobs import shop_at


def workflows_of(shop):
    @shop.jobs.task("limited", queue="branches", keep_result=3600)
    async def limited(job: JobContext) -> list[str]:
        charged = await asyncio.wait_for(job.step("charge", shop.do, "charge"), timeout=60)
        return [charged, await job.step("finish", shop.do, await job.wait_for("go", str))]

    @shop.jobs.task("parallel", queue="branches", keep_result=3600)
    async def parallel(job: JobContext) -> list[str]:
        async def book(what):
            await job.step(f"reserve {what}", shop.do, f"reserve {what}")
            return await job.step(f"book {what}", shop.do, f"book {what}")

        booked = await asyncio.gather(book("hotel"), book("flight"), job.step("insure", shop.do, "insure"))
        return [*booked, await job.step("finish", shop.do, await job.wait_for("go", str))]

    return limited, parallel


async def leave_branches(url):
    """Both jobs have run their first steps, and wait for the signal `go`."""
    async with shop_at(url, is_mended=False) as shop:
        for workflow in workflows_of(shop):
            await workflow.enqueue()
        await shop.jobs.run("branches", until_idle=True)


if __name__ == "__main__":
    asyncio.run(leave_branches(*sys.argv[1:]))

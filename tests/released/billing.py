"""A workflow whose step returns a `Decimal` in a loose dict. Both this version and the last release run it."""

import asyncio
import json
import sys
from decimal import Decimal
from typing import Any

from acemq import RetryPolicy
from acemq.jobs import JobContext, Jobs


async def work(url, action):
    """Return what has run, and the values that the workflow has got. `action`: enqueue or finish."""
    jobs, seen = Jobs(url), []

    async def charge() -> dict[str, Any]:
        seen.append("charge")
        return {"fee": Decimal("0.30")}

    @jobs.task("bill", retry=RetryPolicy.none())
    async def bill(job: JobContext) -> None:
        seen.append(repr((await job.step("charge", charge))["fee"]))
        if action != "finish":
            raise ConnectionError("the ledger is away")

    async with jobs:
        if action == "enqueue":
            await bill.enqueue()
        for dead in (await jobs.dead.page()).rows:
            await jobs.dead.requeue(dead.id, by="amy")
        await jobs.run("default", until_idle=True)
    return seen


if __name__ == "__main__":
    print(json.dumps(asyncio.run(work(*sys.argv[1:]))))

"""A workflow that reports a failed step. Both this version and the last release run it."""

import asyncio
import json
import sys

from acemq import RetryPolicy
from acemq.jobs import JobContext, Jobs


async def work(url, *, is_new):
    """A new job meets an outage of the carrier."""
    jobs, calls = Jobs(url), []

    async def do(what: str) -> str:
        if what == "ship" and is_new:
            raise ConnectionError("the carrier is away")
        calls.append(what)
        return what

    @jobs.task("fulfil", retry=RetryPolicy.none())
    async def fulfil(job: JobContext) -> None:
        assert await job.step("charge", do, "charge") == "charge"
        await job.sleep("nap", 0)
        try:
            await job.step("ship", do, "ship", retry=RetryPolicy.fixed(2, 0))
        except ConnectionError:
            await job.step("alert", do, "alert")
            await job.step("mail", do, "mail")
            raise

    async with jobs:
        if is_new:
            await fulfil.enqueue()
        await jobs.run("default", until_idle=True)
    return calls


if __name__ == "__main__":
    print(json.dumps(asyncio.run(work(sys.argv[1], is_new=json.loads(sys.argv[2])))))

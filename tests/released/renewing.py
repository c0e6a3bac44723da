"""A subscription that gets a fee. As a program, it runs one month, and prints its calls and the state of its job."""

import asyncio
import json
import sys

import acemq.jobs
from acemq.jobs import Dedupe, JobContext, Jobs, Until
from acemq.jobs.stores.registry import job_store_at


async def work(url, month, *, fee=None, restarts=False, version=1):
    """`fee` is `"careless"` or `"changed"`. `month` is the one that ends, or `None` if the job has that signal."""
    store, calls = job_store_at(url), []
    await store.create()
    jobs = Jobs(store)

    @jobs.task("subscription", version=version)
    async def subscription(job: JobContext, first: int) -> None:
        for each in range(first, 99):
            await job.step(f"plan {each}", calls.append, f"plan {each}")
            if fee == "careless" or (fee and await job.changed(f"fee {each}")):
                await job.step(f"fee {each}", calls.append, f"fee {each}")
            await job.wait_for(f"month {each}", int, signal="renew")
            if restarts and await job.changed(f"restart {each}"):
                return acemq.jobs.JobRestart(subscription.call(each + 1))
        return None

    async with jobs:
        handle = await subscription.options(dedupe=Dedupe("ada", until=Until.DONE)).enqueue(0)
        await jobs.run("default", until_idle=True)
        if month is None:
            await jobs.edit(handle.id, revision=(job := await handle.get()).revision, run_at=job.created_at, by="amy")
        else:
            assert await jobs.signal(handle.id, "renew", month, id=str(month))
        await jobs.run("default", until_idle=True)
        runs = await jobs.read.attempts(handle.id)
    return {"calls": calls, "note": runs[-1].text}


if __name__ == "__main__":
    print(json.dumps(asyncio.run(work(sys.argv[1], **json.loads(sys.argv[2])))))

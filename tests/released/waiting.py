"""A task and a saga that wait. As a program, it runs what is due, and prints its calls and the ids of new jobs."""

import asyncio
import json
import sys
from contextlib import suppress

from acemq import RetryPolicy, Saga
from acemq.jobs import JobContext, Jobs, current_job
from acemq.jobs.stores.registry import job_store_at


async def work(url, *, starts=False, signal=None, ids=()):
    store, calls = job_store_at(url), []
    await store.create()
    jobs = Jobs(store, retry=RetryPolicy.fixed(2, 0))

    async def do(what: str) -> str:
        calls.append(what)
        return what

    async def branch(job, name):
        await job.step(f"ask {name}", do, f"ask {name}")
        await job.step(f"got {name}", do, await job.wait_for(name, str))

    async def flow(subject: str) -> None:
        job = current_job()
        await job.step("outer", lambda: job.step("inner", int, "1"))
        with suppress(ValueError):
            await job.step("caught", int, "wrong")
        with suppress(TimeoutError):
            await job.wait_for("never", str, timeout=0)
        await job.sleep("nap", 0)
        await asyncio.gather(branch(job, "a"), branch(job, "b"))
        await branch(job, "c")

    @jobs.task("order")
    async def order(job: JobContext, subject: str) -> None:
        await flow(await job.step("charge", do, subject))

    saga = jobs.saga(Saga("order", str).step("charge", do).step("flow", flow))
    async with jobs:
        if starts:
            ids = [(await each.enqueue("charge")).id for each in (order, saga)]
        for job_id in ids if signal else ():
            assert await jobs.signal(job_id, signal, f"got {signal}")
        await jobs.run("default", until_idle=True)
        states = {job.view or job.state for job in [await jobs.get(job_id) for job_id in ids]}
    return {"ids": ids, "calls": sorted(calls), "states": sorted(states)}


if __name__ == "__main__":
    print(json.dumps(asyncio.run(work(sys.argv[1], **json.loads(sys.argv[2])))))

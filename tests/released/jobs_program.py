"""Jobs of a program that runs on `f29e087` and on this version: `python -c <this text> URL store|work|operate`.

`store` leaves a job of each kind behind, and prints their ids as JSON. `work` runs jobs until its input ends.
`operate` reads the dead jobs, also with the commands, requeues them, and prints their reasons.
"""

import asyncio
import json
import os
import subprocess
import sys
from datetime import timedelta

import acemq
from acemq import DbJobStore, Dedupe, JobContext, Jobs, Rate, RetryPolicy, Until

DAY = timedelta(days=1)


class Shop:
    """The tasks. `ran` lists the words that this process has handled; `is_mended` lets the task `pay` succeed."""

    def __init__(self, url: str, *, is_mended: bool) -> None:
        self.jobs = jobs = Jobs(url if url.startswith("redis") else DbJobStore(url, create_schema=True))
        self.ran: list[str] = []

        @jobs.task("echo", keep_result=DAY)
        async def echo(word: str) -> str:
            self.ran.append(word)
            return f"{word} by {acemq.__version__}"

        async def charge() -> str:
            return f"charged by {acemq.__version__}"

        @jobs.task("pay", retry=RetryPolicy.fixed(2, timedelta(milliseconds=10)), keep_result=DAY)
        async def pay(job: JobContext) -> str:
            charged = await job.step("charge", charge)
            if not is_mended:
                raise ConnectionError("the carrier is away")
            return charged

        self.echo, self.pay = echo, pay
        self.once = echo.options(dedupe=Dedupe("key", until=Until.DONE))


async def store(shop: Shop) -> None:
    echo, jobs = shop.echo, shop.jobs
    jobs.schedule("yearly", "0 0 1 1 *", echo.call("scheduled"), zone="Europe/Paris")
    handles = {"done": await echo.enqueue("Zoë €"), "dead": await shop.pay.enqueue()}
    async with jobs.work("default"):
        for handle in handles.values():
            await handle.wait(timedelta(seconds=30))
        while not await jobs.schedules.all():
            await asyncio.sleep(0.01)
    handles["later"] = await echo.options(delay=DAY).enqueue("later")
    handles["once"] = await shop.once.enqueue("once")
    for word in ("first", "second"):
        handles[word] = await echo.options(lock="account").enqueue(word)
    handles["last"] = await echo.options(after=[handles["second"].id, handles["once"].id]).enqueue("last")
    await jobs.queues.limit("default", Rate(1_000, per=timedelta(minutes=1)))
    print(json.dumps({name: handle.id for name, handle in handles.items()}))


async def work(shop: Shop) -> None:
    async with shop.jobs.work("default", concurrency=1):
        await asyncio.to_thread(sys.stdin.read)
    print(json.dumps(shop.ran))


async def operate(shop: Shop) -> None:
    dead = (await shop.jobs.dead.page()).rows
    assert sum(fault.count for fault in await shop.jobs.dead.faults()) == len(dead)
    for command in (["ls", "--dead"], ["show", dead[0].id]):
        environment = {**os.environ, "ACEMQ_JOBS_URL": sys.argv[1]}
        line = [sys.executable, "-m", "acemq", "jobs", *command]
        assert dead[0].id.encode() in await asyncio.to_thread(subprocess.check_output, line, env=environment)
    for job in dead:
        assert await shop.jobs.read.explain(job.id)
        await shop.jobs.dead.requeue(job.id, by="amy")
        assert (await shop.jobs.get(job.id)).state == "pending"
    print(json.dumps({job.id: [job.reason, job.error_type] for job in dead}))


async def main(url: str, action: str) -> None:
    shop = Shop(url, is_mended=False)
    async with shop.jobs:
        await {"store": store, "work": work, "operate": operate}[action](shop)


if __name__ == "__main__":
    asyncio.run(main(*sys.argv[1:]))

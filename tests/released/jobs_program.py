"""Jobs of a program that runs on the last release and on this version: `python -c <this text> URL work|operate`.

`work` runs jobs until its input ends.
`operate` reads the dead jobs, also with the commands, requeues them, and prints their reasons.
"""

import asyncio
import json
import os
import subprocess
import sys
from datetime import timedelta

from acemq import DbJobStore
from acemq.jobs import Jobs

DAY = timedelta(days=1)


class Shop:
    """The task. `ran` lists the words that this process has handled."""

    def __init__(self, url: str, version: str) -> None:
        self.jobs = jobs = Jobs(url if url.startswith("redis") else DbJobStore(url, create_schema=True))
        self.ran: list[str] = []

        @jobs.task("echo", keep_result=DAY)
        async def echo(word: str) -> str:
            self.ran.append(word)
            return f"{word} by {version}"

        self.echo = echo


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
    shop = Shop(url, "the release")
    async with shop.jobs:
        await {"work": work, "operate": operate}[action](shop)


if __name__ == "__main__":
    asyncio.run(main(*sys.argv[1:]))

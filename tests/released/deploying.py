"""A worker of one of two builds, on the last release or this version: `python -c <this text> URL SCHEDULE`.

The builds differ in the name of the schedule that bills. The worker prints a line for each effect, and stops at the end
of its input. A stop cancels the running jobs at once.
"""

import asyncio
import json
import sys

from acemq import DbJobStore, RetryPolicy
from acemq.jobs import JobContext, Jobs, Overlap


def tell(*words: object) -> None:
    print(json.dumps(words), flush=True)


class Shop:
    def __init__(self, url: str, schedule: str | None = None) -> None:
        self.jobs = jobs = Jobs(url if url.startswith("redis") else DbJobStore(url, create_schema=True))

        @jobs.task("tick")
        async def tick(job: JobContext, name: str) -> None:
            tell("tick", name, job.scheduled_for.timestamp())

        @jobs.task("pay", retry=RetryPolicy.none())
        async def pay(seller: str) -> None:
            tell("pay", seller)

        @jobs.task("pay_slowly", retry=RetryPolicy.none())
        async def pay_slowly(seller: str) -> None:
            tell("pay", seller)
            await asyncio.Event().wait()

        self.tick, self.pay, self.pay_slowly = tick, pay, pay_slowly
        for name in ("shared", schedule) if schedule else ():
            jobs.schedule(name, "@every 1s", tick.call(name), overlap=Overlap.ALLOW)


async def main(url: str, schedule: str) -> None:
    shop = Shop(url, schedule)
    async with shop.jobs, shop.jobs.work("default", drain=30.001, stop_grace=30):
        tell("ready")
        await asyncio.to_thread(sys.stdin.read)


if __name__ == "__main__":
    asyncio.run(main(*sys.argv[1:]))

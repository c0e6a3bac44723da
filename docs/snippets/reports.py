import asyncio
import os

from acemq import MemoryJobStore
from acemq.jobs import Jobs

jobs = Jobs(os.environ.get("ACEMQ_JOBS_URL") or MemoryJobStore())


@jobs.task("report.build")
async def build_report(account: str) -> None:
    print("report for", account, flush=True)


jobs.schedule("nightly", "30 2 * * *", build_report.call("all accounts"))


async def main() -> None:
    async with jobs, jobs.work("default"):
        handle = await build_report.enqueue("acct-7")
        print((await handle.wait()).state)


if __name__ == "__main__":
    asyncio.run(main())

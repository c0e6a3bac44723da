import asyncio

from acemq import FatalError, Jobs, MemoryJobStore

jobs = Jobs(MemoryJobStore())


@jobs.task("order.mark-failed.v1", retry_after_crash=True)
async def mark_failed(job_id: str) -> None:
    if job := await jobs.get(job_id):
        print(job.arguments, job.reason)


@jobs.task("order.charge.v1", on_death=mark_failed)
async def charge(order: str) -> None:
    raise FatalError("no such card")


async def main() -> None:
    async with jobs:
        await charge.enqueue("o-7")
        await jobs.run("default", until_idle=True)


asyncio.run(main())

import asyncio

from acemq import JobContext, Jobs, MemoryJobStore

jobs = Jobs(MemoryJobStore())
started: list[str | None] = []


@jobs.task("export.v1")
async def export(job: JobContext, page: int) -> None:
    started.append(job.group)


async def main() -> None:
    async with jobs:
        for tenant, pages in (("big", 1_000), ("small", 10)):
            of_tenant = export.options(group=tenant)
            await jobs.enqueue_many(of_tenant.call(n) for n in range(pages))
        for group in await jobs.queues.groups("default"):
            print(group.name, "has", group.pending, "pending jobs")

        await jobs.run("default", concurrency=4, until_idle=True)
    print("jobs of small among the first 30:", started[:30].count("small"))


asyncio.run(main())

import asyncio
from datetime import timedelta

from acemq import MemoryJobStore
from acemq.jobs import JobContext, Jobs

jobs = Jobs(MemoryJobStore())


@jobs.task("words.count.v1", keep_result=timedelta(days=7))
async def count(text: str) -> int:
    return len(text.split())


@jobs.task("words.total.v1")
async def total(job: JobContext) -> None:
    print(sum(job.results[each] for each in job.after), "words")


@jobs.task("files.clean.v1")
async def clean_up() -> None:
    print("cleaned up")


async def main() -> None:
    *_, last = await jobs.enqueue_many(
        [
            count.call("one two three"),
            count.call("four five"),
            total.options(after=[0, 1]).call(),
            clean_up.options(after=[0, 1, 2], after_end=True).call(),
        ]
    )
    async with jobs, jobs.work("default"):
        await last.wait()


asyncio.run(main())

import asyncio
import time

from acemq import Jobs, MemoryJobStore, SoftTimeoutError

jobs = Jobs(MemoryJobStore())


@jobs.task("crawl", process=True, soft_timeout=1, timeout=10, keep_result=60)
def crawl(seconds_of_pages: dict[str, float]) -> list[str]:
    done: list[str] = []
    try:
        for page, seconds in seconds_of_pages.items():
            time.sleep(seconds)  # stands for the download
            done.append(page)
    except SoftTimeoutError:
        pass  # the pages so far are the result
    return done


async def main() -> None:
    async with jobs, jobs.work("default"):
        job = await crawl.enqueue({"home": 0, "shop": 0, "archive": 600})
        print("pages:", await job.result())


if __name__ == "__main__":
    asyncio.run(main())

import asyncio
import re
from datetime import timedelta

from acemq import JobFailedError, Jobs, MemoryJobStore, RetryPolicy

jobs = Jobs(MemoryJobStore(), retry=RetryPolicy.none())


@jobs.task(
    "match",
    process=True,
    timeout=timedelta(seconds=1),
    keep_result=timedelta(hours=1),
)
def match(pattern: str, text: str) -> bool:
    return re.fullmatch(pattern, text) is not None


async def main() -> None:
    async with jobs, jobs.work("default"):
        endless = await match.enqueue("(a+)+", "a" * 50 + "b")
        quick = await match.enqueue("a+", "aaa")
        print("matches:", await quick.result())
        try:
            await endless.result()
        except JobFailedError as error:
            print("dead:", error.reason)


if __name__ == "__main__":  # a child imports this file, too
    asyncio.run(main())

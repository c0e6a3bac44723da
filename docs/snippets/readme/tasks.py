import asyncio

from acemq.jobs import Jobs

jobs = Jobs("sqlite:///jobs.db")


@jobs.task("add", keep_result=3600)
def add(a: int, b: int) -> int:
    return a + b


jobs.schedule("nightly", "0 3 * * *", add.call(1, 2))


async def main() -> None:
    async with jobs:
        handle = await add.options(delay=2).enqueue(1, 2)
        print(await handle.result())


if __name__ == "__main__":
    asyncio.run(main())

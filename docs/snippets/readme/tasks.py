from acemq.jobs import Jobs

jobs = Jobs("sqlite:///jobs.db")


@jobs.task("add", keep_result=3600)
def add(a: int, b: int) -> int:
    return a + b


async def ask() -> int:
    handle = await add.options(delay=2).enqueue(1, 2)  # or enqueue_sync(1, 2)
    return await handle.result()


jobs.schedule("nightly", "0 3 * * *", add.call(1, 2))

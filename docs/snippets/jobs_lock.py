import asyncio

from acemq import MemoryJobStore
from acemq.jobs import Jobs

jobs = Jobs(MemoryJobStore())
balances = {"acct-7": 0}


@jobs.task("ledger.post.v1")
async def post(account: str, amount: int) -> None:
    before = balances[account]
    await asyncio.sleep(0.01)  # without the lock, the others would read now
    balances[account] = before + amount
    print(account, balances[account])


async def main() -> None:
    in_order = post.options(lock="acct-7")
    await in_order.enqueue("acct-7", 100)
    await in_order.enqueue("acct-7", -30)
    last = await in_order.enqueue("acct-7", 5)
    async with jobs, jobs.work("default", concurrency=10):
        await last.wait()


asyncio.run(main())

import asyncio
from datetime import timedelta

from acemq import MemoryJobStore
from acemq.jobs import Dedupe, Jobs, Until

jobs = Jobs(MemoryJobStore())


@jobs.task("account.sync.v1")
async def sync(account: str) -> None:
    print("sync", account)


async def main() -> None:
    async with jobs:
        await sync.options(delay=timedelta(hours=1)).enqueue("acct-1")
        await jobs.enqueue_many([sync.call("acct-2"), sync.call("acct-3")])

        once = sync.options(dedupe=Dedupe("acct-7", until=Until.DONE))
        for _ in range(2):
            print("new:", (await once.enqueue("acct-7")).was_new)


asyncio.run(main())

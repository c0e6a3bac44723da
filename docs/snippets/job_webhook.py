import asyncio
import tempfile
from contextlib import suppress

from sqlalchemy.ext.asyncio import create_async_engine

from acemq import DbJobStore, JobContext, Jobs, NotWaitingError, with_savepoints

folder = tempfile.TemporaryDirectory()
url = f"sqlite+aiosqlite:///{folder.name}/shop.db"
engine = with_savepoints(create_async_engine(url))
jobs = Jobs(DbJobStore(engine))


@jobs.task("order.collect.v1")
async def collect(job: JobContext) -> None:
    with suppress(TimeoutError):
        print("paid by", await job.wait_for("payment", str, timeout=0.1))


@jobs.task("payment.refund.v1")
async def refund(payment: str) -> None:
    print("refunding", payment)


async def webhook(job_id: str, payment: str) -> None:
    async with engine.begin() as connection:
        try:
            await jobs.signal_in(connection, job_id, "payment", payment)
        except NotWaitingError as error:
            if not error.is_repeat:
                await refund.enqueue_in(connection, payment)


async def main() -> None:
    async with jobs:
        async with jobs.work("default"):
            await (order := await collect.enqueue()).wait()
        await webhook(order.id, "p-1")  # too late
        await jobs.run("default", until_idle=True)
    await engine.dispose()


with folder:
    asyncio.run(main())

"""Jobs, workflows and sagas. Each kind has a queue of its own, so that a test can run one kind."""

import asyncio
from contextlib import asynccontextmanager, suppress
from datetime import UTC, datetime, timedelta

from acemq import DbJobStore, FatalError, MovableClock, RedisJobStore, RetryPolicy, Saga
from acemq.jobs import Dedupe, JobContext, Jobs, Rate, Retention, Until, current_job
from tests.stored.programs import CENTURY

FOR_EVER = Retention(done=None, dead=None)
RATE = Rate(1_000, per=timedelta(minutes=1))
TWICE = RetryPolicy.fixed(2, timedelta())


class Shop:
    """The tasks. `calls` lists what this process has done. Until `is_mended`, shipping and refunding fail."""

    def __init__(self, jobs, *, is_mended):
        self.jobs, self.is_mended, self.calls = jobs, is_mended, []

        @jobs.task("echo", queue="words", keep_result=timedelta(days=1))
        async def echo(word: str) -> str:
            return await self.do(word)

        @jobs.task("pay", queue="payments", retry=TWICE, keep_result=timedelta(days=1))
        async def pay(job: JobContext) -> str:
            charged = await job.step("charge", self.do, "charge")
            await self.do("ship")
            return charged

        self.echo, self.pay = echo, pay
        self.once = echo.options(dedupe=Dedupe("key", until=Until.DONE))

    async def do(self, what: str) -> str:
        if what in ("ship", "refund") and not self.is_mended:
            raise FatalError("the bank refuses") if what == "refund" else ConnectionError("the carrier is away")
        self.calls.append(what)
        return what

    def fulfilment(self):
        """A workflow that reports its failed step."""

        @self.jobs.task("fulfil", queue="fulfilments", retry=RetryPolicy.none())
        async def fulfil(job: JobContext) -> None:
            assert await job.step("charge", self.do, "charge") == "charge"
            await job.sleep("nap", 0)
            try:
                await job.step("ship", self.do, "ship", retry=TWICE)
            except ConnectionError:
                await job.step("alert", self.do, "alert")
                raise

        return fulfil

    def saga(self):
        """A saga that fails at its second step. Its subject names the way to undo the first."""

        async def reserve(undoing: str) -> None:
            await self.do("reserve")

        async def undo(undoing: str, result: None) -> None:
            await self.do(undoing)

        async def refuse(undoing: str) -> None:
            raise FatalError("no courier")

        steps = Saga("place", str).step("reserve", reserve).undo(undo).step("book", refuse)
        return self.jobs.saga(steps, queue="sagas")

    def waiting(self):
        """A task and a saga with each kind of record. Both wait for the signals `a` and `b` at once."""

        async def branch(job, name):
            await job.step(f"ask {name}", self.do, f"ask {name}")
            await job.step(f"got {name}", self.do, await job.wait_for(name, str))

        async def flow(subject: str) -> None:
            job = current_job()
            await job.step("outer", lambda: job.step("inner", self.do, "inner"))
            with suppress(ValueError):
                await job.step("caught", int, "wrong")
            with suppress(TimeoutError):
                await job.wait_for("never", str, timeout=0)
            await job.sleep("nap", 0)
            await asyncio.gather(branch(job, "a"), branch(job, "b"))
            await job.step("got early", self.do, await job.wait_for("early", str))

        @self.jobs.task("order", queue="waiting")
        async def order(job: JobContext, subject: str) -> None:
            await flow(await job.step("charge", self.do, subject))

        return order, self.jobs.saga(Saga("order", str).step("charge", self.do).step("flow", flow), queue="waiting")


@asynccontextmanager
async def shop_at(url, *, is_mended, clock=None):
    """Only the release, whose shop is not mended, may create tables."""
    if url.startswith("redis"):
        store = RedisJobStore(url, clock=clock)
    else:
        store = DbJobStore(url, create_schema=not is_mended, clock=clock)
    async with Jobs(store, retry=TWICE, retention=FOR_EVER) as jobs:
        yield Shop(jobs, is_mended=is_mended)
    await store.close()


async def leave_a_result(url):
    """Jobs accept no duration over ten years. So these two are written by a clock that is a century ahead."""
    async with shop_at(url, is_mended=False, clock=MovableClock(datetime.now(UTC) + CENTURY)) as shop:
        async with shop.jobs.work("results"):
            await (await shop.echo.options(queue="results").enqueue("Zoë €")).wait(timedelta(seconds=30))
        await shop.echo.options(delay=timedelta(days=1)).enqueue("never")


async def leave_jobs(url):
    async with shop_at(url, is_mended=False) as shop:
        echo, jobs = shop.echo, shop.jobs
        jobs.schedule("yearly", "0 0 1 1 *", echo.options(queue="reports").call("report"), zone="Europe/Paris")
        handles = await echo.enqueue("done"), await shop.pay.enqueue()
        async with jobs.work("words"), jobs.work("payments"):
            for handle in handles:
                await handle.wait(timedelta(seconds=30))
            while not await jobs.schedules.all():
                await asyncio.sleep(0.01)
        once = await shop.once.enqueue("once")
        _, second = [await echo.options(lock="account").enqueue(word) for word in ("first", "second")]
        await echo.options(after=[second.id, once.id]).enqueue("last")
        await jobs.queues.limit("words", RATE)


async def leave_a_failed_step(url):
    async with shop_at(url, is_mended=False) as shop:
        await shop.fulfilment().enqueue()
        await shop.jobs.run("fulfilments", until_idle=True)


async def leave_sagas(url):
    """Leave a compensated saga and an unresolved one."""
    async with shop_at(url, is_mended=False) as shop:
        saga = shop.saga()
        for undoing in ("release", "refund"):
            await saga.enqueue(undoing)
        await shop.jobs.run("sagas", until_idle=True)


async def leave_suspended_jobs(url):
    """Both jobs have consumed the signal `b`, and have not yet asked for the signal `early`."""
    async with shop_at(url, is_mended=False) as shop:
        handles = [await each.enqueue("charge") for each in shop.waiting()]
        await shop.jobs.run("waiting", until_idle=True)
        for handle in handles:
            for name in ("early", "b"):
                await shop.jobs.signal(handle.id, name, f"got {name}")
        await shop.jobs.run("waiting", until_idle=True)


async def leave_groups(url):
    async with shop_at(url, is_mended=False) as shop:
        for group in "aaab":
            await shop.echo.options(queue="groups", group=group).enqueue(group)
        await shop.jobs.queues.cap_groups("groups", 1)

"""Three services for the table of troubles. They make their own work, in a test or under `acemq run`."""

import asyncio
import itertools
import os
from contextlib import asynccontextmanager, suppress
from datetime import timedelta

from acemq import App, DbJobStore, DbOutboxStore, FatalError, From, RetryPolicy, Topology
from acemq.jobs import JobContext, Jobs

ALL_DAY = RetryPolicy.fixed(8_640, timedelta(seconds=10))


def _app(url, name, queues, streams=(), **options):
    app, topology = App(url, name=name, close_timeout=1, **options), Topology()
    for queue in queues:
        topology = topology.queue(queue, dead_letter=True)
    for stream in streams:
        topology = topology.stream(stream)
    app.declare(topology)
    return app


@asynccontextmanager
async def _each_second(step):
    async def repeat():
        for second in itertools.count():
            await step(second)
            await asyncio.sleep(1)

    task = asyncio.create_task(repeat())
    try:
        yield
    finally:
        task.cancel()
        with suppress(asyncio.CancelledError):
            await task


async def handle(number: int) -> None: ...


async def hang(number: int) -> None:
    await asyncio.Event().wait()


async def crawl(number: int) -> None:
    await asyncio.sleep(5)


async def fail(number: int) -> None:
    raise ConnectionError("the gateway is down")


async def refuse(number: int) -> None:
    raise FatalError("no such account")


async def forward(number: int) -> int:
    return number


def sick(url, job_store, *, streams, **options):
    """It runs, and none of its work advances."""
    app = _app(url, "sick", ("hung", "hung-alone", "slow", "failing"), ("stuck", "behind") * streams, **options)
    app.consume("hung", int, prefetch=1, handler_timeout=1_200)(hang)  # only the broker has its waiting messages
    app.consume("hung-alone", int, concurrency=4)(hang)
    app.consume("slow", int, prefetch=2, concurrency=1)(crawl)
    app.consume("failing", int, retry=ALL_DAY)(fail)
    ledger = app.ordered("ledger", int).partitions(1).keyed_by(str)
    ledger.consume()(crawl)
    review = app.pipeline("review", int).step("rate", forward).step("record", hang)
    if streams:
        app.stream("stuck", int).read(start=From.first())(refuse)
        app.stream("behind", int).read(start=From.first(), prefetch=2)(crawl)
    jobs = Jobs(job_store)
    hung_job = jobs.task("hang", queue="hung-jobs")(hang)
    failing_job = jobs.task("fail", queue="failing-jobs", retry=ALL_DAY)(fail)
    app.work(jobs, "hung-jobs", concurrency=1)
    app.work(jobs, "failing-jobs")

    async def step(second):
        if second == 0:
            await app.mq.send("hung-alone", 0)
            await review.send(0)
        if second < 6:
            await asyncio.gather(app.mq.send("hung", 0), app.mq.send("failing", 0))
            await asyncio.gather(hung_job.enqueue(0), failing_job.enqueue(0))
        for _ in range(5 if second < 8 else 0):
            await asyncio.gather(app.mq.send("slow", 0), ledger.send(0))
            for stream in ("stuck", "behind") * streams:
                await app.mq.stream(stream, int).publish(0)

    @app.running
    async def load(mq):
        async with _each_second(step):
            yield

    return app


def doomed(url, job_store, outbox_store, *, streams, **options):
    """The test stops it, and then gives it work."""
    app = _app(url, "doomed", ("orders",), ("events",) * streams, **options)
    app.consume("orders", int)(handle)
    app.ordered("accounts", int).partitions(1).keyed_by(str).consume()(handle)
    if streams:
        app.stream("events", int).read()(handle)
    jobs = Jobs(job_store)
    jobs.task("note", queue="notes")(handle)
    app.work(jobs, "notes")
    app.relay(outbox_store)
    return app


def healthy(url, job_store, outbox_store, *, streams, **options):
    """Bursts, messages that look old, a few retries, long handlers with a limit, and workflows that wait."""
    app = _app(url, "healthy", ("bursts", "delayed", "flaky", "long"), ("journal",) * streams, **options)
    app.relay(outbox_store)
    app.consume("delayed", int)(handle)
    app.declare(Topology().exchange("news", "topic"))
    app.subscribe("news", "#", int, group=None)(handle)  # its queue is private

    @app.consume("bursts", int, prefetch=2)
    async def take_time(number: int) -> None:
        await asyncio.sleep(0.2)

    @app.consume("flaky", int, retry=RetryPolicy.fixed(3, timedelta(seconds=2)))
    async def fail_sometimes(message) -> None:
        if message.payload % 4 == 0 and message.attempt == 1:
            raise ConnectionError("once")

    async def take_long(number: int) -> int:
        await asyncio.sleep(70)
        return number

    @app.consume("long", int, handler_timeout=600)
    async def encode(number: int) -> None:
        await take_long(number)

    video = app.pipeline("video", int).step("encode", take_long, concurrency=40, handler_timeout=600)
    video = video.step("announce", take_time)
    if streams:
        app.stream("journal", int).read()(handle)
    jobs = Jobs(job_store)

    @jobs.task("approve", queue="workflows", retry_after_crash=True)
    async def approve(job: JobContext) -> None:
        await job.wait_for("approval", int, timeout=timedelta(days=3))

    later = jobs.task("later", queue="workflows")(handle)
    app.work(jobs, "workflows")

    async def step(second):
        await app.mq.send("flaky", second)
        if second % 30 == 0:
            await asyncio.gather(*(app.mq.send("bursts", number) for number in range(50)))
        if second < 30:
            await asyncio.gather(app.mq.send("delayed", 0, delay=70), video.send(0), approve.enqueue())
        if second == 0:
            await asyncio.gather(app.mq.send("long", 0), later.options(delay=3_600).enqueue(0))
        if streams:
            await app.mq.stream("journal", int).publish(second)

    @app.running
    async def load(mq):
        async with _each_second(step):
            yield

    return app


def of_environment(name):
    """The service with its stores in SQLite files of the current folder."""
    url, database = os.environ["ACEMQ_URL"], f"sqlite:///{name}.db"
    stores = [DbJobStore(database)] if name == "sick" else [DbJobStore(database), DbOutboxStore(database)]
    return globals()[name](url, *stores, streams=url.startswith("amqp"), control="resume")

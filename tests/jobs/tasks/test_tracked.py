"""Messages that become jobs. As a program, `test_tracked.py BROKER QUEUE STORE` is a consumer that is killed."""

import asyncio
import os
import signal
import sys
import uuid

import pytest

import acemq
from acemq import ConfigurationError, Message, RetryPolicy, Topology
from acemq.jobs import CancelResult, JobContext, JobLimits, Jobs, Place
from acemq.jobs.stores.memory import MemoryJobStore
from tests.jobs.databases import job_store, new_database
from tests.jobs.program import times
from tests.support.waiting import until, until_async

STORES = ("sqlite", "postgresql", "redis", pytest.param("mariadb", marks=pytest.mark.full))
ONE_ATTEMPT = RetryPolicy.none()


def importing(jobs):
    @jobs.task("imports.run.v1")
    async def run(job: JobContext, file: str):
        job.progress(42, file)
        if file == "endless":
            await asyncio.Event().wait()

    return run


async def count(jobs):
    return sum([(await jobs.read.count(place)).value for place in Place])


@pytest.fixture
async def mq(name):
    async with acemq.connect(f"memory://{name[-24:].strip('-')}") as mq:
        await mq.declare(Topology().queue("imports", dead_letter=True))
        yield mq


@pytest.fixture(params=["memory", *STORES])
async def programs(request):
    """Two programs on one store, each with connections of its own."""
    if request.param == "memory":
        stores = [MemoryJobStore()] * 2
    else:
        url = new_database(request, request.param)
        stores = [job_store(url, create_schema=True) for _ in range(2)]
    async with Jobs(stores[0]) as consuming, Jobs(stores[1]) as asking:
        yield consuming, asking


@pytest.mark.full
async def test_another_program_follows_and_cancels_a_message_in_each_state(mq, programs):
    consuming, asking = programs
    run, asked = importing(consuming), importing(asking)
    for file in ("early", "endless", "short"):
        await mq.send("imports", file, message_id=file)
    early, endless, short = map(asked.tracked, ("early", "endless", "short"))
    assert (await early.get(), await early.cancel(by="amy")) == (None, CancelResult.UNKNOWN)

    async def has_progress():
        return (await endless.get()).progress == 42

    async with mq.consume("imports", str, run.tracking()) as consumer:
        await until(lambda: consumer.counters.acked == 3)
        assert await early.cancel(by="amy") is CancelResult.DONE
        async with consuming.work("default", **times()):
            await until_async(has_progress)
            assert await endless.cancel(by="amy") is CancelResult.REQUESTED
            assert ((await endless.wait()).reason, (await short.wait()).state) == ("cancelled", "succeeded")
        assert await short.cancel(by="amy") is CancelResult.TOO_LATE

        for file in ("early", "endless", "short", "waiting", "waiting"):
            await mq.send("imports", file, message_id=file)
        await until(lambda: consumer.counters.acked == 8)
    assert (await count(asking), (await asking.read.count(Place.ACTIVE)).value) == (4, 1)
    assert (await short.get()).created_by == "message short"


def test_the_id_of_the_job_depends_only_on_task_and_message():
    jobs = Jobs(MemoryJobStore())
    run = importing(jobs)
    assert run.tracked("m-1").id == "c4ae60e0-87b5-5e44-af14-fdf0b1509e7b"
    ids = {task.tracked(id).id for task in (run, jobs.task("other")(lambda x: None)) for id in ("m-1", "\ud800" * 999)}
    assert [uuid.UUID(id).version for id in ids] == [5] * 4
    for wrong in ("", None, 7):
        with pytest.raises(ConfigurationError, match="message id"):
            run.tracked(wrong)


@pytest.mark.parametrize("function", [lambda: None, lambda one, two=2: None])
def test_a_task_needs_exactly_one_argument(function):
    with pytest.raises(ConfigurationError, match="exactly one parameter"):
        Jobs(MemoryJobStore()).task("t")(function).tracking()


async def test_a_refused_payload_is_dead_lettered_at_once_and_an_odd_id_is_not(mq):
    async with Jobs(MemoryJobStore(), limits=JobLimits(payload=1_024)) as jobs:
        run, odd = importing(jobs), "\x1b[2J é" * 30
        async with mq.consume("imports", object, run.tracking()) as consumer:
            await mq.send("imports", "x" * 2_000)
            await mq.send("imports", {"no": "text"})
            await mq.send("imports", "fine", message_id=odd)
            await until(lambda: consumer.counters.acked == 1)
        reasons = [each.failure.text for each in await mq.pull_many("imports.dlq", bytes)]
        assert ["claim check" in reasons[0], "do not fit" in reasons[1]] == [True, True]
        assert (await count(jobs), (await run.tracked(odd).get()).arguments) == (1, {"file": "fine"})


async def test_an_outage_of_the_store_costs_no_attempt_and_a_lost_response_no_second_job(sim):
    async with acemq.connect("memory://tracked-outage", clock=sim.clock) as mq:
        await mq.declare(Topology().queue("imports", dead_letter=True))
        sim.link.refused.add("*")
        for number in range(100):
            await mq.send("imports", str(number))
        async with mq.consume("imports", str, importing(sim.jobs).tracking(), retry=ONE_ATTEMPT) as consumer:
            await until(lambda: consumer.counters.in_progress == 100)
            await sim.advance(9)
            await until(lambda: consumer.counters.in_progress == 200)
            sim.link.refused.clear()
            sim.link.lost_once.add("insert")
            await sim.advance(11)
            await until(lambda: consumer.counters.acked == 100)
        assert (await count(sim.jobs), (await mq.depth("imports.dlq")).ready) == (100, 0)
        assert len(sim.told) == 1


@pytest.mark.full
@pytest.mark.parametrize("kind", ["postgresql", "redis"])
async def test_a_server_that_stops_for_ten_seconds_loses_no_message(request, mq, kind):
    server = request.getfixturevalue(f"start_{kind}")()
    async with Jobs(job_store(server.url, create_schema=True)) as jobs:
        handler = importing(jobs).tracking()
        async with mq.consume("imports", str, handler, retry=ONE_ATTEMPT, concurrency=10) as consumer:
            for number in range(1_000):
                await mq.send("imports", str(number))
                if number == 100:
                    await until(lambda: consumer.counters.acked > 10)
                    await asyncio.to_thread(server.stop)
            await asyncio.sleep(10)
            await asyncio.to_thread(server.start)
            await until(lambda: consumer.counters.acked == 1_000, within=120)
            assert consumer.counters.in_progress
        assert (await count(jobs), (await mq.depth("imports.dlq")).ready) == (1_000, 0)


@pytest.mark.full
@pytest.mark.parametrize("kind", STORES)
async def test_a_consumer_killed_between_commit_and_acknowledgement_leaves_one_job(request, name, kind):
    url, queue = new_database(request, kind), f"q-{name[-24:].strip('-')}"
    broker = request.getfixturevalue("rabbit_url")
    async with acemq.connect(broker) as mq, Jobs(job_store(url, create_schema=True)) as jobs:
        await mq.declare(Topology().queue(queue, type="classic"))
        await mq.send(queue, "north.csv")
        child = await asyncio.create_subprocess_exec(sys.executable, "-m", __name__, broker, queue, url)
        assert (await asyncio.wait_for(child.wait(), 60), await count(jobs)) == (-signal.SIGKILL, 1)
        async with mq.consume(queue, str, importing(jobs).tracking()) as consumer:
            await until(lambda: consumer.counters.acked == 1)
        assert await count(jobs) == 1
        await mq.delete(queue)


async def _die_after_commit(broker, queue, store):
    track = importing(Jobs(store)).tracking()

    async def handler(message: Message[str]):
        await track(message)
        os.kill(os.getpid(), signal.SIGKILL)

    async with acemq.connect(broker) as mq, mq.consume(queue, str, handler):
        await asyncio.sleep(60)


if __name__ == "__main__":
    asyncio.run(_die_after_commit(*sys.argv[1:]))

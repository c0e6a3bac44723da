"""At `--max-jobs`, the successor of a process works while that process finishes."""

import asyncio
import os
import re
import signal
from urllib.request import urlopen

import pytest

import acemq
from acemq import Topology
from acemq.cli.exit_codes import ExitCode
from acemq.cli.run.limits import CHECK_SECONDS
from acemq.jobs import Jobs
from tests.app.conftest import write
from tests.app.job_ends import ends_of
from tests.app.probing import asked
from tests.services import free_ports
from tests.support.waiting import until

SHOP = """
import multiprocessing, os, time
from acemq import App
from acemq.jobs import Jobs

jobs, app = Jobs("sqlite:///jobs.db"), App()

def wait_for(name):
    while name.startswith("long") and not os.path.exists(name):
        time.sleep(0.02)

@jobs.task("work")
def work(name: str):
    os.write(1, f"{name} began in {os.getpid()}\\n".encode())
    if "forks" in name:
        (forked := multiprocessing.get_context("fork").Process(target=wait_for, args=[name])).start()
        forked.join()
    wait_for(name)
    os.write(1, f"{name} ended\\n".encode())

@app.consume("orders", str, concurrency=2)
def handle(message):
    assert message.attempt == 1
    work(message.payload)

app.consume("ledger", str, exclusive=True)(handle)

serial = App()
serial.consume("orders", str, concurrency=1)(handle)
serial.consume("ledger", str)(handle)
serial.work(jobs, "default", concurrency=1)

accounts = App()
accounts.ordered("accounts", str).partitions(2).consume()(handle)
"""


@pytest.fixture
async def enqueue(start):
    write(start.folder, SHOP)
    async with Jobs(f"sqlite:///{start.folder}/jobs.db") as jobs:

        @jobs.task("work")
        def work(name: str): ...

        yield work


def work(start, *words):
    return start("shop:jobs", "default", *words, name="jobs work")


async def process_of(worker, name):
    await worker.shows(f"{name} began", within=60)
    return int(re.search(rf"{name} began in (\d+)", worker.output)[1])


@pytest.mark.full
async def test_a_successor_works_beside_a_long_job_and_takes_over_the_ports(start, enqueue):
    health, metrics = free_ports(2)
    handles = [await enqueue.enqueue(name) for name in ("long-forks", "first", "second")]
    worker = work(start, "--max-jobs=2", f"--health-port={health}", f"--metrics-port={metrics}")
    assert await process_of(worker, "long-forks") != await process_of(worker, "second")
    await until(lambda: asked(health, "/health")[1]["status"] == "up")
    with urlopen(f"http://127.0.0.1:{metrics}/metrics") as answer:  # noqa: ASYNC210
        assert answer.status == 200

    worker.send(signal.SIGTERM)
    await worker.shows("has stopped")
    await until(lambda: len(worker.children) == 1 and worker.output.count("stops, within") == 2)
    (start.folder / "long-forks").touch()
    assert await worker.ended() == ExitCode.DONE, worker.output
    assert await ends_of(handles) == {("succeeded", 1)}
    assert "cannot be used" not in worker.output


@pytest.mark.full
async def test_each_of_several_processes_gets_a_successor_beside_its_long_job(start, enqueue):
    worker, old = work(start, "--max-jobs=1", "--processes=2"), set()
    for number in range(2):
        await until(lambda n=number: worker.output.count("has started") == 2 + n, within=60)
        await enqueue.enqueue(f"long-{number}")
        old.add(await process_of(worker, f"long-{number}"))
    await until(lambda: worker.output.count("has started") == 4, within=60)
    await enqueue.enqueue("short")
    assert await process_of(worker, "short") not in old

    os.kill(killed := old.pop(), signal.SIGKILL)
    await worker.shows(f"({killed}) ended with code 137 before its work had ended")


@pytest.mark.full
async def test_old_processes_are_at_most_as_many_as_the_concurrency(start, enqueue):
    handles = [await enqueue.enqueue(name) for name in ("long-1", "long-2", "short")]
    worker = work(start, "--max-jobs=1", "--concurrency=2", "--until-idle")
    await worker.shows("is not replaced yet, as 2 old processes still finish their work", within=60)
    assert len(worker.children) == 2
    (start.folder / "long-1").touch()
    await worker.shows("short ended", within=60)
    (start.folder / "long-2").touch()
    assert await worker.ended(within=60) == ExitCode.DONE, worker.output
    assert await ends_of(handles) == {("succeeded", 1)}


@pytest.mark.full
async def test_until_idle_runs_a_job_that_waited_for_one_of_an_old_process(start, enqueue):
    long = await enqueue.enqueue("long")
    after = await enqueue.options(after=[long]).enqueue("after")
    worker = work(start, "--max-jobs=1", "--until-idle")
    await worker.shows("has stopped", within=60)
    (start.folder / "long").touch()
    assert await worker.ended(within=60) == ExitCode.DONE, worker.output
    assert await ends_of([long, after]) == {("succeeded", 1)}


@pytest.mark.full
async def test_a_successor_gets_prefetched_messages_and_an_exclusive_queue_beside_a_long_handler(start, enqueue):
    url = f"sqlite:///{start.folder}/broker.db"
    async with acemq.connect(url) as mq:
        await mq.declare(Topology().queue("orders").queue("ledger"))
        await mq.send_many("orders", ["long", "long-too", "prefetched"])
        worker = start("shop:app", "--max-jobs=3", url=url)
        old = await process_of(worker, "long")
        await worker.shows("long-too began")
        await mq.send_many("ledger", ["a", "b", "c"])
        assert await process_of(worker, "prefetched") != old
        await mq.send("ledger", "entry")
        assert await process_of(worker, "entry") != old
    for name in ("long", "long-too"):
        (start.folder / name).touch()
    assert (await worker.ends_on())[0] == ExitCode.DONE, worker.output
    assert worker.output.count("long began") == worker.output.count("long ended") == 1


@pytest.mark.full
@pytest.mark.parametrize("kind", ["messages", "jobs"])
async def test_a_concurrency_of_1_keeps_its_order_beside_an_idle_consumer(start, enqueue, kind):
    url = f"sqlite:///{start.folder}/broker.db"
    async with acemq.connect(url) as mq:
        await mq.declare(Topology().queue("orders").queue("ledger"))
        for name in ("long", "behind"):
            await (enqueue.enqueue(name) if kind == "jobs" else mq.send("orders", name))
        worker = start("shop:serial", "--max-jobs=3", url=url)
        await process_of(worker, "long")
        await mq.send_many("ledger", ["a", "b", "c"])
    await worker.shows("and is replaced")
    await asyncio.sleep(10 * CHECK_SECONDS)  # in which a successor would be started
    assert len(worker.children) == 1
    (start.folder / "long").touch()
    await process_of(worker, "behind")
    assert worker.output.index("long ended") < worker.output.index("behind began")


@pytest.mark.full
async def test_a_successor_that_is_stopped_during_its_import_does_not_say_that_nothing_was_done(start, enqueue):
    waits = 'if os.path.exists("imported"):\n    print("it waits", flush=True)\n    time.sleep(600)\n'
    write(start.folder, f'{SHOP}{waits}open("imported", "w").close()\n')
    await enqueue.enqueue("first")
    worker = work(start, "--max-jobs=1")
    await worker.shows("it waits", within=60)
    assert (await worker.ends_on())[0] == ExitCode.DONE, worker.output
    assert "nothing was done" not in worker.output


@pytest.mark.full
@pytest.mark.parametrize("url", ["sqlite", "rabbitmq"], indirect=True)
async def test_a_partition_keeps_its_order_while_the_others_pass_to_the_successor(start, enqueue, mq, url):
    worker = start("shop:accounts", "--max-jobs=1", url=url)
    await worker.shows("has started", within=60)
    accounts = await mq.ordered("accounts", str).partitions(2).declare()
    busy, free = ({accounts.partition_of(key): key for key in "abcdefgh"}).values()
    for name in ("long", "behind"):
        await accounts.send(name, key=busy)
    old = await process_of(worker, "long")
    for name in ("first", "second"):
        await accounts.send(name, key=free)
        await until(lambda: worker.output.count("has started") >= 2, within=60)
    assert await process_of(worker, "second") != old
    assert "behind began" not in worker.output
    (start.folder / "long").touch()
    assert await process_of(worker, "behind") != old
    assert (await worker.ends_on())[0] == ExitCode.DONE, worker.output
    assert worker.output.count("long began") == 1

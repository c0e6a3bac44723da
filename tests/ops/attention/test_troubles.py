"""Troubles × transports: each trouble is listed and fires its alert, and a healthy service does neither."""

import asyncio
import json
import logging
import os
import subprocess
import sys
import time
from contextlib import AsyncExitStack
from datetime import timedelta
from pathlib import Path

import pytest

import acemq
from acemq import DbJobStore, DbOutboxStore, Envelope, MemoryJobStore, MemoryOutboxStore, OutboxRecord
from acemq.deck.deck import sources_of
from acemq.engine.connection import runtime_of
from acemq.jobs import Jobs
from acemq.ops.attention.overview import read_overview
from tests.jobs.databases import async_engine, new_database
from tests.ops import troubled
from tests.services import Prometheus, free_ports
from tests.services.moto import Moto, aws_environment
from tests.support.waiting import LIMIT, until

TROUBLES = {
    # trouble: the entry and its subject, the alert and its queue
    "dead service": ("unserved", "orders", "AcemqUnserved", "orders"),
    "dead partition": ("unserved", "accounts.0", "AcemqUnserved", "accounts.0"),
    "dead reader": ("unserved", "events", "AcemqUnserved", "events"),
    "dead worker": ("unserved", "notes", "AcemqJobsUnserved", "notes"),
    "stopped relay": ("late", "outbox", "AcemqRelayStopped", None),
    "hung handlers": ("late", "hung", "AcemqLate", "hung"),
    "one hung handler": ("late", "hung-alone", "AcemqLate", "hung-alone"),
    "hung step": ("late", "review.record", "AcemqLate", "review.record"),
    "hung jobs": ("late", "hung-jobs", "AcemqJobsLate", "hung-jobs"),
    "slow consumer": ("late", "slow", "AcemqLate", "slow"),
    "slow partition": ("late", "ledger", "AcemqLate", "ledger.0"),
    "slow reader": ("late", "behind", "AcemqLate", "behind"),
    "failing retries": ("failing", "failing", "AcemqFailing", "failing"),
    "failing jobs": ("failing", "failing-jobs", "AcemqJobsFailing", "failing-jobs"),
    "stopped reader": ("halted", "stuck", "AcemqHalted", "stuck"),
}
WATCHED_SECONDS = 120
SERVICES = ("sick", "doomed", "healthy")


def troubles_with(streams):
    return {name: row for name, row in TROUBLES.items() if streams or "reader" not in name}


def as_row(source, what, subject):
    return what, "outbox" if source == "outbox" else subject


async def give_work(url, job_store, outbox_store, connection=None):
    """To the service that is down."""
    async with acemq.connect(url) as mq, Jobs(job_store) as jobs:
        await asyncio.gather(*(mq.send("orders", number) for number in range(50)))
        await mq.send("accounts.0", 1)
        await jobs.task("note", queue="notes")(troubled.handle).enqueue(1)
    await outbox_store.add(OutboxRecord.of("", "orders", 1, envelope=Envelope.of("int")), connection)


@pytest.mark.virtual_time
@pytest.mark.filterwarnings("ignore:MemoryOutboxStore is no outbox")
async def test_in_memory_each_trouble_is_listed_within_two_minutes(name, caplog):
    caplog.set_level(logging.CRITICAL)
    url, stores = f"memory://{name[-8:]}", (MemoryJobStore(), MemoryOutboxStore())
    doomed = troubled.doomed(url, *stores, streams=False)
    sick = troubled.sick(url, MemoryJobStore(), streams=False)
    healthy = troubled.healthy(f"{url}-healthy", MemoryJobStore(), MemoryOutboxStore(), streams=False)

    async def listed(app):
        found = await read_overview(sources_of(app, None, None, None)(), within=LIMIT)
        return {as_row(each.source, each.what, each.subject) for each in found.entries}

    async def tick(second):  # in place of the thread, which keeps real time
        for app in (sick, healthy):
            runtime_of(app.mq).blocked_loop.answered(0)

    async with sick.lifespan(), healthy.lifespan(), troubled._each_second(tick):
        async with doomed.lifespan():
            pass
        await give_work(url, *stores)
        end = time.monotonic() + WATCHED_SECONDS - 5
        while time.monotonic() < end:
            assert await listed(healthy) == set()
            await asyncio.sleep(3)
        async with doomed.lifespan(consume=False):
            found = set().union(*await asyncio.gather(listed(sick), listed(doomed)))
    assert {row for row in found if row[0] != "unhealthy"} == {row[:2] for row in troubles_with(streams=False).values()}


@pytest.fixture
def url(request, monkeypatch):
    if request.param == "sqs":
        with Moto.obtain() as moto:
            for variable, value in aws_environment(moto.endpoint).items():
                monkeypatch.setenv(variable, value)
            yield moto.url
    elif request.param == "rabbitmq":
        yield request.getfixturevalue("start_rabbitmq")().url
    elif request.param == "redis":
        yield request.getfixturevalue("redis_url")
    else:
        url = new_database(request, request.param)
        subprocess.run([sys.executable, "-m", "acemq", "tables", "create", "--database", url], check=True)
        yield url


@pytest.mark.full
@pytest.mark.services
@pytest.mark.timeout(600)
@pytest.mark.parametrize("url", ["rabbitmq", "redis", "postgresql", "mariadb", "sqlite", "sqs"], indirect=True)
async def test_each_trouble_is_listed_and_fires_its_alert(url, tmp_path):
    """With real processes and Prometheus' usual 15 s. `-s` prints after how many seconds each was seen."""
    environment = os.environ | {"ACEMQ_URL": url, "PYTHONPATH": str(Path(__file__).parents[3])}
    expected, ports = troubles_with(url.startswith("amqp")), dict(zip(SERVICES, free_ports(3), strict=True))
    first_seen = {}

    async def command(*words, **pipes):
        program = sys.executable, "-m", "acemq"
        return await asyncio.create_subprocess_exec(*program, *words, cwd=tmp_path, env=environment, **pipes)

    async def start(service):
        with (tmp_path / f"{service}.log").open("w") as log:
            process = await command("run", f"{service}:app", "--metrics-port", str(ports[service]), stderr=log)
        stack.push_async_callback(kill, process)
        return process

    async def kill(process):
        if process.returncode is None:
            process.kill()
        await process.wait()

    async def listed(service):
        pipe = asyncio.subprocess.PIPE
        overview = await command("overview", "--app", f"{service}:app", "--json", "--timeout", "30s", stdout=pipe)
        items = json.loads((await overview.communicate())[0])["items"]
        for each in items:
            if each["what"] == "unhealthy":
                print(each["detail"])  # A row names only the process, and not the check that has failed.
        return {as_row(each["source"], each["what"], each["subject"]) for each in items}

    def is_scraped(query):
        return lambda: bool(prometheus.query(query))

    for service in SERVICES:
        text = f"from tests.ops.troubled import of_environment\napp = of_environment({service!r})\n"
        (tmp_path / f"{service}.py").write_text(text)
    stores = {
        name: (DbJobStore(f"sqlite:///{tmp_path}/{name}.db"), DbOutboxStore(f"sqlite:///{tmp_path}/{name}.db"))
        for name in SERVICES
    }
    async with AsyncExitStack() as stack:
        for store in (each for pair in stores.values() for each in pair):
            await store.create()
            stack.push_async_callback(store.close)
        interval = timedelta(seconds=15)
        # A stopped relay is told by its `job`, so each service has a Prometheus of its own.
        prometheus, *others = (
            stack.enter_context(Prometheus.obtain([ports[each]], interval=interval))
            for each in ("doomed", "sick", "healthy")
        )
        doomed = await start("doomed")
        for series in (
            "queue:acemq_queue_lag_seconds:max",
            "job:acemq_outbox_oldest_seconds:max",
            "queue:acemq_job_running:sum",
        ):
            await until(is_scraped(series), within=WATCHED_SECONDS)
        await asyncio.gather(start("sick"), start("healthy"), kill(doomed))
        began = time.monotonic()
        job_store, outbox = stores["doomed"]
        engine = async_engine(f"sqlite:///{tmp_path}/doomed.db")
        stack.push_async_callback(engine.dispose)
        async with engine.begin() as connection:
            await give_work(url, job_store, outbox, connection)

        wanted = {part for row in expected.values() for part in (row[:2], row[2:])}
        await asyncio.sleep(15)
        while (seconds := time.monotonic() - began) < WATCHED_SECONDS or not wanted <= first_seen.keys():
            assert seconds < 3 * WATCHED_SECONDS, wanted - first_seen.keys()
            of_sick, of_doomed, of_healthy = await asyncio.gather(*map(listed, SERVICES))
            # Processes of all services answer, so the healthy one has the entries of the sick one, too.
            assert {row for row in of_healthy if not row[1].startswith("sick@")} <= wanted
            assert others[1].alerts() == []
            alerts = {(each["alertname"], each.get("queue")) for each in prometheus.alerts() + others[0].alerts()}
            for found in of_sick | of_doomed | alerts:
                first_seen.setdefault(found, round(time.monotonic() - began))
            await asyncio.sleep(5)
    for trouble, row in expected.items():
        print(f"{trouble:20} listed after {first_seen[row[:2]]:3} s, alert after {first_seen[row[2:]]:3} s")

"""The rates of 100 tenants hold, while workers are killed and the store is restarted."""

import asyncio
import os
import random
import signal
import time
from collections import defaultdict
from contextlib import suppress

import pytest

from acemq import StaleRevisionError
from acemq.jobs import Jobs, Place
from acemq.jobs.values import Actor, JobEdit
from tests.crash.process import Workers
from tests.jobs.databases import job_store
from tests.jobs.program import Plan
from tests.jobs.tenants_program import RATE, WORKERS, register
from tests.support.waiting import until, until_async

TENANTS = [f"tenant-{number}" for number in range(100)]
STRICT = TENANTS[::10]
"""The provider allows these only half of their rate."""
JOBS_PER_TENANT = 12
COSTS = (10, 100, 400, 400, 700, 1_500)
KILLS = 10
PERIOD = RATE.per.total_seconds()


class Provider:
    """Counts the tokens of each tenant, and answers 429 to one that has used its share of the last period."""

    def __init__(self):
        self.served = defaultdict(list)
        self.done = set()
        self.refusals = 0

    async def answer(self, reader, writer):
        try:
            if line := await reader.readline():
                writer.write(self._decide(*line.decode().split()))
        except ConnectionError:  # The worker was killed.
            pass
        finally:
            writer.close()

    def _decide(self, tenant, job_id, tokens):
        now = time.monotonic()
        used = sum(cost for at, cost in self.served[tenant] if at > now - PERIOD)
        if used >= RATE.starts / (2 if tenant in STRICT else 1):
            self.refusals += 1
            return f"429 {PERIOD / 2}\n".encode()
        self.served[tenant].append((now, int(tokens)))
        self.done.add(job_id)
        return b"200 0\n"


async def starts_by_tenant(jobs):
    """Return the time and the cost of each start, also of the runs that were throttled or killed."""
    pages = [await jobs.read.page(Place.ARCHIVE, most=200)]
    while pages[-1].next is not None:
        pages.append(await jobs.read.page(Place.ARCHIVE, after=pages[-1].next, most=200))
    starts = defaultdict(list)
    for job in (job for page in pages for job in page.rows):
        runs = [job, *(await jobs.store.attempts(job.id) if job.attempt > 1 else ())]
        starts[job.group] += [(run.started_at, job.arguments["tokens"]) for run in runs]
    return starts


@pytest.mark.full
@pytest.mark.timeout(400)
@pytest.mark.parametrize("kind", ["postgresql", "redis"])
async def test_no_tenant_exceeds_its_rate_or_starves_and_no_job_is_lost(request, kind, tmp_path):
    if kind == "redis":
        url = (server := request.getfixturevalue("start_redis")(appendfsync="always")).url
    else:
        url = (server := request.getfixturevalue("start_postgresql")()).create_database("jobs")
    provider, chance = Provider(), random.Random(148)
    listening = await asyncio.start_server(provider.answer, "127.0.0.1", 0)
    port = listening.sockets[0].getsockname()[1]

    async def is_idle():
        """The jobs of a killed worker return only after up to a minute, so this makes them due."""
        await asyncio.sleep(0.5)
        now, active = await jobs.store.now(), (await jobs.read.page(Place.ACTIVE, most=200)).rows
        for job in (each for each in active if each.due_at > now + RATE.per):
            with suppress(StaleRevisionError):
                await jobs.store.edit(JobEdit(id=job.id, revision=job.revision, run_at=now), Actor(by="test"))
        return not active

    async with listening, Jobs(job_store(url, create_schema=True)) as jobs:
        ask = register(jobs)
        costs = [(tenant, chance.choice(COSTS)) for tenant in TENANTS for _ in range(JOBS_PER_TENANT)]
        calls = [ask.options(group=tenant, cost=cost).call(port, cost) for tenant, cost in costs]
        with Workers(tmp_path) as workers:
            workers.run("tests.jobs.tenants_program", Plan(url, workers.record))
            await until(lambda: len(workers.recorder.lines("ready")) == WORKERS, within=100)
            accepted = {handle.id for handle in await jobs.enqueue_many(calls)}
            for kills in range(KILLS):
                # This leaves a backlog for the last kill.
                await until(lambda kills=kills: len(provider.done) > kills * len(calls) // (KILLS + 3), within=100)
                await until(lambda kills=kills: len(workers.recorder.lines("ready")) >= WORKERS + kills, within=100)
                os.kill(workers.recorder.lines("ready")[kills].pid, signal.SIGKILL)
                if kills == KILLS // 2:
                    await asyncio.to_thread(server.restart)
            await until_async(is_idle, within=200)
        starts = await starts_by_tenant(jobs)
        assert (await jobs.read.count(Place.ARCHIVE)).value == len(accepted)

    assert provider.done == accepted
    assert provider.refusals > 0
    for tenant, runs in starts.items():
        for at, _ in runs:
            in_period = [cost for each, cost in runs if at - RATE.per < each <= at]
            assert sum(in_period) - max(cost for each, cost in runs if each == at) < RATE.starts, (tenant, at)
    # The jobs were enqueued tenant by tenant. Without turns, the last would begin when the others are done.
    firsts = [min(runs)[0] for runs in starts.values()]
    assert len(firsts) == len(TENANTS)
    assert max(firsts) < min(max(runs)[0] for runs in starts.values())

"""Schedules in several processes, which are killed. Cases JC-57, JC-58, JC-59."""

import asyncio
import os
from functools import partial

import pytest

from acemq.jobs import JobFilter, Overlap, Place
from tests.crash.process import Workers
from tests.jobs.cluster import BUG
from tests.jobs.schedules.fleet import MINUTE, SECOND, on
from tests.jobs.schedules.program import Plan

IS_FULL = bool(os.environ.get("ACEMQ_FULL_SCALE"))
SERVERS = ["postgresql", "mariadb", "redis"]
MORE = SERVERS if IS_FULL else []


@pytest.fixture
def workers(tmp_path):
    with Workers(tmp_path) as workers:
        yield workers
    assert BUG not in (tmp_path / "output").read_text()


@pytest.fixture
def spawn(fleet, workers):
    return lambda **plan: workers.run("tests.jobs.schedules.program", Plan(fleet.url, workers.record, **plan))


async def more_occurrences(fleet, count):
    wanted = len(await fleet.history()) + count
    async with asyncio.timeout(120):
        while len(await fleet.history()) < wanted:
            await asyncio.sleep(0.2)


async def all_rows(read):
    pages = [await read(None)]
    while pages[-1].next:
        pages.append(await read(pages[-1].next))
    return [row for page in pages for row in page.rows]


async def one_job_each(fleet, name, step):
    """Check that the occurrences have no gap, and exactly one job each. Returns how late each job was stored."""
    found = (await all_rows(partial(fleet.jobs.schedules.occurrences, name)))[::-1]
    match = JobFilter(schedule=name)
    jobs = [job for place in Place for job in await all_rows(partial(fleet.jobs.read.page, place, match))]
    assert [each.due_at for each in found] == [found[0].due_at + number * step for number in range(len(found))]
    assert sorted((job.occurrence, job.id) for job in jobs) == [(each.id, each.job_id) for each in found]
    assert all(job.created_at >= job.scheduled_for for job in jobs)
    return [job.created_at - job.scheduled_for for job in jobs]


async def stop(fleet, running):
    """Removing a schedule waits for a commit that a killed process has sent."""
    for worker in running:
        worker.kill()
    for each in await fleet.jobs.schedules.all():
        await fleet.jobs.schedules.remove(each.name, revision=1, by="test")


@pytest.mark.full
@on("sqlite", *SERVERS)
async def test_killed_before_and_after_each_statement_of_a_tick(fleet, spawn, workers):
    await fleet.stop(await fleet.start("* * * * *", overlap=Overlap.ALLOW))
    parent = spawn()
    assert await parent.ended(within=240) == 0, parent.last_words()
    kills = len(workers.recorder.lines("killed"))
    assert kills >= (2 if fleet.url.startswith("redis") else 18)
    assert len(await one_job_each(fleet, "s", MINUTE)) == kills + 1


@pytest.mark.full
@on(*dict.fromkeys(["postgresql", *MORE]))
async def test_five_processes_with_wrong_clocks_and_two_kills_make_one_job_for_each_occurrence(fleet, spawn):
    crons = dict.fromkeys("pqrs", "* * * * * *")
    running = [spawn(crons=crons, minutes_ahead=minutes) for minutes in (10, -10, 10, -10, 10)]
    for worker in running:
        await worker.ready(within=90)
    for minutes in (10, -10):
        await more_occurrences(fleet, 10)
        running.pop(0).kill()
        running.append(spawn(crons=crons, minutes_ahead=minutes))
    await more_occurrences(fleet, 11)
    await stop(fleet, running)
    for name in crons:
        assert len(await one_job_each(fleet, name, SECOND)) >= 30


@pytest.mark.full
@on("sqlite", *MORE)
async def test_every_second_while_workers_are_killed(fleet, spawn):
    crons = {"s": "* * * * * *"}
    running = [spawn(crons=crons) for _ in range(3)]
    for _ in range(24 if IS_FULL else 3):
        await running[1].ready(within=90)
        await more_occurrences(fleet, 5)
        running.pop(0).kill()
        running.append(spawn(crons=crons))
    await stop(fleet, running)
    late = sorted(await one_job_each(fleet, "s", SECOND))
    print(len(late), "occurrences, the latest after", late[-1])
    assert late[-1 if IS_FULL else len(late) // 2] <= 3 * SECOND  # a busy machine may delay a few

"""Rates go on after the clock of their store was far ahead for a while."""

from contextlib import contextmanager
from datetime import timedelta

import pytest
import sqlalchemy as sa

from acemq.jobs import Rate, Retention
from acemq.jobs.values import GROUP_HEADER, RateLimit, task_rate_key
from acemq.jobs.values.limits import GroupLimit
from tests.jobs.worker.each_store import bench as bench
from tests.support.tiers import full_after

MINUTE, YEAR = timedelta(minutes=1), timedelta(days=365)
TWO = Rate(2, per=MINUTE)
LIMITS = {"task": {"rate": RateLimit(task_rate_key("t"), TWO)}, "group": {"group_limit": GroupLimit("a", TWO)}}

of_each_limit = pytest.mark.parametrize("limit", LIMITS.values(), ids=LIMITS)


@contextmanager
def a_year_ahead(clock):
    now = clock.now
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(clock, "now", lambda: now() + YEAR)
        yield


async def add(bench, count):
    return await bench.add(count, headers={GROUP_HEADER: "a"})


async def start(bench, count, limit):
    """Return how many of so many jobs the limit lets start."""
    jobs = [each.job for each in await bench.fetch(count)]
    started = await bench.start(*jobs, **limit)
    await bench.store.release([job for job, is_started in zip(jobs, started, strict=True) if not is_started])
    return sum(started)


@of_each_limit
@pytest.mark.parametrize("bench", full_after(1, ["memory", "sqlite", "postgresql", "mariadb", "redis"]), indirect=True)
async def test_the_retention_ends_a_hold_from_the_future(bench, limit):
    *_, last = await add(bench, 6)
    with a_year_ahead(bench.clock):
        assert await start(bench, 3, limit) == 2
        if "group_limit" in limit:
            await bench.store.hold_group("q", "a", MINUTE)
        assert not await bench.store.lease_retention("earlier", MINUTE)
    assert not await bench.store.lease_retention("later", MINUTE)
    await bench.store.purge_expired(Retention(), 100)
    assert (await bench.get(last)).held_by is None
    assert await start(bench, 3, limit) == 2


@of_each_limit
@pytest.mark.parametrize("bench", full_after(1, ["sqlite", "postgresql", "mariadb"]), indirect=True)
async def test_a_database_passes_a_start_from_the_future_at_once(bench, limit):
    await add(bench, 8)
    with a_year_ahead(bench.clock):
        assert await start(bench, 1, limit) == 1
    for _ in range(2):
        assert await start(bench, 3, limit) == 2
        await bench.forward(MINUTE)


@pytest.mark.parametrize("bench", full_after(1, ["sqlite", "memory", "redis"]), indirect=True)
async def test_the_retention_keeps_the_longest_true_hold(bench):
    limit = {"group_limit": GroupLimit("a", Rate(1, per=YEAR)), "cost": 2}
    _, last = await add(bench, 2)
    assert await start(bench, 1, limit) == 1
    await bench.store.purge_expired(Retention(), 100)
    assert (await bench.get(last)).until == bench.clock.now() + 2 * YEAR


@pytest.mark.parametrize("bench", ["sqlite"], indirect=True)
async def test_the_retention_keeps_a_long_hold_of_the_last_release(bench):
    (job,) = await add(bench, 1)
    await bench.store.hold_group("q", "a", YEAR)
    as_before = sa.text("UPDATE acemq_job_starts SET expires_at = at + 3600000000")
    await bench.store._runner.run(lambda tx: tx.change(as_before))
    await bench.store.purge_expired(Retention(), 100)
    assert (await bench.get(job)).until == bench.clock.now() + YEAR

"""A program or a command requeues the dead jobs of one tenant, in their order."""

import asyncio
from functools import partial

import pytest
from msgspec.structs import replace

from acemq import ConfigurationError, FatalError, MemoryJobStore, RedisJobStore
from acemq.jobs import Actor, DeadReason, JobFilter, Jobs, Place
from acemq.jobs.values import Requeue
from acemq.ops.jobs import bulk_jobs
from tests.jobs.databases import DATABASES, job_store, new_database
from tests.support.tiers import full_after
from tests.support.waiting import until

GROUP = 'a%"é\\_'


class Endpoint:
    def __init__(self, jobs):
        self.jobs, self.is_down, self.seen = jobs, True, []

        @jobs.task("deliver")
        async def deliver(number: int):
            if self.is_down:
                raise FatalError("disabled")
            self.seen.append(number)

        self.deliver = deliver

    async def fail(self, *options):
        calls = (self.deliver.options(**each).call(number) for number, each in enumerate(options))
        handles = await self.jobs.enqueue_many(calls)
        async with self.jobs.work("default"):
            for handle in handles:
                await handle.wait()
        self.is_down = False
        return [each.id for each in handles]


@pytest.fixture(params=full_after(1, ["memory", *DATABASES, "redis"]))
def store(request, name):
    if request.param == "memory":
        return MemoryJobStore()
    if request.param == "redis":
        return RedisJobStore(request.getfixturevalue("redis_url"), prefix=f"t{name[-8:]}")
    return new_database(request, request.param)


@pytest.mark.full
async def test_each_store_selects_exactly_one_group_or_lock(store):
    jobs = Jobs(store)
    await jobs.store.create()
    async with jobs:
        alike = [{"group": each, "lock": each} for each in (GROUP.upper(), f"{GROUP}x", 'ab"é\\c')]
        wanted = {"group": GROUP}, {"group": GROUP, "headers": {"a": "b"}}, {"lock": GROUP}
        ids = await Endpoint(jobs).fail(*wanted, *alike, {"headers": {"my-acemq-group": GROUP}}, {})
        for match, expected in ((JobFilter(group=GROUP), ids[:2]), (JobFilter(lock=GROUP), ids[2:3])):
            assert list((await jobs.dead.requeue_matching(match, by="amy")).sample) == expected
            assert (await jobs.read.count(Place.ACTIVE, match)).value == len(expected)


async def test_the_jobs_of_a_lock_run_in_their_order_across_pages_and_transactions(jobs, monkeypatch):
    for size in ("PAGE_LIMIT", "JOBS_PER_TRANSACTION"):
        monkeypatch.setattr(f"acemq.jobs.admin.dead_jobs.{size}", 2)
    endpoint = Endpoint(jobs)
    await endpoint.fail(*[{"lock": "hook", "group": "acme"}] * 7, {"group": "zenith"})
    async with jobs.work("default"):
        assert (await jobs.dead.requeue_matching(JobFilter(group="acme"), by="amy")).affected == 7
        await until(lambda: len(endpoint.seen) == 7)
    assert endpoint.seen == list(range(7))


async def test_a_command_that_cannot_take_all_jobs_takes_the_first(sim, monkeypatch):
    monkeypatch.setattr(bulk_jobs, "MAX_ITEMS", 2)
    jobs, ids = sim.jobs, []
    task = Endpoint(jobs).deliver.options(lock="hook")
    for number in range(5):
        ids.append((await task.enqueue(number)).id)
        await jobs.cancel(ids[-1], by="amy")
        await sim.clock.advance(1)
    chosen = bulk_jobs.JobSelection(match=JobFilter(lock="hook", reason=DeadReason.CANCELLED))
    for expected in (ids[:2], ids[2:4], ids[4:]):
        scope = (await bulk_jobs.preview(jobs, "requeue", chosen)).scope
        assert list((await bulk_jobs.requeue(jobs, chosen, scope, Requeue(), by=Actor(by="amy"))).sample) == expected


@pytest.mark.parametrize("match", [JobFilter(group=None), JobFilter(group=""), JobFilter(lock=7), "acme"])
async def test_a_filter_that_names_no_tenant_is_refused(jobs, match):
    with pytest.raises(ConfigurationError):
        await jobs.dead.requeue_matching(match, by="amy")


async def test_a_store_that_ignores_the_group_requeues_nothing():
    class OlderStore(MemoryJobStore):
        async def page(self, place, match, after, most):
            return await super().page(place, replace(match, group=None), after, most)

    async with Jobs(OlderStore()) as jobs:
        await Endpoint(jobs).fail({"group": "acme"}, {"group": "zenith"})
        with pytest.raises(ConfigurationError, match="cannot select by group"):
            await jobs.dead.requeue_matching(JobFilter(group="acme"), by="amy")
        assert len((await jobs.dead.page()).rows) == 2


async def requeue_as_the_command(jobs, match, by):
    chosen = bulk_jobs.JobSelection(match=match)
    await asyncio.sleep(0.002)  # An act leaves what has died in the millisecond of its preview.
    scope = (await bulk_jobs.preview(jobs, "requeue", chosen)).scope
    return await bulk_jobs.requeue(jobs, chosen, scope, Requeue(), by=Actor(by=by))


@pytest.mark.parametrize("is_command", [False, True], ids=["call", "command"])
async def test_a_filter_leaves_cancelled_jobs_unless_it_names_their_reason(store, is_command):
    async with Jobs(job_store(store, create_schema=True) if isinstance(store, str) else store) as jobs:
        endpoint = Endpoint(jobs)
        deliver = endpoint.deliver
        await endpoint.fail({})
        unwanted, purged = await jobs.enqueue_many(map(deliver.options(delay=3600).call, (1, 2)))
        followers = [await deliver.options(after=[each]).enqueue(3) for each in (unwanted, purged)]
        await unwanted.cancel()
        await purged.cancel()
        async with jobs.work("default"):
            for each in followers:
                await each.wait()
        await jobs.dead.purge([purged.id], by="amy")
        requeue = partial(requeue_as_the_command, jobs) if is_command else jobs.dead.requeue_matching

        acted = await requeue(JobFilter(task="deliver"), by="amy")
        assert (acted.affected, acted.skipped) == (1, {"cancelled": 2, "dependency": 1})
        assert (await requeue(JobFilter(reason=DeadReason.CANCELLED), by="amy")).sample == (unwanted.id,)

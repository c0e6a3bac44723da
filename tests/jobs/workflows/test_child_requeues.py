"""A requeue with `children=True` brings back all that a cancel has ended, or nothing."""

from datetime import timedelta

import pytest

from acemq import ConfigurationError
from acemq.jobs import Acted, Actor, JobFilter, Place
from tests.jobs.databases import DATABASES, new_database
from tests.jobs.workflows.families import family
from tests.jobs.workflows.kills import open_world
from tests.support.tiers import full_after

HOUR = timedelta(hours=1)


async def leaves(jobs, place):
    rows = (await jobs.read.page(place, JobFilter(task="leaf"))).rows
    return sorted(job.id for job in rows)


async def start_one_leaf(world):
    job = await world.jobs.get((await leaves(world.jobs, Place.ACTIVE))[0])
    return await world.jobs.edit(job.id, revision=job.revision, by="amy", run_at=world.clock.now())


@pytest.mark.parametrize("kind", full_after(1, ["memory", *DATABASES, "redis"]))
async def test_it_is_refused_while_a_grandchild_stops_and_then_reaches_each_level(request, kind):
    async with open_world(None if kind == "memory" else new_database(request, kind)) as world:
        jobs, refusals = world.jobs, []

        async def do(what: str):
            if refusals:
                return await world.do(what)
            await handle.cancel(children=True)
            with pytest.raises(ConfigurationError) as refusal:
                await jobs.dead.requeue(handle.id, by="amy", children=True)
            refusals.append(str(refusal.value))
            raise ConnectionError

        handle = await family(jobs, do).enqueue("a", 2)
        await world.advance(HOUR)
        await start_one_leaf(world)
        await world.advance(HOUR)
        assert ("still stopping (1)" in refusals[0], "repeat this" in refusals[0]) == (True, True)
        assert await jobs.dead.requeue(handle.id, by="amy", children=True) == Acted(affected=7)
        assert (await world.run(handle)).state == "succeeded"
        assert sorted(world.calls) == ["a11", "a12", "a21", "a22"]


async def test_it_is_refused_while_a_worker_could_cancel_the_children_again(world, jobs):
    handle = await family(jobs, world.do).enqueue("a", 2)
    await world.advance(HOUR)
    await handle.cancel(children=True)
    with pytest.raises(ConfigurationError, match="is under way"):
        await jobs.dead.requeue(handle.id, by="amy", children=True)
    await world.advance(HOUR)
    assert await jobs.dead.requeue(handle.id, by="amy", children=True) == Acted(affected=7)
    assert await jobs.dead.requeue(handle.id, by="amy", children=True) == Acted(skipped={"gone": 1})


async def test_it_is_refused_after_the_purge_of_a_cancelled_grandchild(world, jobs):
    handle = await family(jobs, world.do).enqueue("a", 2)
    await world.advance(HOUR)
    await handle.cancel(children=True)
    await world.advance(HOUR)
    await jobs.dead.purge((await leaves(jobs, Place.DEAD))[:1], by="amy")
    with pytest.raises(ConfigurationError, match=r"deleted children \(1\); enqueue the workflow anew"):
        await jobs.dead.requeue(handle.id, by="amy", children=True)
    assert len((await jobs.dead.page()).rows) == 6


async def test_a_deleted_child_whose_success_is_recorded_is_no_hindrance(world, jobs):
    handle = await family(jobs, world.do).enqueue("a", 1)
    await world.advance(HOUR)
    first = await start_one_leaf(world)
    await world.advance(13 * HOUR)
    assert (await jobs.store.purge(Place.ARCHIVE, [first.id], Actor(by="amy"))).affected == 1
    await handle.cancel(children=True)
    await world.advance(HOUR)
    assert await jobs.dead.requeue(handle.id, by="amy", children=True) == Acted(affected=2)


async def test_it_counts_the_children_that_were_cancelled_separately(world, jobs):
    handle = await family(jobs, world.do).enqueue("a", 2)
    await world.advance(HOUR)
    await jobs.cancel((await leaves(jobs, Place.ACTIVE))[0], by="ben")
    await handle.cancel(children=True)
    await world.advance(HOUR)
    assert await jobs.dead.requeue(handle.id, by="amy", children=True) == Acted(affected=6, skipped={"other_dead": 1})


@pytest.mark.parametrize("options", [{"children": "no"}, {"children": True, "repeat_step": "start"}])
async def test_wrong_options_are_refused(world, jobs, options):
    handle = await family(jobs, world.do).enqueue("a", 1)
    with pytest.raises(ConfigurationError, match="children"):
        await jobs.dead.requeue(handle.id, by="amy", **options)

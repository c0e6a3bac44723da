"""`lock=` and `after=` through the public API."""

import asyncio
from dataclasses import dataclass
from datetime import timedelta

import pytest

from acemq import ConfigurationError, FatalError, RetryPolicy
from acemq.errors import JobRefusedError
from acemq.jobs import Dedupe, JobContext, JobFilter, Place, Until

HOUR = timedelta(hours=1)


@dataclass
class Balance:
    cents: int


@pytest.fixture
def ran():
    return []


@pytest.fixture
def note(sim, ran):
    @sim.jobs.task("note", retry=RetryPolicy.fixed(2, timedelta(seconds=5)))
    async def note(job: JobContext, name: str = "", fails: bool = False):
        ran.append(name)
        await sim.sleep(1)
        if fails and job.attempt == 1:
            raise OSError("gone")

    return note


async def test_a_retry_keeps_its_place_and_delays_no_other_lock(sim, note, ran):
    """JC-46: the jobs behind a lock take no concurrency."""
    locked = note.options(lock="a").options(priority=5)
    await sim.jobs.enqueue_many([locked.call("a1", fails=True), locked.call("a2"), locked.call("a3")])
    await note.options(lock="b").enqueue("b")
    async with sim.jobs.work("default", concurrency=2):
        await sim.advance(30)
    assert ran == ["a1", "b", "a1", "a2", "a3"]


async def test_a_call_may_wait_for_a_later_one_and_handles_keep_the_order_of_the_calls(sim, note, ran):
    stored, key = await note.enqueue("stored"), Dedupe("k", until=Until.DONE)
    calls = [
        note.options(after=[3], lock="a", dedupe=key).call("second"),
        note.options(lock="a").call("third"),
        note.options(dedupe=key).call("duplicate"),
        note.options(after=[stored, stored.id]).call("first"),
    ]
    sim.link.lost_once.add("insert")
    enqueueing = asyncio.ensure_future(sim.jobs.enqueue_many(calls))
    async with sim.jobs.work("default"):
        await sim.advance(30)
    assert ran == ["stored", "first", "second", "third"]
    names = [(await each.get()).arguments["name"] for each in await enqueueing]
    assert names == ["second", "third", "second", "first"]


@pytest.mark.full
async def test_a_chain_of_10_000_dies_and_comes_back(sim, note):
    calls = [note.call(), *(note.options(after=[number]).call() for number in range(9_999))]
    first, *_, last = await sim.jobs.enqueue_many(calls)
    await first.cancel()
    assert (await sim.jobs.read.count(Place.DEAD, JobFilter(reason="dependency"))).value == 9_999
    await sim.jobs.dead.requeue(first.id, by="amy")
    assert await sim.state(last) == ("waiting", 0)


async def test_two_days_behind_a_paused_job_cost_no_attempt_and_no_lag(sim, note):
    """JC-35, JC-66."""
    first = await note.options(lock="a", queue="paused").enqueue()
    blocked = [await each.enqueue(fails=True) for each in (note.options(lock="a"), note.options(after=[first]))]
    await sim.jobs.queues.pause("paused", by="amy")
    await sim.advance(2 * 86_400)
    assert (await sim.jobs.read.lag("default")).runnable == timedelta()
    await sim.jobs.queues.resume("paused", by="amy")
    async with sim.jobs.work("default", "paused"):
        await sim.advance(30)
    assert [await sim.state(each) for each in blocked] == [("succeeded", 2)] * 2


async def test_a_job_inherits_no_lock_and_may_wait_for_the_one_that_enqueues_it(sim, note, ran):
    """JC-45."""

    @sim.jobs.task("parent")
    async def parent(job: JobContext):
        await note.options(after=[job.id]).enqueue("afterwards")
        await (await note.options(queue="notes").enqueue("meanwhile")).wait()
        ran.append("parent")

    await parent.options(lock="a").enqueue()
    async with sim.jobs.work("default"), sim.jobs.work("notes"):
        await sim.advance(30)
    assert ran == ["meanwhile", "parent", "afterwards"]


@pytest.mark.parametrize("knows_task", [True, False])
async def test_a_job_gets_the_results_that_are_kept(sim, note, knows_task):
    other, seen = sim.jobs if knows_task else sim.program(), []

    @other.task("read", keep_result=HOUR)
    async def read(cents: int) -> Balance:
        if cents < 0:
            raise FatalError("overdrawn")
        return Balance(cents)

    @sim.jobs.task("sum")
    async def total(job: JobContext):
        seen.extend((job.after, job.results))

    parents = await sim.jobs.enqueue_many([read.call(1), read.call(2), read.call(-1), note.call()])
    last = await total.options(after=reversed(parents), after_end=True).enqueue()
    sim.link.refused.add("results")
    async with sim.jobs.work("default"), other.work("default"):
        await sim.advance(4)
        assert await sim.state(last) == ("busy", 0)
        sim.link.refused.clear()
        await sim.advance(30)
    after, results = seen
    assert after == tuple(each.id for each in reversed(parents))
    kind = Balance if knows_task else dict
    assert list(results.items()) == [(parents[1].id, kind(cents=2)), (parents[0].id, kind(cents=1))]
    with pytest.raises(KeyError, match="keep_result"):
        results[parents[2].id]


@pytest.mark.parametrize(
    ("options", "text"),
    [
        ({"lock": ""}, "1 to 255"),
        ({"lock": "x" * 256}, "1 to 255"),
        ({"lock": 7}, "must be a text"),
        ({"lock": "a\0"}, "NUL"),
        ({"after": "an-id"}, "must be a list"),
        ({"after": 0}, "must be a list"),
        ({"after": [None]}, "a handle, a job id, or a position"),
        ({"after": [True]}, "a handle, a job id, or a position"),
        ({"after": [-1]}, "from 0"),
        ({"after": ["no id"]}, "job id"),
        ({"after": range(10_001)}, "at most 10,000"),
        ({"after_end": True}, "give after="),
        ({"after": [], "after_end": "no"}, "must be a bool"),
    ],
)
async def test_wrong_options_are_refused(note, options, text):
    """JC-43."""
    note.options(lock="x" * 255, after=range(10_000))
    with pytest.raises(ConfigurationError, match=text):
        note.options(**options)


@pytest.mark.parametrize(
    ("batch", "text"),
    [
        ([{"after": [0]}], "needs other calls in enqueue_many"),
        ([{}, {"after": [2]}], "call 1: after 2 is no position .* 0 to 1"),
        ([{}, {"after": [1]}], r"\[1, 1\] wait for each other"),
        ([{"after": [1]}, {"after": [2]}, {"after": [0]}], r"\[0, 1, 2, 0\] wait for each other"),
        ([{"after": [1], "lock": "a"}, {"lock": "a"}], r"\[0, 1, 0\] .* order of a lock"),
        ([{}] * 400 + [{"after": range(400)}] * 251, "at most 100,000"),
        ([{}, {"after": ["unknown"]}], "'unknown' is not in the store"),
    ],
)
async def test_a_wrong_graph_stores_nothing(sim, note, batch, text):
    """JC-43."""
    with pytest.raises(JobRefusedError, match=text):
        await sim.jobs.enqueue_many(note.options(**options).call() for options in batch)
    assert (await sim.jobs.read.count(Place.ACTIVE)).value == 0


async def test_a_schedule_refuses_dependencies(sim, note):
    with pytest.raises(ConfigurationError, match="after"):
        sim.jobs.schedule("nightly", "@daily", note.options(after=["an-id"]).call())

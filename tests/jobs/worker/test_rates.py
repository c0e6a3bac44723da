"""Rate limits of tasks and queues, with workers."""

from collections import Counter
from datetime import timedelta

import pytest
import sqlalchemy as sa

from acemq import ConfigurationError, UnknownQueueError
from acemq.jobs import JobContext, Rate, Retention
from acemq.jobs.values import RateLimit, task_rate_key
from acemq.testing.conformance.jobs.bench import OPERATOR
from tests.jobs.cluster import end_of, on
from tests.jobs.databases import async_engine
from tests.jobs.program import AT_ONCE, times
from tests.support.handlers import nothing

SECOND, MINUTE, HOUR = timedelta(seconds=1), timedelta(minutes=1), timedelta(hours=1)


@pytest.mark.parametrize("limited", ["task", "queue"])
async def test_eight_workers_start_exactly_100_jobs_in_each_second(sim, limited):
    rate, began, starts = Rate(100, per=SECOND), sim.clock.now(), Counter()

    async def note(job: JobContext):
        starts[(sim.clock.now() - began) / SECOND, job.attempt] += 1

    for jobs in [sim.program() for _ in range(8)]:
        task = jobs.task("t", rate=rate if limited == "task" else None)(note)
        await jobs.work("default", poll=HOUR)
    if limited == "queue":
        assert await jobs.queues.limit("default", rate)
    await jobs.enqueue_many([task.call()] * 30)
    await sim.advance(0.75)
    await jobs.enqueue_many([task.call()] * 270)
    await sim.advance(5)
    assert starts == {(0, 1): 30, (0.75, 1): 70, (1, 1): 30, (1.75, 1): 70, (2, 1): 30, (2.75, 1): 70}


async def test_a_held_backlog_is_visible_healthy_and_costs_no_fetches(sim):
    """JC-46, JC-50, JC-66."""
    limited = sim.jobs.task("limited", rate=Rate(2, per=HOUR), priority=50)(nothing)
    plain = sim.jobs.task("plain")(nothing)
    *_, held = await sim.jobs.enqueue_many([limited.call()] * 1_000)
    other = await plain.enqueue()
    await sim.jobs.work("default", poll=HOUR)
    await sim.advance()
    assert await sim.state(other) == ("succeeded", 1)
    sim.link.calls.clear()
    await sim.advance(120)

    assert sim.link.calls["fetch"] == 0
    job = await sim.program().get(held.id)
    assert (job.view, job.until, job.attempt, job.fence) == ("held", job.created_at + HOUR, 0, 0)
    lag = await sim.jobs.read.lag("default")
    assert (lag.runnable, lag.held, (await sim.jobs.health()).status) == (timedelta(), 2 * MINUTE, "up")


async def test_workers_that_fetched_for_the_same_start_release_their_jobs_unharmed(sim):
    task = sim.jobs.task("t", rate=Rate(1, per=MINUTE))(nothing)
    handles = await sim.jobs.enqueue_many([task.call()] * 3)
    sim.link.slow.add("fetch")
    for _ in range(3):
        await sim.jobs.work("default")
    await sim.advance()
    assert [await sim.state(each) for each in handles] == [("fetched", 0)] * 3
    sim.link.responds.set()
    await sim.advance()
    assert Counter([await sim.state(each) for each in handles]) == {("succeeded", 1): 1, ("held", 0): 2}
    await sim.advance(121)
    assert [await sim.state(each) for each in handles] == [("succeeded", 1)] * 3


async def test_retries_aliases_and_other_queues_share_the_rate_of_their_task(sim):
    began, starts = sim.clock.now(), []

    @sim.jobs.task("new", aliases=["old"], rate=Rate(1, per=SECOND), retry=AT_ONCE)
    async def fail():
        starts.append((sim.clock.now() - began) / SECOND)
        raise OSError("down")

    await fail.options(queue="other").enqueue()
    await sim.program().task("old")(nothing).enqueue()
    await sim.jobs.work("default", "other")
    await sim.advance(10)
    assert starts == [0, 1, 2, 3, 4, 5]


async def test_removing_a_limit_wakes_the_workers(sim):
    _, second = await sim.jobs.enqueue_many([sim.jobs.task("t")(nothing).call()] * 2)
    await sim.jobs.queues.limit("default", Rate(1, per=HOUR), by="amy")
    await sim.jobs.work("default")
    await sim.advance()
    assert await sim.state(second) == ("held", 0)
    await sim.jobs.queues.limit("default", None)
    await sim.advance()
    assert await sim.state(second) == ("succeeded", 1)
    assert [each.by for each in (await sim.jobs.audit.page()).rows] == ["code", "amy"]


async def test_a_fetch_that_starts_jobs_leaves_limited_ones_to_their_rate(cluster):
    jobs, plain = cluster.jobs, cluster.tasks.once
    limited = jobs.task("limited", rate=Rate(2, per=HOUR))(nothing)
    calls = [limited.call(), plain.options(queue="slow").call()] * 5
    *handles, last = await jobs.enqueue_many([*calls, plain.options(priority=-1).call()])
    await jobs.queues.limit("slow", Rate(2, per=HOUR))
    async with jobs.work("default", "slow", **times()):
        for each in (*handles[:4], last):
            assert await end_of(each) == ("succeeded", 1)
    assert [(await each.get()).view for each in handles[4:]] == ["held"] * 6


async def test_a_database_remembers_only_the_starts_of_the_last_period(cluster, opened):
    bench, limit = await opened(cluster.url), RateLimit(task_rate_key("t"), Rate(3, per=SECOND))
    await bench.add(10)
    for _ in range(5):
        await bench.run(2, limits={"rate": limit})
        await bench.forward(SECOND)
    assert await cluster.sql("SELECT count(*) FROM acemq_job_starts") == [(3,)]
    await bench.store.purge_expired(Retention(), 100)
    assert await cluster.sql("SELECT count(*) FROM acemq_job_starts") == [(0,)]


@on("postgresql")
async def test_held_backlogs_add_no_statement_to_the_fetches_of_other_jobs(cluster_url, opened):
    engine, statements = async_engine(cluster_url), []
    bench, limit = await opened(engine), RateLimit(task_rate_key("t"), Rate(1, per=HOUR))
    await bench.add(2, priority=1)
    _, held = await bench.add(2, queue="r", task="u", priority=1)
    first, second, _ = await bench.add(3, task="u")
    await bench.store.limit("r", limit.rate, OPERATOR)
    await bench.run(limits={"rate": limit})
    await bench.run(queues="r", tasks="u")
    options = {"queues": "qr", "tasks": "tu", "rates": {"t": limit}}
    sa.event.listen(engine.sync_engine, "before_cursor_execute", lambda *args: statements.append(args[2]))
    assert await bench.fetch_ids(**options) == [first]
    assert statements
    statements.clear()
    assert (await bench.fetch_ids(**options), statements) == ([second], [])  # the one statement bypasses SQLAlchemy
    await bench.store.limit("r", None, OPERATOR)
    await bench.forward(SECOND)
    assert await bench.fetch_ids(**options) == [held]
    await bench.store.close()
    await engine.dispose()


async def test_bad_rates_are_refused_before_any_call_of_the_store(sim):
    """JC-43."""
    assert str(Rate(1_000_000, per=SECOND / 1_000)) == "1000000 per 0.001 s"
    assert str(Rate(1, per=timedelta(days=366))) == "1 per 31622400 s"
    for starts in (0, -1, 1.5, True, "10", None, 2_000_000_001):
        with pytest.raises(ConfigurationError, match=r"starts=.* from 1 to 2,000,000,000"):
            Rate(starts, per=SECOND)
    for per in (True, None, timedelta(), -SECOND, timedelta(microseconds=999), timedelta(days=366, seconds=1)):
        with pytest.raises(ConfigurationError, match="per="):
            Rate(1, per=per)
    for rate in (0, 10, "10/m"):
        with pytest.raises(ConfigurationError, match="must be a Rate, for example"):
            sim.jobs.task("t", rate=rate)
        with pytest.raises(ConfigurationError, match="must be a Rate, for example"):
            await sim.jobs.queues.limit("default", rate)
    assert not sim.link.calls
    with pytest.raises(UnknownQueueError):
        await sim.jobs.queues.limit("misspelt", Rate(1, per=SECOND))

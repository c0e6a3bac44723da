"""Redis is killed, emptied, filled up, frozen or replaced while jobs run."""

import asyncio
from datetime import timedelta

import pytest

from acemq import StoreUnavailableError
from acemq.jobs import Breaker, Jobs, Place, Retention
from tests.jobs.cluster import ProgramsOnRedis, end_of, state_of
from tests.jobs.program import IN_AN_HOUR, SHORT_LEASES, times
from tests.jobs.stores.redis.server import until_up
from tests.services import RedisCluster
from tests.support.waiting import until

ONLY_NOTIFICATIONS = times(poll=600)
CHANNEL = "{acemq:jobs}:notify:0"


@pytest.mark.full
async def test_script_flush_client_kill_and_sigkill_amid_2000_jobs_lose_none_and_repeat_none(cluster, redis_server):
    """JC-05. A handler causes each fault, so that it comes while jobs run."""
    faults = [
        lambda: redis_server.execute("SCRIPT", "FLUSH"),
        lambda: redis_server.execute("CLIENT", "KILL", "TYPE", "normal"),
        redis_server.restart,
    ] * 2
    runs = []

    async def work(number: int) -> None:
        runs.append(number)
        if len(runs) % 300 == 0:
            faults.pop()()

    programs = [(await cluster.program()).jobs for _ in range(2)]
    task, _ = (jobs.task("work")(work) for jobs in programs)
    await programs[0].enqueue_many(task.call(number) for number in range(2_000))
    async with programs[0].work("default", **times()), programs[1].work("default", **times()):
        await until(lambda: len(runs) >= 2_000, within=100)

    await until_up(cluster.jobs)
    assert await cluster.worked_off() == {("succeeded", 1): 2_000}
    assert (sorted(runs), faults) == (list(range(2_000)), [])


async def test_delays_and_retries_survive_a_killed_server(cluster, redis_server):
    """JC-04"""
    delayed = cluster.tasks.once.options(delay=timedelta(hours=1)).call()
    await cluster.jobs.enqueue_many([delayed, cluster.tasks.wait.call(then="fail")] * 20)
    cluster.recorder.note("go")
    async with cluster.jobs.work("default", **times()):
        await cluster.noted("failed", 20)
    before = await cluster.records(Place.ACTIVE)

    await asyncio.to_thread(redis_server.restart)

    await until_up(cluster.jobs)
    assert await cluster.records(Place.ACTIVE) == before
    cluster.skip(hours=2)
    async with cluster.jobs.work("default", **times()):
        await cluster.noted("failed", 40)
        await cluster.noted("ended", 20)


@pytest.mark.parametrize("how", ["flush", "restart"])
async def test_an_emptied_server_is_reported_and_the_worker_goes_on(cluster, redis_server, caplog, how):
    lost = await cluster.tasks.wait.enqueue()
    async with cluster.jobs.work("default", **times()):
        await cluster.noted("began")
        redis_server.execute("FLUSHALL") if how == "flush" else redis_server.restart_empty()
        await cluster.noted("lease_lost")
        assert await end_of(await cluster.tasks.once.enqueue()) == ("succeeded", 1)
    assert await lost.get() is None
    assert caplog.text.count("has lost the job store") == 1


async def test_a_server_at_its_memory_limit_refuses_new_jobs_and_finishes_the_others(cluster, redis_server):
    handles = await cluster.jobs.enqueue_many([cluster.tasks.once.call(failures=1)] * 20)
    keys = redis_server.execute("DBSIZE")
    redis_server.execute("CONFIG", "SET", "maxmemory", 1)

    with pytest.raises(StoreUnavailableError, match="used up its memory"):
        await cluster.jobs.enqueue_many([cluster.tasks.once.call()] * 3)
    assert redis_server.execute("DBSIZE") == keys
    async with cluster.jobs.work("default", **times()):
        assert await cluster.worked_off() == {("succeeded", 2): 20}
    cluster.skip(days=8)
    assert (await cluster.jobs.store.purge_expired(Retention(), 100)).done == len(handles)

    redis_server.execute("CONFIG", "SET", "maxmemory", 0)
    assert (await cluster.tasks.once.enqueue()).was_new


async def test_a_settlement_that_redis_refuses_is_repeated(cluster, redis_server, caplog):
    """JC-11"""
    handle = await cluster.tasks.wait.enqueue()
    async with cluster.jobs.work("default", **times()) as worker:
        await cluster.noted("began")
        redis_server.execute("SET", key := "{acemq:jobs}:archive:group:default wait", "foreign")
        cluster.recorder.note("go")
        await until(lambda: "a key of another program" in caplog.text)
        assert (worker.in_flight, await state_of(handle)) == (1, ("running", 1))
        redis_server.execute("DEL", key)
        assert await end_of(handle) == ("succeeded", 1)
    assert cluster.ran_once([handle])


async def test_a_worker_whose_channel_was_cut_misses_no_job_and_listens_again(cluster, redis_server):
    """JC-51"""
    async with (await cluster.program()).jobs.work("default", **ONLY_NOTIFICATIONS):
        for _ in range(3):
            await until(lambda: redis_server.execute("PUBSUB", "NUMSUB", CHANNEL)[1] == 1)
            assert await end_of(await cluster.tasks.once.enqueue()) == ("succeeded", 1)
            assert redis_server.execute("CLIENT", "KILL", "TYPE", "pubsub") == 1
            assert await end_of(await cluster.tasks.once.enqueue()) == ("succeeded", 1)


@pytest.mark.full
async def test_a_worker_without_the_right_to_the_channel_polls(cluster, redis_server, caplog):
    redis_server.execute("ACL", "SETUSER", "default", "resetchannels")
    async with (await cluster.program()).jobs.work("default", **ONLY_NOTIFICATIONS):
        await until(lambda: "look for jobs once a second" in caplog.text)
        assert await end_of(await cluster.tasks.once.enqueue()) == ("succeeded", 1)


@pytest.mark.full
async def test_probes_of_an_open_breaker_need_no_poll_and_touch_no_other_job(cluster):
    """JC-38"""
    calls = []

    @cluster.jobs.task("call", retry=IN_AN_HOUR, breaker=Breaker(failures=1, open_for=timedelta(seconds=0.2)))
    async def call() -> None:
        calls.append(None)
        raise OSError("down")

    await cluster.jobs.enqueue_many([call.call()] * 500)
    async with cluster.jobs.work("default", concurrency=1, **ONLY_NOTIFICATIONS):
        assert await end_of(await cluster.tasks.once.enqueue()) == ("succeeded", 1)
        await until(lambda: len(calls) >= 5)
    assert sum(job.fence > 0 for job in await cluster.records(Place.ACTIVE)) <= len(calls) + 1 < 500


@pytest.mark.full
async def test_an_idle_worker_makes_at_most_one_call_in_two_seconds(redis_server):
    """JC-50"""
    async with Jobs(redis_server.url) as jobs:
        task = jobs.task("nothing")(lambda: None)
        await jobs.work("default")
        await end_of(await task.enqueue())
        await asyncio.sleep(1)
        redis_server.execute("CONFIG", "RESETSTAT")
        await asyncio.sleep(14)  # each timer of a worker is due in this time
        calls = redis_server.info("commandstats")["cmdstat_evalsha"].split(",")[0]
    assert int(calls.removeprefix("calls=")) <= 7


@pytest.mark.full
async def test_a_stopped_worker_that_wakes_changes_nothing(cluster):
    """JC-06"""
    for then in ("succeed", "fail", "reject", "release", "report"):
        await cluster.jobs.enqueue_many(task.call(then=then) for task in (cluster.tasks.wait, cluster.tasks.wait_again))
    stale = cluster.spawn(times=SHORT_LEASES | {"recovery_interval": 600})
    await cluster.noted("began", 10)
    with cluster.stopped(stale):
        await cluster.recover()
        cluster.skip(minutes=1)
        await cluster.enter_async_context(cluster.jobs.work("default", **times(drain=20.1)))
        await cluster.noted("began", 15)
        before = await cluster.records(*Place)
        cluster.recorder.note("go", str(stale.pid))
    ids = cluster.recorder.ids
    await until(lambda: len({*ids("acemq.job.conflict"), *ids("acemq.job.lease.lost")}) == 10)
    assert await cluster.records(*Place) == before


@pytest.mark.full
async def test_a_frozen_server_costs_no_attempt_and_doubles_no_job(cluster, redis_server, caplog):
    handles = await cluster.jobs.enqueue_many([cluster.tasks.once.call(0.05)] * 200)
    async with cluster.jobs.work("default", **times()):
        await cluster.noted("began", 20)
        with redis_server.frozen():
            enqueueing = asyncio.create_task(cluster.tasks.once.enqueue())
            await until(lambda: "no answer within" in caplog.text)
        handles.append(await enqueueing)
        assert await cluster.worked_off() == {("succeeded", 1): 201}
    assert cluster.ran_once(handles)


@pytest.mark.full
async def test_a_failover_keeps_what_the_replica_had_and_loses_the_rest(redis_sentinels, tmp_path):
    async with ProgramsOnRedis(redis_sentinels.url, tmp_path) as cluster:
        kept = await cluster.jobs.enqueue_many([cluster.tasks.wait.call()] * 100)
        await cluster.enter_async_context(cluster.jobs.work("default", **times()))
        await cluster.noted("began", 10)
        await asyncio.to_thread(redis_sentinels.await_replication)
        with redis_sentinels.replica.frozen():
            redis_sentinels.primary.execute("CLIENT", "KILL", "TYPE", "replica")
            lost = await cluster.jobs.enqueue_many([cluster.tasks.wait.call()] * 20)
            redis_sentinels.primary.kill()
        await asyncio.to_thread(redis_sentinels.fail_over)
        await until_up(cluster.jobs)
        cluster.recorder.note("go")

        assert await cluster.worked_off() == {("succeeded", 1): 100}
        assert cluster.ran_once(kept)
        assert {await each.get() for each in lost} == {None}


@pytest.mark.full
async def test_no_step_runs_on_half_of_a_store_whose_slot_moves(redis_server, tmp_path):
    layout = "{acemq:jobs}:store:layout"
    with RedisCluster.obtain() as nodes:
        source = nodes.node_of(layout)
        target = next(node for node in nodes.nodes if node is not source)
        slot = source.execute("CLUSTER", "KEYSLOT", layout)

        def move(*keys):
            source.execute("MIGRATE", "127.0.0.1", target.port, "", 0, 30_000, "KEYS", *keys)

        async with ProgramsOnRedis(nodes.url, tmp_path) as cluster:
            handles = await cluster.jobs.enqueue_many([cluster.tasks.once.call(0.02)] * 300)
            await cluster.enter_async_context(cluster.jobs.work("default", **times()))
            await cluster.noted("began", 20)
            target.execute("CLUSTER", "SETSLOT", slot, "IMPORTING", source.execute("CLUSTER", "MYID"))
            source.execute("CLUSTER", "SETSLOT", slot, "MIGRATING", target.execute("CLUSTER", "MYID"))
            for key in ("{acemq:jobs}:queues", layout):
                move(key)
                with pytest.raises(StoreUnavailableError):
                    await cluster.jobs.store.queues()
            move(*source.execute("CLUSTER", "GETKEYSINSLOT", slot, 10_000))
            for node in (target, *nodes.nodes):
                node.execute("CLUSTER", "SETSLOT", slot, "NODE", target.execute("CLUSTER", "MYID"))

            assert await cluster.worked_off() == {("succeeded", 1): 300}
            assert cluster.ran_once(handles)

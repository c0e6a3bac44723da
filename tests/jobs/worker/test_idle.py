"""Workers without jobs: what they cost, and how they learn of the next one."""

import asyncio
import re

import pytest

from acemq import DbJobStore
from tests.jobs.cluster import Cluster, end_of, on
from tests.jobs.program import times
from tests.jobs.simulation import Link
from tests.support.waiting import until_async

LISTENERS = "FROM pg_stat_activity WHERE datname = current_database() AND query ILIKE 'LISTEN%'"


@pytest.mark.full
async def test_an_idle_worker_sends_at_most_one_query_a_second_besides_the_watch(start_postgresql, tmp_path):
    """JC-50"""
    server = start_postgresql(shared_preload_libraries="pg_stat_statements")
    async with Cluster(server.create_database("jobs"), tmp_path) as cluster:
        await cluster.sql("CREATE EXTENSION pg_stat_statements")
        tasks = await cluster.program()
        async with tasks.jobs.work("default"):
            await end_of(await tasks.once.enqueue())
            await cluster.sql("SELECT pg_stat_statements_reset()")
            await asyncio.sleep(30)
            sent = await cluster.sql("SELECT calls, query FROM pg_stat_statements")

    queries = [each for each in sent if not re.search("^BEGIN|^COMMIT|^ROLLBACK|pg_stat_statements", each[1])]
    of_watch = sum(calls for calls, query in queries if "pg_locks" in query)
    others = sum(calls for calls, _ in queries) - of_watch
    assert 0 < of_watch <= 7, "the watch of the connections asks every five seconds"
    assert 0 < others <= 30, [(calls, query[:60]) for calls, query in queries]


@pytest.mark.full
@on("postgresql")
async def test_a_worker_whose_notifications_were_cut_misses_no_job_and_listens_again(cluster):
    """JC-51"""

    async def a_new_connection_listens():
        return bool({pid for (pid,) in await cluster.sql(f"SELECT pid {LISTENERS}")} - cut)

    cut = set()
    async with (await cluster.program()).jobs.work("default", **times(poll=600)):
        for _ in range(3):
            await until_async(a_new_connection_listens)
            assert await end_of(await cluster.tasks.once.enqueue()) == ("succeeded", 1)
            cut |= {pid for pid, _ in await cluster.sql(f"SELECT pid, pg_terminate_backend(pid) {LISTENERS}")}
            assert await end_of(await cluster.tasks.once.enqueue()) == ("succeeded", 1)


@pytest.mark.full
@on("sqlite")
async def test_ten_idle_workers_on_one_file_fetch_less_than_twice_a_second(cluster):
    """JC-50"""
    links = [Link(DbJobStore(cluster.url)) for _ in range(10)]
    for link in links:
        await cluster.enter_async_context((await cluster.program(link)).jobs.work("default"))
    for link in links:
        link.calls.clear()
    await asyncio.sleep(12)
    assert all(0 < link.calls["fetch"] <= 24 and link.calls["heartbeat"] <= 2 for link in links)

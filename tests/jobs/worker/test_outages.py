"""The database is out of reach, loses responses, or is killed. That is never the failure of a job."""

import asyncio
from datetime import timedelta

import pytest

from acemq import DbJobStore
from acemq.errors import StoreUnavailableError
from acemq.jobs import JobContext
from tests.jobs.cluster import SERVERS, Cluster, end_of, on, state_of
from tests.jobs.databases import DATABASES
from tests.jobs.program import SHORT_LEASES, times
from tests.jobs.simulation import Link
from tests.support.waiting import LIMIT_SECONDS, NEVER, until, until_async

NO_RECOVERY = times(**SHORT_LEASES, recovery_interval=600)


@pytest.fixture
def endless_calls(monkeypatch):
    """No call of the store times out."""
    for module in ("database", "kept_connection"):
        monkeypatch.setattr(f"acemq.jobs.stores.sql.{module}.CALL_SECONDS", NEVER.total_seconds())


@pytest.mark.full
@on("postgresql", "mariadb", "redis")
async def test_a_run_that_is_cut_off_knows_it_and_counts_if_no_worker_has_recovered_it(cluster):
    """JC-07"""
    tasks, proxy = await cluster.behind_proxy()

    @tasks.jobs.task("outlast")
    async def outlast(job: JobContext) -> None:
        proxy.swallow("to_server")
        await until(lambda: not job.has_lease)
        proxy.release()
        await until(lambda: job.has_lease)

    await outlast.enqueue()
    async with tasks.jobs.work("default", **NO_RECOVERY):
        assert await cluster.worked_off() == {("succeeded", 1): 1}


@pytest.mark.full
@on(*SERVERS)
async def test_the_success_of_a_run_that_was_cut_off_and_recovered_is_refused(cluster, told, names_of):
    """JC-07"""
    tasks, proxy = await cluster.behind_proxy(on_diagnostic=told.append)
    handle = await cluster.tasks.wait.enqueue()
    async with tasks.jobs.work("default", **NO_RECOVERY):
        await cluster.noted("began")
        proxy.refuse()
        proxy.cut()
        cluster.recorder.note("go")
        await cluster.recover()
        proxy.refuse(False)
        await until(lambda: "acemq.job.conflict" in names_of())
    assert await state_of(handle) == ("zombie", 1)


@pytest.mark.usefixtures("endless_calls")
@pytest.mark.full
@on(*SERVERS, "redis")
async def test_handlers_are_cancelled_on_request_when_heartbeats_get_no_response(cluster):
    """JC-07"""
    tasks, proxy = await cluster.behind_proxy()
    handles = [await cluster.tasks.wait.enqueue(), await cluster.tasks.wait_again.enqueue()]
    async with tasks.jobs.work("default", on_heartbeat_lost="cancel", **NO_RECOVERY):
        await cluster.noted("began", 2)
        proxy.swallow("to_server")
        try:
            await until(lambda: len(cluster.recorder.lines("heartbeat_lost")) == 2)
        finally:
            proxy.release()
    assert [await state_of(each) for each in handles] == [("zombie", 1), ("pending", 1)]


@pytest.mark.full
@on(*SERVERS, "redis")
async def test_lost_responses_neither_strand_a_job_nor_run_it_twice(cluster):
    """JC-08"""
    (one, first), (other, second) = await cluster.behind_proxy(), await cluster.behind_proxy()
    cuts, accepted = [], []

    async def cut_responses(proxy):
        for n_bytes in range(8_000, 10**6, 331):  # each time in another response
            await proxy.cut_after(n_bytes, "to_client").wait()
            cuts.append(n_bytes)

    # Without recovery: the worker itself finds out what the server has done.
    options = times(recovery_interval=600)
    async with one.jobs.work("default", **options), other.jobs.work("default", **options), asyncio.TaskGroup() as group:
        cutting = [group.create_task(cut_responses(proxy)) for proxy in (first, second)]
        while len(accepted) < 500 or len(cuts) < 40:
            try:
                accepted.append(await one.once.enqueue())
            except StoreUnavailableError as error:
                accepted += filter(None, [await cluster.jobs.get(*error.job_ids)])
        assert await cluster.worked_off() == {("succeeded", 1): len(accepted)}
        for each in cutting:
            each.cancel()
    assert cluster.ran_once(accepted)


@pytest.mark.usefixtures("endless_calls")
@pytest.mark.full
@on(*SERVERS, "redis")
async def test_a_drain_does_not_wait_for_a_store_that_does_not_respond(cluster):
    """JC-21"""
    tasks, proxy = await cluster.behind_proxy()
    handle = await cluster.tasks.wait_again.enqueue()
    worker = await tasks.jobs.work("default", **times())
    await cluster.noted("began")
    proxy.swallow("to_server")

    result = await asyncio.wait_for(worker.close(timedelta(seconds=1)), LIMIT_SECONDS)
    await asyncio.wait_for(tasks.jobs.close(), LIMIT_SECONDS)

    assert result.unsettled == (handle.id,)
    proxy.cut()
    cluster.skip(minutes=2)
    await cluster.recover()
    assert await state_of(handle) == ("pending", 1)


@pytest.mark.full
async def test_a_server_that_is_away_for_longer_than_the_leases_costs_no_attempt(server, tmp_path, caplog):
    """JC-05"""

    async def health_is(status):
        parts = [part for each in programs for part in (await each.jobs.health()).parts]
        return {part.status for part in parts if part.name.startswith(("jobs.store", "jobs.worker"))} == {status}

    async with Cluster(server.create_database("jobs"), tmp_path) as cluster:
        programs, handles = [await cluster.program() for _ in range(3)], []
        for each in programs:
            await cluster.enter_async_context(each.jobs.work("default", **times(heartbeat=1.5, heartbeat_timeout=5)))
        for _ in range(3):
            handles += await cluster.jobs.enqueue_many([cluster.tasks.once.call(0.05)] * 700)
            await cluster.noted("ended", len(handles) - 600)
            await asyncio.to_thread(server.kill)
            await until_async(lambda: health_is("down"))
            await asyncio.sleep(5)  # the outage
            await asyncio.to_thread(server.restart)
            await until_async(lambda: health_is("up"))

        assert await cluster.worked_off() == {("succeeded", 1): 2_100}
        assert cluster.ran_once(handles)
    # One error for each worker and outage. A connection from before the outage may cause another.
    assert 9 <= caplog.text.count("acemq.job.store.unavailable") <= 27


@pytest.mark.full
async def test_delays_and_retries_survive_the_death_of_worker_and_server(server, tmp_path):
    """JC-04"""
    async with Cluster(server.create_database("jobs"), tmp_path) as cluster:
        delayed = cluster.tasks.once.options(delay=timedelta(hours=1)).call()
        await cluster.jobs.enqueue_many([delayed, cluster.tasks.wait.call(then="fail")] * 500)
        cluster.recorder.note("go")
        worker = cluster.spawn()
        await cluster.noted("acemq.job.retrying", 500)
        before = await cluster.sql("SELECT * FROM acemq_jobs ORDER BY id")

        worker.kill()
        await asyncio.to_thread(server.restart)

        due_now = await cluster.tasks.once.enqueue()
        await cluster.enter_async_context(cluster.jobs.work("default", **times()))
        assert await end_of(due_now) == ("succeeded", 1)
        assert await cluster.sql("SELECT * FROM acemq_jobs ORDER BY id") == before
        cluster.skip(hours=2)
        await cluster.noted("ended", 501)
        await cluster.noted("failed", 1_000)
        assert [line.attempt for line in cluster.recorder.lines("failed")] == [1] * 500 + [2] * 500


@pytest.mark.full
@on(*DATABASES)
async def test_a_success_that_is_refused_for_longer_than_its_lease_is_recorded_once(cluster):
    """JC-11"""
    tasks = await cluster.program(link := Link(DbJobStore(cluster.url)))
    link.refused.add("settle")
    handle = await cluster.tasks.once.enqueue()
    async with tasks.jobs.work("default", **times(heartbeat=0.5, heartbeat_timeout=4)) as worker:
        await until(lambda: link.calls["heartbeat"] > 12 and link.calls["settle"] > 1)
        assert (worker.in_flight, await state_of(handle)) == (1, ("running", 1))
        link.refused.clear()
    assert await state_of(handle) == ("succeeded", 1)
    assert cluster.ran_once([handle])


@on("sqlite")
async def test_a_worker_on_a_full_disk_is_down_and_goes_on_when_there_is_room(cluster):
    """JC-12"""

    async def limit_pages(most):  # the limit belongs to the connection
        await cluster.jobs.store._runner.run(
            lambda tx: tx.connection.exec_driver_sql(f"PRAGMA max_page_count={most}").all()
        )

    @cluster.jobs.task("fill")
    async def fill(text: str):
        await fill.options(queue="other").enqueue(text)  # takes the free pages
        await limit_pages(1)  # which means the present size

    # Its row is copied to the archive before it is deleted.
    handle = await fill.enqueue("x" * 500_000)
    async with cluster.jobs.work("default", **times()) as worker:
        await until(lambda: worker.health().status == "down")
        assert "no room" in worker.health().detail
        await limit_pages(100_000)
        assert await end_of(handle) == ("succeeded", 1)
        await until(lambda: worker.health().status == "up")

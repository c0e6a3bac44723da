"""`enqueue_sync`, and the refusal of a statement that drops the coroutine of a call."""

import asyncio
import inspect
import multiprocessing
import subprocess
import sys
from contextvars import ContextVar
from unittest import mock

import anyio.from_thread
import pytest
from asgiref.sync import async_to_sync
from fastapi import BackgroundTasks, FastAPI
from fastapi.testclient import TestClient
from flask import Flask

from acemq import ConfigurationError, LoopError, RetryPolicy
from acemq.jobs import BlockingJobs, JobContext, Jobs, Place
from acemq.testing import JobsHarness
from tests.crash.process import ROOT
from tests.jobs.databases import DATABASES, new_database


def note(way: str) -> None: ...


@pytest.fixture
def shop(tmp_path):
    """Jobs that no event loop has opened."""
    shop = Jobs(f"sqlite:///{tmp_path / 'jobs.db'}")
    yield shop
    asyncio.run(shop.close())


def stored(jobs):
    with BlockingJobs(jobs) as plain:
        return plain.run(lambda jobs: jobs.read.page(Place.ACTIVE, most=200)).rows


def ways(jobs):
    return sorted(job.payload.removeprefix('{"way":"').removesuffix('"}') for job in stored(jobs))


def test_a_flask_view_and_a_plain_route_store_their_jobs_or_fail(shop):
    task, site, api = shop.task("note")(note), Flask("shop"), FastAPI()

    @site.post("/<way>")
    @api.post("/{way}")
    def view(way: str):
        if way == "dropped":
            task.enqueue(way)
        else:
            task.options(priority=1).enqueue_sync(way)
        return "ok"

    for name, client in (("flask", site.test_client()), ("fastapi", TestClient(api, raise_server_exceptions=False))):
        assert [client.post(f"/{way}").status_code for way in (name, "dropped")] == [200, 500]
    assert ways(shop) == ["fastapi", "flask"]


async def test_a_plain_task_stores_its_child_or_fails(jobs):
    child = jobs.task("note")(note)

    @jobs.task("parent", retry=RetryPolicy.none())
    def parent() -> None:
        child.enqueue_sync("stored")
        child.enqueue("dropped")

    async with JobsHarness(jobs) as h:
        record = await h.run(await parent.enqueue())
        assert "call enqueue_sync(…)" in record.last_error
        assert len(h.enqueued(child)) == 1


async def test_both_forms_can_be_steps_which_enqueue_once(jobs):
    child = jobs.task("note")(note)

    @jobs.task("plain")
    def plain(job: JobContext) -> None:
        job.wait_for_jobs_sync("end", [job.step_sync("child", child.enqueue_sync, "plain")])

    @jobs.task("awaiting")
    async def awaiting(job: JobContext) -> None:
        await job.wait_for_jobs("end", [await job.step("child", child.enqueue, "async")])

    async with JobsHarness(jobs) as h:
        assert [(await h.run(await each.enqueue())).state for each in (plain, awaiting)] == ["succeeded"] * 2
        assert len(h.enqueued(child)) == 2


def test_it_reads_the_context_of_its_thread():
    tenant = ContextVar("tenant")
    jobs = Jobs("memory://", context=lambda: {"tenant": tenant.get()})
    tenant.set("acme")
    jobs.task("note")(note).enqueue_sync("a")
    assert [job.headers["tenant"] for job in stored(jobs)] == ["acme"]
    asyncio.run(jobs.close())


async def test_in_an_event_loop_it_names_the_other_form(jobs):
    with pytest.raises(LoopError, match=r"await task\.enqueue"):
        jobs.task("note")(note).enqueue_sync("a")


@pytest.mark.filterwarnings("ignore:.*multi-threaded.*:DeprecationWarning")
def test_it_works_before_and_after_a_fork(shop):
    task = shop.task("note")(note)
    task.enqueue_sync("before")
    child = multiprocessing.get_context("fork").Process(target=task.enqueue_sync, args=("child",))
    child.start()
    child.join()
    task.enqueue_sync("after")
    assert ways(shop) == ["after", "before", "child"]


@pytest.mark.full
@pytest.mark.parametrize("kind", [*DATABASES, "redis"])
def test_it_works_under_gevent(kind, request):
    pytest.importorskip("gevent")
    url = new_database(request, kind)
    if kind in ("postgresql", "mariadb"):
        url += "?create_schema=true"
    command = [sys.executable, "-W", "ignore::DeprecationWarning", "-m", "tests.jobs.gevent_program", url]
    ran = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, timeout=100, check=False)
    assert (ran.returncode, ran.stderr) == (0, "")
    assert len(ran.stdout.split()) == 180
    assert sorted(job.id for job in stored(Jobs(url))) == sorted(ran.stdout.split())


@pytest.mark.parametrize(
    ("statement", "plain_form"),
    [
        ("task.enqueue('a')", "enqueue_sync"),
        ("(task\n.options(delay=1)\n.enqueue(way=str(1)))", "enqueue_sync"),
        ("task.enqueue(*[str(1)])", "enqueue_sync"),
        ("task.enqueue_in(None, 'a')", "enqueue_in_sync"),
        ("jobs.enqueue_many([task.call('a')])", "BlockingJobs"),
        ("jobs.signal(handle.id, 'paid')", "BlockingJobs"),
        ("jobs.signal_in(None, handle.id, 'paid')", "signal_in_sync"),
        ("jobs.cancel(handle.id, by='amy')", "BlockingJobs"),
        ("handle.cancel()", "BlockingJobs"),
    ],
)
async def test_a_statement_that_drops_a_coroutine_is_refused(jobs, statement, plain_form):
    task = jobs.task("note")(note)
    with pytest.raises(ConfigurationError, match=f"was not awaited.*`await`.*{plain_form}"):
        exec(statement, {"jobs": jobs, "task": task, "handle": await task.enqueue("first")})


def test_a_coroutine_that_is_passed_on_stores_its_job(shop):
    task, api = shop.task("note")(note), FastAPI()

    @api.post("/")
    def route(later: BackgroundTasks):
        later.add_task(task.enqueue, "background")
        anyio.from_thread.run(task.enqueue, "anyio")

    async def gather():
        await asyncio.gather(task.enqueue("gather"))

    asyncio.run(task.enqueue("run"))
    asyncio.run(gather())
    async_to_sync(task.enqueue)("asgiref")
    TestClient(api).post("/")
    assert ways(shop) == ["anyio", "asgiref", "background", "gather", "run"]


async def test_mocks_take_the_methods_for_coroutine_functions(jobs):
    task = jobs.task("note")(note)
    assert all(map(inspect.iscoroutinefunction, (task.enqueue, task.enqueue_in, jobs.signal, Jobs.enqueue_many)))
    for owner, options in ((task, {}), (type(task), {"autospec": True}), (Jobs, {"autospec": True})):
        name = "enqueue_many" if owner is Jobs else "enqueue"
        with mock.patch.object(owner, name, **options) as replaced:
            await getattr(jobs if owner is Jobs else task, name)([])
        replaced.assert_awaited_once()
    fake = mock.create_autospec(Jobs, instance=True)
    await fake.signal("id", "paid")
    fake.signal.assert_awaited_once_with("id", "paid")

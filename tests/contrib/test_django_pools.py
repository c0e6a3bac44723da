"""Connections that the runs of a Django project share: those of a pool, and the one of `async` functions."""

import json

import pytest

from acemq.cli.exit_codes import ExitCode
from tests.app.conftest import start as start
from tests.app.conftest import write
from tests.contrib.django_depot import manage

SHOP = """
import json, os, threading
import django
from asgiref.sync import sync_to_async
from django.conf import settings
from django.db import connections
from sqlalchemy import make_url
from acemq import App, RetryPolicy, Topology
from acemq.jobs import BlockingJobs, Jobs

url = make_url(os.environ["SERVER"])
database = {"ENGINE": "django.db.backends.postgresql", "NAME": url.database, "USER": url.username,
            "PASSWORD": url.password, "HOST": url.host, "PORT": url.port}
pooled = {**database, "OPTIONS": {"pool": json.loads(os.environ["POOL"])}}
settings.configure(DATABASES={"default": database, "reports": pooled})
django.setup()

def query():
    connections["reports"].cursor().execute("SELECT 1")

query()  # as the checks of Django do
connections.close_all()

jobs, app = Jobs("sqlite:///jobs.db", retry=RetryPolicy.none()), App()
all_connected = threading.Barrier(10, action=lambda: print("ten are connected", flush=True), timeout=20)

@jobs.task("export")
def export(number: int):
    query()
    all_connected.wait()

if "ASYNC" in os.environ:
    @jobs.task("count")
    async def count():
        await sync_to_async(query)()

app.declare(Topology().queue("exports"))
app.consume("exports", int)(lambda message: export(message.payload))

@app.on_start
async def send(mq):
    await mq.send_many("exports", range(10))

BlockingJobs(jobs).enqueue_many([export.call(number) for number in range(10)])
"""


@pytest.mark.full
@pytest.mark.parametrize(
    ("command", "pool"),
    [
        ("jobs work", True),
        ("run", {"min_size": 2}),
        pytest.param("jobs work", {"max_size": 10}, marks=pytest.mark.full),
    ],
)
async def test_each_thread_gets_a_connection_of_a_pool(start, postgres_url, command, pool):
    write(start.folder, SHOP)
    words = ("shop:app",) if command == "run" else ("shop:jobs", "default")
    worker = start(*words, name=command, url="memory://", SERVER=postgres_url, POOL=json.dumps(pool))
    await worker.shows("ten are connected", within=30)
    assert (await worker.ends_on())[0] == ExitCode.DONE, worker.output


@pytest.mark.full
@pytest.mark.parametrize(("size", "tasks", "needed"), [(9, {}, 10), (10, {"ASYNC": "1"}, 11)])
async def test_a_pool_below_the_concurrency_is_refused_at_the_start(start, postgres_url, size, tasks, needed):
    write(start.folder, SHOP)
    pool = json.dumps({"max_size": size})
    worker = start("shop:jobs", "default", name="jobs work", SERVER=postgres_url, POOL=pool, **tasks)
    assert await worker.ended() == ExitCode.USAGE, worker.output
    said = " ".join(worker.output.split())
    assert f"the pool of database 'reports' has max_size={size}, but a concurrency of 10" in said
    assert f"Set max_size to {needed} in DATABASES['reports']['OPTIONS']['pool'], or give --concurrency 9" in said


@pytest.mark.full
async def test_tasks_without_a_thread_need_no_pool_as_large_as_the_concurrency(start, postgres_url):
    program = SHOP.replace('@jobs.task("export")', '@jobs.task("export", process=True)')
    write(start.folder, program[: program.index("app.declare")])
    pool = json.dumps({"min_size": 1, "max_size": 2})
    worker = start("shop:jobs", "default", "--until-idle", name="jobs work", SERVER=postgres_url, POOL=pool, ASYNC="1")
    assert await worker.ended(within=60) == ExitCode.DONE, worker.output


@pytest.mark.full
def test_an_async_function_keeps_its_connection_while_others_begin_fail_and_end(postgres_url):
    output = manage(postgres_url, "shell", "-v0", "-c", "from depot.sharing import main; main()")
    seen = json.loads(output.splitlines()[-1])
    assert seen["rows"] == dict.fromkeys(seen["rows"], 40)
    assert seen["closed"] == [True, True]

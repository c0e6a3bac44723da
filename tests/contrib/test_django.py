"""A Django project that publishes and consumes, on PostgreSQL and RabbitMQ. Each of its processes is a real one."""

import asyncio
import os
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path
from urllib.parse import urlsplit

import httpx
import pytest

import acemq
from tests.app.conftest import Start
from tests.app.conftest import start as start
from tests.contrib.web_server import Uvicorn
from tests.contrib.web_server import uvicorn as uvicorn
from tests.services import PostgreSQL, RabbitMQ
from tests.support.waiting import LIMIT, until

ROOT = Path(__file__).parents[2]
PROJECT = ROOT / "tests" / "released" / "django_project"


@pytest.fixture
def environment(rabbitmq: RabbitMQ, postgres_url: str) -> dict[str, str]:
    host = postgres_url.rpartition("/")[2]  # no other test has it
    rabbitmq.ctl("add_vhost", host)
    rabbitmq.ctl("set_permissions", "-p", host, "guest", ".*", ".*", ".*")
    return {
        "DJANGO_SETTINGS_MODULE": "shop.settings",
        "DATABASE_URL": postgres_url,
        "ACEMQ_URL": f"{rabbitmq.url}/{host}",
        "PYTHONPATH": f"{ROOT}{os.pathsep}{PROJECT}",
    }


type Django = Callable[[str], str]


@pytest.fixture
def django(environment: dict[str, str]) -> Django:
    """Runs a program in the project, whose tables exist, and returns what it prints."""

    def run(program: str) -> str:
        begin = "import django; django.setup()\n"
        command = [sys.executable, "-W", "error", "-c", begin + program]
        done = subprocess.run(command, env={**os.environ, **environment}, capture_output=True, text=True, check=False)
        assert done.returncode == 0, done.stderr
        return done.stdout

    run("""
from django.db import connection
from shop.models import Order
with connection.schema_editor() as schema:
    schema.create_model(Order)
import asyncio
from shop.outbox import store
asyncio.run(store.create())
""")
    return run


def numbers(server: PostgreSQL, url: str, statement: str) -> list[str]:
    return server.execute(statement, url.rpartition("/")[2]).split()


async def pulled(mq: acemq.AceMQ, queue: str) -> list[object]:
    return [each.payload for each in await mq.pull_many(queue, object, most=1000)]


@pytest.mark.full
async def test_the_example_ships_what_a_request_has_committed(
    django: Django, environment: dict[str, str], uvicorn: Uvicorn, start: Start, postgresql: PostgreSQL
) -> None:
    worker = start("shop.messages:app", **environment)
    await worker.shows("shop has started")
    web, address = uvicorn("shop.asgi:application", modules=PROJECT, **environment)
    await until(lambda: "Uvicorn running" in web.output)
    async with httpx.AsyncClient(base_url=address, timeout=30) as shop:
        answers = [(await shop.get(f"/orders/{number}")).status_code for number in ("o-1", "o-2", "o-1")]
    assert answers == [200, 200, 500], web.output  # a number is unique
    shipped = "SELECT number FROM shop_order WHERE shipped ORDER BY number"
    await until(lambda: numbers(postgresql, environment["DATABASE_URL"], shipped) == ["o-1", "o-2"])
    async with acemq.connect(environment["ACEMQ_URL"]) as mq:
        assert await pulled(mq, "newsletter") == ["o-1", "o-2"]
        assert (await mq.depth("orders")).ready == 0
    assert (await web.ends_on())[0] in (0, -15)


@pytest.mark.full
async def test_a_message_is_published_for_each_commit_and_for_nothing_else(
    django: Django, environment: dict[str, str], postgresql: PostgreSQL
) -> None:
    queues = ("placed", "inner", "later", "captured")
    async with acemq.connect(environment["ACEMQ_URL"]) as mq:
        for queue in queues:
            await mq.declare(acemq.Topology().queue(queue))
        output = await asyncio.to_thread(
            django,
            """
import logging, sys
from django.db import transaction
from django.test import TestCase
from acemq import EncodeError
from acemq.contrib.django import publish_on_commit
from shop.models import Order

logging.basicConfig(stream=sys.stdout, format="%(message)s")

class Rollback(Exception): ...

def request(n):
    with transaction.atomic():
        Order.objects.create(number=str(n))
        try:
            with transaction.atomic():
                publish_on_commit("", "inner", n)
                if n % 7 == 0:
                    raise Rollback
        except Rollback:
            pass
        publish_on_commit("", "missing" if n % 10 == 3 else "placed", n)
        publish_on_commit("", "later", n)
        if n % 5 == 0:
            raise Rollback

for n in range(200):
    try:
        request(n)
    except Rollback:
        pass

with transaction.atomic():
    with TestCase.captureOnCommitCallbacks(execute=True) as callbacks:
        publish_on_commit("", "captured", 1)
    assert len(callbacks) == 1
    try:
        publish_on_commit("", "captured", object())
    except EncodeError:
        print("refused at once")
    transaction.set_rollback(True)  # as a TestCase ends
""",
        )
        committed = [number for number in range(200) if number % 5]
        found = {queue: await pulled(mq, queue) for queue in queues}
    assert found == {
        "placed": [number for number in committed if number % 10 != 3],
        "inner": [number for number in committed if number % 7],
        "later": committed,
        "captured": [1],
    }
    assert output.count("a message for queue 'missing' was not published after the commit") == 20
    assert "refused at once" in output
    rows = numbers(postgresql, environment["DATABASE_URL"], "SELECT number FROM shop_order")
    assert sorted(map(int, rows)) == committed


@pytest.mark.full
async def test_a_forked_web_process_publishes_on_a_connection_of_its_own(
    django: Django, environment: dict[str, str]
) -> None:
    async with acemq.connect(environment["ACEMQ_URL"]) as mq:
        await mq.declare(acemq.Topology().queue("forked"))
        await asyncio.to_thread(
            django,
            """
import os, warnings
from acemq.contrib.django import publish_on_commit
warnings.simplefilter("ignore")  # newer versions of Python warn of a fork beside threads, as servers do it
publish_on_commit("", "forked", "before")
child = os.fork()
publish_on_commit("", "forked", "parent" if child else "child")
if not child:
    os._exit(0)
os.waitpid(child, 0)
""",
        )
        found = await pulled(mq, "forked")
    assert found[0] == "before"
    assert sorted(found[1:]) == ["child", "parent"]


OUTBOX = """
import os
from django.db import transaction
from acemq import ConfigurationError, OutboxRecord
from acemq.contrib.django import add_to_outbox

def add(number, key=None):
    record = OutboxRecord.of("", "newsletter", number, key=key)
    return add_to_outbox(store, record)

try:
    add("without a transaction")
except ConfigurationError as error:
    print(error)

with transaction.atomic():
    assert add("100 %", key="%(id)s")
    try:
        with transaction.atomic():
            add("rolled back")
            raise KeyError
    except KeyError:
        pass
    record = OutboxRecord.of("", "newsletter", "twice")
    assert [add_to_outbox(store, record), add_to_outbox(store, record)] == [True, False]
"""


@pytest.mark.full
async def test_a_message_in_the_outbox_shares_the_transaction_of_django(
    django: Django, environment: dict[str, str], start: Start
) -> None:
    killed = "import sys; sys.stdout.flush(); os._exit(0)  # after the commit, and before anything is published"
    output = await asyncio.to_thread(django, f"from shop.outbox import store{OUTBOX}{killed}")
    assert "call this within transaction.atomic()" in output
    worker = start("shop.messages:app", **environment)
    async with acemq.connect(environment["ACEMQ_URL"]) as mq:
        await worker.shows("shop has started")
        got = [await mq.pull("newsletter", str, wait=LIMIT) for _ in range(2)]
        assert (await mq.depth("newsletter")).ready == 0
    await worker.ends_on()
    assert sorted(each.payload for each in got if each) == ["100 %", "twice"]


@pytest.mark.full
@pytest.mark.parametrize("database", ["sqlite", "mariadb"])
def test_the_outbox_works_on_other_databases(database: str, request: pytest.FixtureRequest, tmp_path: Path) -> None:
    if database == "sqlite":
        url = f"sqlite+aiosqlite:///{tmp_path}/shop.db"
        settings = {"ENGINE": "django.db.backends.sqlite3", "NAME": f"{tmp_path}/shop.db"}
    else:
        url = request.getfixturevalue("mariadb_url").replace("://", "+asyncmy://")
        at = urlsplit(url)
        settings = {
            "ENGINE": "django.db.backends.mysql",
            "NAME": at.path.strip("/"),
            "USER": at.username,
            "PASSWORD": at.password or "",
            "HOST": at.hostname,
            "PORT": at.port,
        }
    program = f"""
import asyncio, django
from django.conf import settings
if {database!r} == "mariadb":
    import pymysql  # in place of mysqlclient, which has to be compiled
    pymysql.version_info = (2, 2, 8, "final", 0)
    pymysql.install_as_MySQLdb()
settings.configure(DATABASES={{"default": {settings!r}}})
django.setup()
from sqlalchemy.ext.asyncio import create_async_engine
from acemq import DbOutboxStore

async def with_store(call):
    engine = create_async_engine({url!r})
    try:
        return await call(DbOutboxStore(engine))
    finally:
        await engine.dispose()

asyncio.run(with_store(lambda store: store.create()))
store = DbOutboxStore(create_async_engine({url!r}))
{OUTBOX}
from django.db import connection
from acemq import App
app = App()
ledger, outbox = app.ordered("ledger", str).keyed_by(str), app.outbox(store)
for is_rolled_back in (False, True):
    with transaction.atomic():
        outbox.bind_sync(connection).send(ledger, "ada")
        outbox.bind_sync(connection).send("reminders", "ada", delay=60)
        transaction.set_rollback(is_rolled_back)
print(asyncio.run(with_store(lambda store: store.pending_count())))
"""
    done = subprocess.run([sys.executable, "-c", program], cwd=ROOT, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    assert done.stdout.splitlines()[-1] == "4"


WORKER = """
import os, time
import django
django.setup()
from acemq import App, Topology
from acemq.contrib.django import closing_old_connections
from django.db import connection
from shop.models import Order

app = App(name="worker")
app.declare(Topology().queue("work").queue("count"))

@app.consume("work", int, concurrency=8)
@closing_old_connections
def handle(message):
    with connection.cursor() as cursor:
        cursor.execute("SELECT pg_sleep(%s)", [message.payload / 1000])
    Order.objects.create(number=f"{message.id} {message.attempt}")

@app.respond("count", str)
@closing_old_connections
async def count(message):
    return await Order.objects.acount()
"""


@pytest.mark.full
@pytest.mark.parametrize("persistent", [False, True])
async def test_handlers_get_connections_that_work_after_the_database_has_closed_them(
    persistent: bool, django: Django, environment: dict[str, str], start: Start, postgresql: PostgreSQL
) -> None:
    settings = "from shop.settings import *\n"
    if persistent:
        settings += "DATABASES['default'] |= {'CONN_MAX_AGE': None, 'CONN_HEALTH_CHECKS': True}\n"
    (start.folder / "own_settings.py").write_text(settings)
    (start.folder / "work.py").write_text(WORKER)
    url = environment["DATABASE_URL"]
    database = url.rpartition("/")[2]
    others = f"pg_stat_activity WHERE datname = '{database}' AND pid <> pg_backend_pid()"

    def handled(attempt: int) -> int:
        return int(*numbers(postgresql, url, f"SELECT count(*) FROM shop_order WHERE number LIKE '% {attempt}'"))

    worker = start("work:app", **{**environment, "DJANGO_SETTINGS_MODULE": "own_settings"})
    await worker.shows("worker has started")
    async with acemq.connect(environment["ACEMQ_URL"]) as mq:
        await mq.send_many("work", [50] * 16)
        await until(lambda: handled(1) == 16)
        postgresql.execute(f"SELECT pg_terminate_backend(pid) FROM {others}")  # the worker is idle
        await mq.send_many("work", [50] * 16)
        await until(lambda: handled(1) == 32)
        await mq.send_many("work", [300] * 24)
        await until(lambda: "8" in numbers(postgresql, url, f"SELECT count(*) FROM {others} AND state = 'active'"))
        postgresql.execute(f"SELECT pg_terminate_backend(pid) FROM {others}")
        await until(lambda: handled(1) + handled(2) == 56)
        assert handled(2) <= 8
        assert await mq.request("", "count", "", int) == 56
    (count,) = numbers(postgresql, url, f"SELECT count(*) FROM {others}")
    assert int(count) <= (9 if persistent else 0)  # the ninth is that of `async` handlers
    assert numbers(postgresql, url, f"SELECT pid FROM {others} AND state LIKE '%transaction%'") == []
    assert (await worker.ends_on())[0] == 0, worker.output


def run_on_sqlite(folder, program):
    begin = """
import django, pytest
from django.conf import settings
settings.configure(ACEMQ_URL="memory://", DATABASES={"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": "db"}})
django.setup()
from django.db import transaction
from acemq import ConfigurationError, Topology
from acemq.contrib.django import closing_old_connections, connection, publish_on_commit
"""
    subprocess.run([sys.executable, "-c", begin + program], cwd=folder, check=True)


@pytest.mark.full
def test_a_message_is_published_as_it_was_at_the_call(tmp_path):
    program = """
connection().declare(Topology().queue("q"))
event = {}
with transaction.atomic():
    for number in (1, 2):
        event["n"] = number
        publish_on_commit("", "q", event)
assert [connection().pull("q", dict).payload for _ in range(2)] == [{"n": 1}, {"n": 2}]
"""
    run_on_sqlite(tmp_path, program)


def test_a_wrong_argument_is_refused_before_the_commit(tmp_path):
    program = """
for queue, options in [("", {}), ("q", {"delay": -5}), ("q", {"message_id": 5}), ("q", {"headers": {"a": object()}})]:
    with pytest.raises(ConfigurationError), transaction.atomic():
        publish_on_commit("", queue, 1, **options)
"""
    run_on_sqlite(tmp_path, program)


@pytest.mark.full
def test_a_handler_can_be_called_within_the_transaction_of_a_test(tmp_path):
    program = """
with transaction.atomic():
    closing_old_connections(lambda message: django.db.connection.cursor().execute("SELECT 1"))(None)
    assert not transaction.get_rollback()
"""
    run_on_sqlite(tmp_path, program)

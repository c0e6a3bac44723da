"""The bank of the manual: an outbox, an ordered queue, `once` and a pipeline in Django, in real processes."""

import os
import shlex
import subprocess
import sys
import time
from contextlib import contextmanager

import pytest

from acemq import connect
from tests.contrib.django_depot import ROOT, SERVERS, SITE
from tests.jobs.databases import DATABASES, execute, new_database
from tests.stored.programs import emptied
from tests.support.tiers import in_ci
from tests.support.waiting import until

pytestmark = [pytest.mark.full, pytest.mark.timeout(600)]

CLIENT = "from django.test import Client; client = Client()\n"


class Bank:
    def __init__(self, url, folder):
        self.url, self.folder = url, folder
        self.environment = {
            **os.environ,
            "PYTHONPATH": os.pathsep.join(map(str, (ROOT, SITE, ROOT / "docs/snippets/django_project"))),
            "DJANGO_SETTINGS_MODULE": "branch.settings",
            "DEPOT_URL": url,
            "BROKER_URL": f"sqlite:///{folder}/broker.db",
        }

    def python(self, *words, code=0, **variables):
        environment = self.environment | variables
        done = subprocess.run(
            [sys.executable, *words], cwd=self.folder, env=environment, text=True, timeout=200, check=False,
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
        )  # fmt: skip
        assert done.returncode == code, done.stdout
        return done.stdout

    def manage(self, *words, **options):
        return self.python("-m", "django", *words, **options)

    @contextmanager
    def worker(self):
        """Run `manage.py acemq run`, and end it with SIGKILL."""
        command = [sys.executable, "-m", "django", "acemq", "run"]
        log = self.folder / "worker.log"
        with (
            log.open("w") as output,
            subprocess.Popen(command, cwd=self.folder, env=self.environment, stderr=output) as process,
        ):
            try:
                while "has started" not in log.read_text():
                    assert process.poll() is None
                    time.sleep(0.05)
                yield
            finally:
                process.kill()
                print(log.read_text())

    def count(self, rows):
        time.sleep(0.1)  # each look opens a connection
        return execute(self.url, f"SELECT count(*) FROM {rows}")[0]


@pytest.fixture
def bank(database, request, tmp_path):
    return Bank(new_database(request, database), tmp_path)


@pytest.mark.ci
@pytest.mark.parametrize("database", ["postgresql"])
def test_the_harness_of_the_manual_runs_on_a_server_and_warns_of_nothing(bank):
    output = bank.manage("test", "bank", "--noinput")
    assert "Ran 2 tests" in output
    assert "held keys" not in output


@pytest.mark.parametrize("database", DATABASES)
def test_the_tests_of_the_project_pass_and_leave_its_real_outbox_alone(bank):
    bank.manage("migrate", "--run-syncdb")
    bank.manage("shell", "-c", CLIENT + "client.post('/deposits/real/1')")
    output = bank.manage("test", "bank", "branch.message_tests", "--noinput", BANK_APP="branch.messages.app")
    assert "Ran 49 tests" in output
    bank.manage("test", "branch.bare_tests")
    assert bank.count("acemq_outbox") == bank.count("acemq_outbox WHERE published_at IS NULL") == 1


@pytest.mark.full
@pytest.mark.parametrize("database", DATABASES)
def test_the_harness_simulates_crashes_of_handlers(bank):
    assert "Ran 2 tests" in bank.manage("test", "branch.crash_tests", "--noinput", BANK_APP="branch.messages.app")


@pytest.mark.parametrize("database", ["postgresql", "mariadb"])
async def test_a_worker_sends_the_notice_of_a_final_failure(bank):
    bank.environment["BANK_APP"] = "branch.messages.app"
    bank.manage("migrate", "--run-syncdb")
    send = "with transaction.atomic(): outbox.bind_sync(connection).send('refunds', 5)"
    bank.manage("shell", "-c", f"from branch.messages import connection, outbox, transaction\n{send}")
    with bank.worker():
        await until(lambda: bank.count("bank_booking WHERE account = 'rejected' AND cents = 5") == 1)


@pytest.mark.parametrize("database", DATABASES)
async def test_a_worker_parks_late_repeats_until_they_are_forced(bank):
    bank.environment["BANK_APP"] = "branch.messages.app"
    bank.manage("migrate", "--run-syncdb")

    async def send_and_wait():
        for queue in ("fees", "reminders"):
            await mq.send(queue, 5, message_id="m-1")
            await emptied(mq, queue)

    with bank.worker():
        async with connect(bank.environment["BROKER_URL"]) as mq:
            await send_and_wait()
            execute(bank.url, "UPDATE acemq_idempotency SET expires_at = expires_at - 200000000 WHERE token > 0")
            await send_and_wait()
            assert bank.count("bank_booking") == 2
            for queue in ("fees", "reminders"):
                assert (await mq.replay(f"{queue}.parked").run(force=True)).replayed == 1
            await until(lambda: bank.count("bank_booking") == 4)


@pytest.mark.parametrize("database", [*in_ci("postgresql"), "mariadb"])
async def test_600_entries_are_booked_once_and_in_order_despite_five_kills(bank, database, rabbitmq):
    host = f"bank-{database}"  # the last kill may leave an unacknowledged entry behind
    rabbitmq.ctl("add_vhost", host)
    rabbitmq.ctl("set_permissions", "-p", host, "guest", ".*", ".*", ".*")
    bank.environment["BROKER_URL"] = f"{rabbitmq.url}/{host}"
    bank.manage("migrate", "--run-syncdb")
    bank.manage("shell", "-c", CLIENT + "for cents in range(600): client.post(f'/deposits/a{cents % 12}/{cents}')")
    for _ in range(5):
        goal = bank.count("bank_booking") + 30
        with bank.worker():
            await until(lambda goal=goal: bank.count("bank_booking") >= goal)
        execute(bank.url, "UPDATE acemq_outbox SET leased_until = NULL")  # as if the lease of the relay had ended
    assert bank.count("bank_booking") < 600
    with bank.worker():
        for goal in range(20, 620, 20):
            await until(lambda goal=goal: bank.count("(SELECT DISTINCT cents FROM bank_booking) t") >= goal)
    for account in range(12):
        booked = execute(bank.url, f"SELECT cents FROM bank_booking WHERE account = 'a{account}' ORDER BY id")
        assert booked == list(range(account, 600, 12))
    assert bank.count("(SELECT id FROM acemq_jobs UNION SELECT id FROM acemq_jobs_done) t") == 600


OWN_RELAY = """
import asyncio
from django.db import connection, transaction
from django.test.utils import CaptureQueriesContext
from acemq import App, Topology

app = App("memory://", name="own", database=connection)
app.declare(Topology().queue("numbers"))
outbox = app.outbox(interval=3600)

def send(number):
    with CaptureQueriesContext(connection) as queries, transaction.atomic():
        outbox.bind_sync(connection).send("numbers", number)
    return any("pg_notify" in each["sql"] for each in queries)

async def main():
    async with app.lifespan():
        for number in range(3):
            await asyncio.sleep(0.2)  # The relay comes to rest.
            has_notified = await asyncio.to_thread(send, number)
            message = await app.mq.pull("numbers", int, wait=100)
            print(message.payload, has_notified)
    print(await asyncio.to_thread(send, 3))

asyncio.run(main())
"""


@pytest.mark.parametrize("database", ["postgresql"])
def test_a_commit_wakes_the_relay_of_its_process_and_notifies_only_without_one(bank):
    bank.manage("migrate", "--run-syncdb")
    assert bank.manage("shell", "-c", OWN_RELAY).splitlines()[-4:] == ["0 False", "1 False", "2 False", "True"]


PLAIN_HANDLER = """
import asyncio, threading
from asgiref.sync import sync_to_async
from django.db import connection
from acemq import App, Topology

app = App("memory://", name="plain", database=connection)
app.declare(Topology().queue("numbers"))
has_run = threading.Event()

@app.consume("numbers", int)
@app.once()
def handle(number: int) -> None:
    has_run.set()

async def main():
    async with app.lifespan():
        await app.mq.send("numbers", 1)
        assert await asyncio.to_thread(has_run.wait, 100)
    earlier = threading.enumerate()
    print("started before:", await sync_to_async(threading.current_thread)() in earlier)

asyncio.run(main())
"""


@pytest.mark.parametrize("database", ["postgresql"])
def test_plain_handlers_do_not_start_the_thread_of_async_queries(bank):
    bank.manage("migrate", "--run-syncdb")
    assert bank.manage("shell", "-c", PLAIN_HANDLER).splitlines()[-1] == "started before: False"


@pytest.mark.parametrize("database", SERVERS)
def test_an_outage_uses_no_attempt_without_once(bank):
    bank.manage("migrate", "--run-syncdb")
    bank.manage("shell", "-c", "from branch.outages import *; asyncio.run(without_once())", BROKER_URL="memory://")


@pytest.mark.parametrize("database", SERVERS)
def test_a_lost_connection_uses_no_attempt(bank):
    bank.manage("migrate", "--run-syncdb")
    assert "rows: 1" in bank.manage("shell", "-c", "from branch.outages import main; main()", BROKER_URL="memory://")


@pytest.mark.parametrize("database", SERVERS)
def test_an_outage_uses_no_attempt_of_a_handler_without_once(bank):
    bank.manage("migrate", "--run-syncdb")
    assert "rows: 6" in bank.manage("shell", "-c", "from branch.absence import main; main()", BROKER_URL="memory://")


@pytest.mark.parametrize("database", SERVERS)
def test_a_claim_and_a_handler_give_up_a_silent_connection(bank):
    bank.manage("migrate", "--run-syncdb")
    assert "rows: 3" in bank.manage("shell", "-c", "from branch.silence import main; main()", BROKER_URL="memory://")


@pytest.mark.skipif(sys.platform != "linux", reason="only Linux counts traffic")
@pytest.mark.parametrize("database", SERVERS)
def test_a_stuck_query_and_a_stuck_commit_are_ended_but_no_pause(bank):
    bank.manage("migrate", "--run-syncdb")
    assert "rows: 1" in bank.manage("shell", "-c", "from branch.stalls import main; main()", BROKER_URL="memory://")


@pytest.mark.parametrize("database", ["sqlite"])
async def test_the_commands_and_the_deck_see_messages_and_jobs(bank):
    assert "run `manage.py migrate`" in bank.manage("acemq", "run", code=1)
    overview = bank.manage("acemq", "overview", "--wide", "--timeout", "30s", code=1)
    assert "Alembic" not in overview
    assert overview.count("run `manage.py migrate`") >= 2
    bank.manage("migrate", "--run-syncdb")
    program = "from acemq.contrib.django import *; from bank.tasks import *\n"
    program += "enqueue(confirm.options(expires_in=0.01), 1)\n"
    bank.manage("shell", "-c", program + CLIENT + "client.post('/deposits/ada/1')")
    execute(bank.url, "UPDATE acemq_outbox SET attempts = 10")
    with bank.worker():
        await until(lambda: bank.count("acemq_jobs") == 0)

    overview = bank.manage("acemq", "overview", "--wide", "--timeout", "30s", code=1)
    assert "broker (read in part), job store (read), outbox (read)" in overview
    steps = [line.partition("python manage.py ")[2].strip() for line in overview.splitlines()]
    assert "acemq outbox retired" in steps
    of_jobs = next(each for each in steps if each.startswith("acemq jobs"))
    assert "booking.confirm" in bank.manage(*shlex.split(of_jobs), "--wide")
    assert bank.manage("acemq", "tables", "check").count("ready") == 4
    page = bank.manage("shell", "-c", CLIENT + "print(client.get('/deck/').content.decode())")
    assert [each for each in ("booking.confirm", "retired", "ledger") if each not in page] == []


@pytest.mark.parametrize("database", ["sqlite"])
def test_a_worker_warns_of_an_app_that_the_settings_do_not_name(bank):
    (bank.folder / "unnamed.py").write_text("from branch.settings import *\ndel ACEMQ_APP")
    assert "No handler and no relay" in bank.manage("acemq", "run", "--help", DJANGO_SETTINGS_MODULE="unnamed")


@pytest.mark.parametrize("database", ["postgresql"])
async def test_a_held_key_outlasts_its_worker(bank):
    bank.environment |= {"BANK_APP": "branch.held.app", "BANK_LOCKED": "1"}
    bank.manage("migrate", "--run-syncdb")
    send = "with transaction.atomic(): outbox.bind_sync(connection).send_many(transfers, range(1, 8))"
    bank.manage("shell", "-c", f"from branch.messages import *\nfrom branch.held import transfers\n{send}")
    with bank.worker():
        await until(lambda: bank.count("acemq_held") == 4 and bank.count("bank_booking") == 3)
    assert "HELD" in bank.manage("acemq", "ordered", "ls", code=1)
    bank.environment["BANK_LOCKED"] = ""
    with bank.worker():
        await until(lambda: bank.count("acemq_held") == 0)
    assert execute(bank.url, "SELECT cents FROM bank_booking ORDER BY id") == [2, 4, 6, 1, 3, 7]


@pytest.mark.parametrize("database", ["mariadb"])
async def test_explain_shows_what_a_handler_in_django_has_handled_and_what_is_held(bank):
    bank.environment |= {"BANK_APP": "branch.held.app", "BANK_LOCKED": "1"}
    bank.manage("migrate", "--run-syncdb")
    send = "with transaction.atomic():\n"
    send += " outbox.bind_sync(connection).send_many(transfers, [1, 2, 3], correlation_id='day')"
    bank.manage("shell", "-c", f"from branch.messages import *\nfrom branch.held import transfers\n{send}")
    with bank.worker():
        await until(lambda: bank.count("acemq_held") == 2 and bank.count("bank_booking") == 1)
    shown = bank.manage("acemq", "explain", "day", "--timeout", "30s")
    assert "day has 3 parts: 1 held, 1 held up, 1 handled." in shown
    assert "Next step: python manage.py acemq ordered resume" in shown
    page = bank.manage("shell", "-c", CLIENT + "print(client.get('/deck/explain/day').content.decode())")
    assert "3 parts: 1 held, 1 held up, 1 handled" in page

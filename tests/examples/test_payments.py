"""The service with all four patterns: by its tests, and as processes on SQLite and on RabbitMQ with each server."""

import subprocess
import sys

import httpx
import pytest

import acemq
from tests.app.conftest import rabbit_host as rabbit_host
from tests.examples.payments_service import ROOT
from tests.examples.payments_service import start as start
from tests.services import free_ports
from tests.stores.places import place_at, url_for
from tests.support.waiting import LIMIT_SECONDS, until_async

EXAMPLE = ROOT / "examples" / "payments"
ONLY_WEB = """
from functools import partial
from examples.payments.app import app, web
web.router.lifespan_context = partial(app.lifespan, consume=False, wait=False)
"""


def test_the_service_has_at_most_120_lines():
    """The transfers are an addition, which the service does not import."""
    files = set(EXAMPLE.glob("*.py")) - {
        EXAMPLE / "conftest.py",
        EXAMPLE / "test_payments.py",
        EXAMPLE / "transfers.py",
    }
    assert sum(len(each.read_text().splitlines()) for each in files) <= 120


@pytest.mark.full
@pytest.mark.ci
def test_the_example_passes_its_own_tests():
    command = [sys.executable, "-m", "pytest", "--quiet", "-p", "no:cacheprovider", "examples/payments"]
    done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, timeout=100, check=False)
    assert "6 passed" in done.stdout, done.stdout + done.stderr


async def serve(start, web, **environment):
    """Return the server, and a function that sends it a payment."""
    (port,) = free_ports(1)
    server = start("uvicorn", web, "--port", str(port), **environment)
    await server.shows("Uvicorn running")

    async def pay(id, cents):
        async with httpx.AsyncClient(timeout=LIMIT_SECONDS) as client:
            payment = {"id": id, "account": "ada", "cents": cents}
            assert (await client.post(f"http://127.0.0.1:{port}/payments", json=payment)).status_code == 202

    return server, pay


async def until_booked(place, balances):
    async def are_booked():
        done = "SELECT id, balance FROM bookings WHERE notice = 'booked' AND risk = 'low'"
        return dict(await place.execute(done)) == balances

    await until_async(are_booked)


@pytest.mark.full
@pytest.mark.parametrize("kind", ["sqlite", "postgresql", "mariadb"])
async def test_the_service_books_payments_and_its_script_replays_the_refused_one(kind, start, request, tmp_path):
    database, environment = f"sqlite+aiosqlite:///{tmp_path}/payments.db", {}
    if kind != "sqlite":
        database = url_for(kind, request, tmp_path)
        environment = {"DATABASE_URL": database, "ACEMQ_URL": request.getfixturevalue("rabbit_host")}
    server, pay = await serve(start, "examples.payments.app:web", **environment)
    async with place_at(kind, database) as place:
        await pay("rent", -900)
        await pay("salary", 1_000)
        await until_booked(place, {"salary": 1_000})
        script = start("examples.payments.replay", **environment)
        assert await script.ended() == 0, script.output
        await until_booked(place, {"salary": 1_000, "rent": 100})
    await server.ends_on()
    assert "Finished server process" in server.output
    assert "Traceback" not in server.output


@pytest.mark.full
async def test_a_web_process_takes_payments_without_the_broker_and_leaves_the_work_to_the_worker(
    rabbit_host, rabbit_url, proxy, proxied, start, tmp_path
):
    (tmp_path / "only_web.py").write_text(ONLY_WEB)
    url = rabbit_host.replace(rabbit_url, proxied)
    proxy.refuse()
    async with place_at("sqlite", f"sqlite+aiosqlite:///{tmp_path}/payments.db?timeout=30") as place:
        await place.execute("SELECT 1")  # It changes the file's journal mode, which fails beside a writer.
        server, pay = await serve(start, "only_web:web", ACEMQ_URL=url)
        # With `wait=False`, the server answers before `on_start` has created the tables.
        await until_async(lambda: place.execute("SELECT 1 FROM sqlite_master WHERE name = 'acemq_outbox'"))
        for number in range(3):
            await pay(f"p-{number}", 100)
        proxy.refuse(False)
        async with acemq.connect(rabbit_host) as mq:
            await until_async(lambda: mq.exists("review.record"))
            assert (await mq.depth("review.record")).consumers == 0
        worker = start("acemq", "run", "examples.payments.app:app", ACEMQ_URL=url)
        await until_booked(place, {"p-0": 100, "p-1": 200, "p-2": 300})
    assert (await worker.ends_on())[0] == 0, worker.output
    await server.ends_on()
    assert "Traceback" not in server.output

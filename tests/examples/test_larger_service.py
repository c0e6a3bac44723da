"""The example of "A larger service", copied out of the checkout as a user would copy it."""

import json
import os
import shutil
import signal
import subprocess
import sys
from pathlib import Path

import httpx
import pytest

from tests.app.conftest import Command
from tests.jobs.databases import execute
from tests.services import free_ports
from tests.support.waiting import until

ROOT = Path(__file__).parents[2]
pytestmark = pytest.mark.full


@pytest.fixture
def folder(tmp_path):
    return shutil.copytree(ROOT / "examples" / "larger_service", tmp_path / "service")


def run(folder, *words, **settings):
    kept = {name: value for name, value in os.environ.items() if name not in ("DATABASE_URL", "ACEMQ_URL")}
    done = subprocess.run(
        [sys.executable, "-m", *words], cwd=folder, env=kept | settings, capture_output=True, text=True, check=False
    )
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def test_its_own_tests_pass(folder):
    assert "3 passed" in run(folder, "pytest", "-q", "-W", "error")


def test_it_is_described_without_settings(folder):
    operations = json.loads(run(folder, "acemq.cli", "asyncapi", "shop.main:app"))["operations"]
    assert sorted(operations) == ["cancel", "charge", "send_to_payments.failed"]


@pytest.mark.timeout(300)
async def test_the_web_process_and_the_worker_share_the_app(folder):
    database = f"sqlite:///{folder}/shop.db"
    settings = {"ACEMQ_URL": f"sqlite:///{folder}/broker.db", "DATABASE_URL": database.replace(":", "+aiosqlite:", 1)}
    run(folder, "shop.tables", **settings)
    (port,) = free_ports(1)

    def start(*words):
        return Command([sys.executable, "-m", *words], folder, folder / words[0], settings)

    with (
        start("uvicorn", "shop.web:web", "--port", str(port)) as web,
        start("acemq.cli", "run", "shop.main:app") as worker,
    ):
        await web.shows("Uvicorn running", within=120)
        async with httpx.AsyncClient(base_url=f"http://127.0.0.1:{port}", timeout=30) as client:
            for cents in (10_000, 10_001):
                assert (await client.post(f"/orders?cents={cents}")).status_code == 201
        await until(lambda: sorted(execute(database, "SELECT state FROM orders")) == ["cancelled", "paid"], within=120)
        assert (await worker.ends_on(signal.SIGTERM))[0] == 0, worker.output

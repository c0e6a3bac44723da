"""The example for Django, run as its readers run it."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[2]
ORDER = "from django.test import Client; Client(SERVER_NAME='localhost').post('/orders/o-1')"


@pytest.fixture
def manage(tmp_path):
    def run(*words):
        environment = {**os.environ, "PYTHONPATH": str(ROOT), "SHOP_DATABASE": str(tmp_path / "shop.db")}
        command, folder = [sys.executable, "manage.py", *words], ROOT / "examples" / "django_shop"
        done = subprocess.run(command, cwd=folder, env=environment, capture_output=True, text=True, check=False)
        assert done.returncode == 0, done.stderr
        return done.stdout + done.stderr

    return run


def test_its_tests_pass_and_touch_no_real_database(manage, tmp_path):
    assert "Ran 7 tests" in manage("test")
    assert not list(tmp_path.iterdir())


def test_a_worker_ships_an_order(manage):
    manage("migrate")
    manage("shell", "-c", ORDER)
    assert "Mail: order o-1 is on its way" in manage("acemq_worker", "--until-idle")
